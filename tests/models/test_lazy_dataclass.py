"""The lazy `dataclass` behaves as the standard library's does."""

import copy
import dataclasses
import inspect
import pickle
from dataclasses import field
from itertools import product

import pytest

from kubestow.models import lazy_dataclass

FLAGS = ("frozen", "slots", "eq", "kw_only", "unsafe_hash")
OPTIONS = [dict(zip(FLAGS, values, strict=True)) for values in product((False, True), repeat=len(FLAGS))]


def behaviour(decorator, options):
    @decorator(**options)
    class Item:
        name: str
        size: int = 2
        notes: list = field(default_factory=list, compare=False)
        secret: int = field(default=0, repr=False, kw_only=True)
        fixed: int = field(default=7, init=False)
        made: tuple = field(default_factory=tuple, init=False)
        double: int = field(init=False)

        def __post_init__(self):
            object.__setattr__(self, "double", 2 * self.size)

    item = Item(name="a")
    probes = (
        lambda: hash(item) == hash(Item(name="a")),  # before any other method is compiled
        lambda: (item == Item(name="a", notes=[1]), item == Item(name="b"), item == ("a", 2)),
        lambda: repr(dataclasses.replace(item, size=3, secret=1)),
        lambda: dataclasses.asdict(copy.deepcopy(item)),
        lambda: item.notes is Item(name="a").notes,
        lambda: [str(parameter) for parameter in inspect.signature(Item).parameters.values()],
        lambda: Item("a", 1).size,
        lambda: Item(),
        lambda: setattr(item, "size", 5),
        lambda: delattr(item, "name"),
    )
    results = []
    for probe in probes:
        try:
            results.append(probe())
        except (TypeError, AttributeError) as error:
            results.append(type(error))
    return results


@pytest.mark.parametrize("options", OPTIONS, ids=lambda options: "+".join(filter(options.get, options)))
def test_it_agrees_with_the_standard_library(options):
    assert behaviour(lazy_dataclass.dataclass, options) == behaviour(dataclasses.dataclass, options)


@lazy_dataclass.dataclass(frozen=True, slots=True)
class Point:
    x: int

    def __repr__(self):
        return "a point"


def test_frozen_slots_can_be_pickled_and_own_methods_are_kept():
    assert pickle.loads(pickle.dumps(Point(1))) == Point(1)
    assert repr(Point(1)) == "a point"


@pytest.mark.parametrize("decorator", [lazy_dataclass.dataclass, dataclasses.dataclass])
def test_subclass_adds_fields(decorator):
    @decorator(frozen=True)
    class Pixel(Point):
        y: int = 0

    assert dataclasses.astuple(Pixel(1, 2)) == (1, 2)


def test_plain_subclass_of_a_frozen_class_may_set_only_its_own_attributes():
    class Labelled(Point):
        pass

    point = Labelled(1)
    point.label = "a"
    assert point.label == "a"
    with pytest.raises(dataclasses.FrozenInstanceError):
        point.x = 2
