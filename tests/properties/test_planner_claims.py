"""No change that is applied to the manifests and solved as a round refutes a planner's claim."""

import importlib
from collections import Counter
from dataclasses import replace

import pytest
from support.paths import ROOT
from support.sweeps import seeds

from kubestow.runtime.work import metering

SEEDS = {
    "drain": seeds(10, 600),
    "rebalance": seeds(6, 300),
    "fit": seeds(5, 200),
    "consolidate": seeds(4, 200, first=10),
    "provision": seeds(3, 200, first=10),
    "suggest": seeds(4, 200),
    "renaming": seeds(2, 40, first=10),
    "further-offer": seeds(1, 40, first=10),
}


@pytest.fixture
def command(monkeypatch):
    monkeypatch.syspath_prepend(str(ROOT))
    return importlib.import_module("benchmarks.enumeration.command")


@pytest.mark.slow
@pytest.mark.parametrize("name, seed", [(name, seed) for name, row in SEEDS.items() for seed in row])
def test_planner_agrees_with_rounds_on_changed_manifests(command, name, seed):
    totals = Counter()
    with metering():
        assert list(command.disagreements(name, seed, totals)) == []
    assert totals["answers"]


@pytest.mark.slow
def test_purchase_that_overlooks_an_offer_is_refuted(command, monkeypatch):
    purchases = importlib.import_module("benchmarks.enumeration.purchases")
    offer_options = purchases.offer_options

    def without_cheapest(world):
        groups = sorted(world.groups, key=lambda group: group.price)
        return offer_options(replace(world, groups=tuple(groups[1:] or groups)))

    monkeypatch.setattr(purchases, "offer_options", without_cheapest)
    with metering():
        faults = (text for seed in range(40) for text in command.disagreements("provision", seed, Counter()))
        assert any("has the bound" in text for text in faults)


def test_command_reports_each_disagreement_and_error_and_goes_on(command, monkeypatch, capsys):
    def examine(referee):
        yield "a false bound"
        raise ValueError("a crash")

    monkeypatch.setitem(command.EXAMINATIONS, "fit", examine)
    monkeypatch.setattr(command.compiler, "load_kernel", lambda *arguments: None)
    assert command.main(["fit", "--first", "7", "--seeds", "2"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert [line.partition(" at ")[0] for line in lines[2:4]] == [
        "fit, seed 8: a false bound",
        "fit, seed 8: ValueError",
    ]
    assert lines[-1].startswith("2 clusters, 2 disagreements, 2 errors")
