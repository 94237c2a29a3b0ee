"""Messages from the sorted free capacity are those of a whole cycle."""

from random import Random

import pytest
from support.builders.core import budget, cluster, node, pod
from support.generators.families import TINY, cluster_or_skip
from support.sweeps import seeds

from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.runs.diagnosis import diagnose_alone
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.runs.shortage_messages import shortage_message
from kubestow.framework.state.state import State


def full_cluster(seed):
    """Return nearly full nodes, and pending pods that each have other requests."""
    rng = Random(seed)
    objects = [budget("low", {"app": "low"}, allowed=rng.randint(0, 2))]
    for k in range(12):
        host = node(f"n{k}", cpu=rng.choice("46"), memory="8Gi", pods=rng.choice([4, 9])).label(
            pool="ab"[k % 2]
        )
        objects.append(host.taint("reserved") if k % 5 == 0 else host)
        for number, priority in enumerate((20, 20, rng.choice([0, 5, 20]), rng.choice([5, 20]))):
            size = 5 if number < 2 else 1
            requests = {
                "cpu": f"{size * rng.randint(250, 330)}m",
                "memory": f"{size * rng.randint(450, 650)}Mi",
            }
            objects.append(
                pod(f"n{k}-{number}").req(requests).priority(priority).label(app="low").on(f"n{k}")
            )
    for k in range(60):
        requests = {"cpu": f"{100 * rng.randint(0, 45)}m", "memory": f"{100 * rng.randint(10, 60)}Mi"}
        pending = pod(f"p{k}").req(requests).priority(rng.choice([0, 5, 10]))
        variations = [pending.select(pool="a"), pending.nominated("n1"), pending.never()]
        objects.append(rng.choices([pending, *variations], [12, 3, 1, 2])[0])
    return cluster(*objects, release=rng.choice(["1.33", "1.34", "1.36"]))


def compared_messages(index):
    """Compare both methods before and after greedy's run; return the messages of the fast one."""
    messages = []
    for state in (State.initial(index, nominations=True), run_to_quiescence(index).state):
        pdb_tracker = PdbTracker(index)
        for i in (i for i in index.pending if state.node_of[i] < 0):
            framework = framework_for(index, i)
            if (shortage := shortage_message(framework, state, i, pdb_tracker)) is not None:
                expected = diagnose_alone(framework, state, i, pdb_tracker)
                assert shortage == (expected.message, set(expected.blocked_by))
                messages.append(expected.message)
    return messages


@pytest.mark.parametrize("seed", seeds(12, 300))
def test_messages_are_equal_for_many_different_requests(seed):
    messages = compared_messages(cluster_or_skip(full_cluster(seed)))
    assert len(set(messages)) > 10


def test_the_rounds_reach_every_kind_of_message():
    messages = " ".join(compared_messages(cluster_or_skip(full_cluster(0))))
    for part in ("Too many pods", "Insufficient cpu", "No preemption victims", "preemptionPolicy=Never"):
        assert part in messages


@pytest.mark.parametrize("generate", TINY, ids=lambda generate: generate.__name__)
@pytest.mark.parametrize("seed", seeds(6, 200))
def test_messages_are_equal_on_each_family(generate, seed):
    assert all(text.startswith("0/") for text in compared_messages(cluster_or_skip(generate(seed))))
