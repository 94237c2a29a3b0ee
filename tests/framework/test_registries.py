"""An incompletely registered plugin raises an error when the registries are imported."""

import re

import pytest

from kubestow.framework.definitions.default_plugins import FILTER, PLUGINS, QUEUE_SORT, SCORE
from kubestow.framework.definitions.registry import PluginEntry, RegistryError, by_name, check_points
from kubestow.framework.hints.registry import HINT_PLUGINS, check_hints
from kubestow.framework.plugins import FACTORIES, check_factories
from kubestow.framework.plugins.base import ScorePlugin, StaticFilter


class Toy(StaticFilter):
    name = "Toy"


class Scorer(ScorePlugin):
    name = "Toy"


def entry(*points, hints=False):
    return {"Toy": PluginEntry("Toy", frozenset(points), hints=hints)}


def test_the_registries_agree():
    check_factories(PLUGINS, FACTORIES)
    check_hints(PLUGINS, HINT_PLUGINS)


@pytest.mark.parametrize(
    "entries, factories, message",
    [
        pytest.param(entry(FILTER), {"Toy": Toy}, None, id="filter with class is valid"),
        pytest.param(entry(QUEUE_SORT), {}, None, id="plugin without filter or score needs no class"),
        pytest.param(
            entry(FILTER),
            {},
            "FACTORIES: Toy is missing; its entry in PLUGINS filters or scores",
            id="a filter without a class would never run",
        ),
        pytest.param(
            {},
            {"Toy": Toy},
            "FACTORIES: Toy is registered, but no entry in PLUGINS of that name filters or scores",
            id="a class without an entry would never be called",
        ),
        pytest.param(
            entry(QUEUE_SORT),
            {"Toy": Toy},
            "FACTORIES: Toy is registered, but no entry in PLUGINS of that name filters or scores",
            id="a class whose entry has no point for it would never be called",
        ),
        pytest.param(
            entry(FILTER, SCORE),
            {"Toy": Toy},
            "FACTORIES: Toy cannot score, but its entry in PLUGINS says it does",
            id="an entry that scores needs a class that scores",
        ),
        pytest.param(
            entry(SCORE),
            {"Toy": Toy},
            "FACTORIES: Toy can filter, but its entry in PLUGINS says it does not",
            id="a filter whose entry only scores would never filter",
        ),
        pytest.param(
            {"Other": PluginEntry("Other", frozenset({FILTER}), hints=False)},
            {"Other": Toy},
            "FACTORIES: Other creates a plugin named Toy",
            id="class name must match entry",
        ),
    ],
)
def test_plugin_entry_must_match_factory(entries, factories, message):
    if message is None:
        check_factories(PLUGINS | entries, FACTORIES | factories)
        return
    with pytest.raises(RegistryError, match=f"^{re.escape(message)}$"):
        check_factories(PLUGINS | entries, FACTORIES | factories)


@pytest.mark.parametrize(
    "entries, hints, message",
    [
        pytest.param(entry(FILTER), {}, None, id="entry without hints"),
        pytest.param(entry(FILTER, hints=True), {"Toy": object}, None, id="declared hints exist"),
        pytest.param(
            entry(FILTER, hints=True),
            {},
            "HINT_PLUGINS: Toy is missing; its entry in PLUGINS has hints=True",
            id="declared hints are missing",
        ),
        pytest.param(
            entry(FILTER),
            {"Toy": object},
            "HINT_PLUGINS: Toy is registered, but no entry in PLUGINS of that name has hints=True",
            id="undeclared hints exist",
        ),
        pytest.param(
            {},
            {"Toy": object},
            "HINT_PLUGINS: Toy is registered, but no entry in PLUGINS of that name has hints=True",
            id="hints of a plugin that is not known",
        ),
    ],
)
def test_plugin_entry_must_match_hints(entries, hints, message):
    if message is None:
        check_hints(PLUGINS | entries, HINT_PLUGINS | hints)
        return
    with pytest.raises(RegistryError, match=f"^{re.escape(message)}$"):
        check_hints(PLUGINS | entries, HINT_PLUGINS | hints)


def test_duplicate_plugin_name_raises():
    with pytest.raises(RegistryError, match=r"^FACTORIES: Toy is listed twice; remove one$"):
        by_name("FACTORIES", (Toy, Scorer))


def test_plugin_entry_requires_hints_argument():
    with pytest.raises(TypeError, match="hints"):
        PluginEntry("Toy", frozenset({FILTER}))


@pytest.mark.parametrize(
    "points, named",
    [
        pytest.param(frozenset({"filters"}), "filters", id="unknown extension point"),
        pytest.param(frozenset(), "none", id="no extension point"),
    ],
)
def test_plugin_without_valid_extension_point_raises(points, named):
    toy = PluginEntry("Toy", points, hints=False)
    text = f"PLUGINS: Toy: the extension points are {named}; choose from filter, score"
    with pytest.raises(RegistryError, match=f"^{re.escape(text)}$"):
        check_points([toy], (FILTER, SCORE))
