"""The optimum does not depend on input order or node names.

Only admissible plans are compared. Greedy breaks ties by name and by input order, so an inadmissible outcome
of greedy's may differ.
"""

from dataclasses import fields, replace
from functools import cache
from random import Random

import pytest
from support.assertions.plans import (
    SHORT_SOLVE_OPTIONS,
    check_bounds_agree,
    most_are_proven,
    skip_unless_admissible,
)
from support.builders.core import KEYS
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.rounds import small, tiny
from support.sweeps import few_or_all

from kubestow.solver.api import solve

ROUNDS = [
    *((tiny, seed) for seed in range(few_or_all(24, 60))),
    *((small, seed) for seed in range(few_or_all(10, 30))),
    *((tiny_groups, seed) for seed in range(few_or_all(16, 40))),
]
WITH_DEVICES = [(make, seed) for make in (tiny_devices, tiny_mixed) for seed in range(few_or_all(16, 40))]


@cache
def original_plan(make, seed):
    """The plan of a round before any change."""
    return solve(make(seed), SHORT_SOLVE_OPTIONS)


def shuffled(snapshot, rng):
    """Return the same objects in a random order."""

    changes = {}
    for field in fields(snapshot):
        objects = getattr(snapshot, field.name)
        if isinstance(objects, tuple):
            changes[field.name] = tuple(rng.sample(objects, len(objects)))
    return replace(snapshot, **changes)


def renamed(snapshot, rng):
    """Return the same cluster with new node names, which also sort in another order."""
    numbers = rng.sample(range(100), len(snapshot.nodes))
    names = {node.name: f"host-{number:02}" for node, number in zip(snapshot.nodes, numbers, strict=True)}

    def node(item):
        labels = dict(item.metadata.labels)
        if KEYS["hostname"] in labels:
            labels[KEYS["hostname"]] = names[item.name]
        meta = item.metadata.model_copy(update={"name": names[item.name], "labels": labels})
        return item.model_copy(update={"metadata": meta})

    def pod(item):
        if not item.spec.node_name:
            return item
        spec = item.spec.model_copy(update={"node_name": names[item.spec.node_name]})
        return item.model_copy(update={"spec": spec})

    return replace(snapshot, nodes=tuple(map(node, snapshot.nodes)), pods=tuple(map(pod, snapshot.pods)))


@pytest.mark.parametrize(
    "make, seed, change",
    [
        *((make, seed, change) for make, seed in ROUNDS for change in (shuffled, renamed)),
        # device objects refer to node names in many fields, so they are not renamed
        *((make, seed, shuffled) for make, seed in WITH_DEVICES),
    ],
)
def test_tier_values_are_invariant_under_shuffle_and_rename(make, seed, change):
    """Every tier that is proven has the same value after the change."""
    changed = change(make(seed), Random(seed))
    before, after = original_plan(make, seed), solve(changed, SHORT_SOLVE_OPTIONS)
    skip_unless_admissible(before, after)
    check_bounds_agree(changed, before, after)


@pytest.mark.slow
def test_most_invariance_rounds_are_proven():
    """Few rounds end with an inadmissible greedy outcome or without a proof."""
    assert most_are_proven(
        [(make(seed), original_plan(make, seed)) for make, seed in (*ROUNDS, *WITH_DEVICES)]
    )
