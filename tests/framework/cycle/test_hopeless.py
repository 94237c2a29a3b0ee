"""The shortcut for pods that fit nowhere never skips a cycle that would change something."""

from random import Random

import pytest
from support.builders.core import cluster, node, pod
from support.generators.rounds import small
from support.generators.whole_groups import tiny_wholes

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.hopeless import is_hopeless
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State


def verdicts(snapshot):
    """Schedule the pods one by one; yield whether each is hopeless, and its cycle's outcome."""
    index = build_cluster(snapshot)
    state, pdb_tracker = State.initial(index, nominations=True), PdbTracker(index)
    for i in Random(0).sample(index.pending, len(index.pending)):
        framework = framework_for(index, i)
        is_skipped = is_hopeless(framework, state, i, pdb_tracker)
        cycle = schedule_one(framework, state, i, pdb_tracker)
        yield is_skipped, cycle.outcome
        apply(state, cycle, pdb_tracker)


@pytest.mark.parametrize("make", [small, tiny_wholes])
def test_hopeless_pod_is_unschedulable(make):
    outcomes = [outcome for seed in range(60) for is_skipped, outcome in verdicts(make(seed)) if is_skipped]
    assert set(outcomes) == {"unschedulable"}


def test_nomination_takes_the_capacity_that_an_eviction_frees():
    snapshot = cluster(
        node("a", cpu="2"), pod("old").req(cpu="2").on("a"), pod("new").req(cpu="2").priority(9).times(2)
    )
    assert list(verdicts(snapshot)) == [(False, "nominated"), (True, "unschedulable")]
