"""The manifest in a failure message reproduces the round."""

import pytest

from kubestow.instances.manifests import parse_snapshot
from kubestow.solver.api import solve_greedy
from support.builders.core import NOW, manifest
from support.generators.rounds import small, tiny


@pytest.mark.parametrize("make", [tiny, small])
@pytest.mark.parametrize("seed", range(40))
def test_manifest_round_trip_gives_same_greedy_plan(make, seed):
    """The same nodes and budgets, and the same greedy decisions step by step."""
    snapshot = make(seed)
    text = manifest(snapshot).encode()
    read = parse_snapshot([("dump.yaml", text)], name=snapshot.name, now=NOW)
    assert read.nodes == snapshot.nodes
    assert read.pod_disruption_budgets == snapshot.pod_disruption_budgets
    original, reloaded = solve_greedy(snapshot), solve_greedy(read)
    assert original.steps == reloaded.steps
    assert original.tiers == reloaded.tiers
    assert original.unschedulable == reloaded.unschedulable
