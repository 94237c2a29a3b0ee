"""Cached nomination data, and filtering of all nodes at once with nominated pods."""

from random import Random

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.core import cluster, node, pod
from support.generators.devices import small_devices
from support.generators.rounds import SMALL, Size, generate
from support.generators.volumes import small_volumes

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.filter_result import STATUS_OUTSIDE
from kubestow.framework.cycle.node_filter import NodeFilter
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import Framework, framework_for
from kubestow.framework.state.nominations import Nominees
from kubestow.framework.state.state import State

CROWDED = Size(nodes=(4, 8, 12), running=(10, 30), pending=(16, 24), apps=3, cores=8)
TIGHT = Size(nodes=(3, 5), running=(12, 20), pending=(10, 16), apps=2, cores=3)


def nominated_to(state, i, n):
    """Return the nominated pods that count against pod i on node n, by a full scan."""
    pods, in_flight = state.cluster.pods, state.nominations.in_flight
    others = [j for j, nominated_node in state.nominated.items() if nominated_node == n and j != i]
    min_priority = pods[i].priority
    return Nominees(
        [j for j in others if j not in in_flight and pods[j].priority >= min_priority],
        sum(j in in_flight and min_priority <= 0 for j in others),
    )


def uncached_status(state, i, n):
    """Return the filter status of one node, computed without caches."""
    framework = Framework(state.cluster, state.cluster.profile(i))
    cycle = framework.pre_filter(state, i)
    if cycle.rejected is not None:
        return cycle.rejected
    if cycle.excluded_nodes is not None and cycle.excluded_nodes[n]:
        return STATUS_OUTSIDE
    return NodeFilter(state.cluster, state, cycle, n).run(nominated_to(state, i, n))


def check_batch_filter(state, i, *, withdrawn_later=()):
    """Compare pod i's verdicts node by node; return on how many nodes nominations change them.

    `withdrawn_later` are nominations that are withdrawn after filtering, before the reasons are read.
    """
    cluster_index, framework = state.cluster, framework_for(state.cluster, i)
    expected = [uncached_status(state, i, n) for n in range(cluster_index.n_nodes)]
    view = framework.class_view(state, i)
    if view is not None:
        feasible = [n for n, status in enumerate(expected) if status.ok]
        assert framework.feasible_nodes(view, state, i, None).tolist() == feasible
    result = framework.filter_all(state, i, nominated=True)
    for j in withdrawn_later:
        state.withdraw_nomination(j)
    assert result.codes.tolist() == [status.code for status in expected]
    assert [result.status(n) for n in range(cluster_index.n_nodes)] == expected
    rejectors = {status.plugin for status in expected} - {""}
    assert result.plugins == rejectors
    for name in rejectors:
        assert result.rejected_by(name) == [n for n, status in enumerate(expected) if status.plugin == name]
    without_nominations = framework.filter_all(state, i)
    return sum(without_nominations.status(n) != status for n, status in enumerate(expected))


def random_state(cluster_index, rng):
    """A state in which pods were placed, marked and nominated anywhere, some more than once."""
    state = State.initial(cluster_index, nominations=True)
    for _ in range(2 * len(cluster_index.pending)):
        i = rng.choice(cluster_index.pending)
        if state.node_of[i] >= 0:
            continue
        match rng.choice(("place", "nominate", "nominate", "nominate", "withdraw", "query")):
            case "place" if state.volumes is None and state.claims is None:
                state.withdraw_nomination(i)
                state.place(i, rng.randrange(cluster_index.n_nodes))
            case "nominate":
                state.nominate(i, rng.randrange(cluster_index.n_nodes))
            case "withdraw":
                state.withdraw_nomination(i)
            case "query":
                state.nominations.competing_usage(i)
    for j in np.flatnonzero(state.node_of >= 0).tolist():
        if rng.random() < 0.1:
            state.mark_terminating(j)
    if rng.random() < 0.5:
        state.set_in_flight(j for j in cluster_index.pending if rng.random() < 0.4)
    return state


def unplaced(state):
    return [i for i in state.cluster.pending if state.node_of[i] < 0]


def check_random_state(cluster_index, rng):
    state = random_state(cluster_index, rng)
    return sum(check_batch_filter(state, i) for i in unplaced(state))


@pytest.mark.slow
def test_batch_filter_matches_per_node_on_random_rounds():
    blocked = 0
    for seed in range(40):
        rng = Random(seed)
        size = rng.choice((CROWDED, TIGHT, SMALL))
        blocked += check_random_state(build_cluster(generate(rng, size, f"nominated-{seed}")), rng)
    assert blocked > 100  # otherwise nominations were hardly tested


@pytest.mark.slow
@settings(max_examples=15, deadline=None)
@given(st.randoms(use_true_random=False))
def test_batch_filter_matches_per_node_on_hypothesis_rounds(rng):
    check_random_state(build_cluster(generate(rng, TIGHT, "nominated")), rng)


@pytest.mark.slow
@pytest.mark.parametrize("make", [small_volumes, small_devices], ids=["volumes", "devices"])
def test_batch_filter_matches_per_node_with_volumes_and_devices(make):
    for seed in range(12):
        check_random_state(build_cluster(make(seed)), Random(seed))


@pytest.mark.parametrize("seed", range(8))
def test_batch_filter_matches_per_node_after_preemptions(seed):
    rng = Random(seed)
    cluster_index = build_cluster(generate(rng, TIGHT, f"cycles-{seed}"))
    state, pdb_tracker = State.initial(cluster_index, nominations=True), PdbTracker(cluster_index)
    for i in cluster_index.pending:
        check_batch_filter(state, i)
        apply(state, schedule_one(framework_for(cluster_index, i), state, i, pdb_tracker), pdb_tracker)


@pytest.mark.parametrize("seed", range(10))
def test_reasons_reflect_state_at_filter_time(seed):
    rng = Random(seed)
    state = random_state(build_cluster(generate(rng, TIGHT, f"later-{seed}")), rng)
    assert unplaced(state)
    for i in unplaced(state):
        check_batch_filter(state.copy(), i, withdrawn_later=list(state.nominated))


@pytest.mark.parametrize("seed", range(10))
def test_nomination_cache_follows_every_change(seed):
    rng = Random(seed)
    cluster_index = build_cluster(generate(rng, CROWDED, f"kept-{seed}"))
    state = random_state(cluster_index, rng)
    assert unplaced(state)
    for current in (state, state.copy()):
        for i in unplaced(state):
            expected = current.nominations.competing_usage(i)
            by_node = current.nominations.competitors_by_node(i)
            assert list(by_node) == sorted(by_node)
            for n in range(cluster_index.n_nodes):
                others, empty = nominated_to(current, i, n)
                assert sorted(by_node.get(n, ())) == sorted(others)
                assert expected.count[n] == len(others) + empty
                assert (expected.usage[:, n] == cluster_index.usage[others].sum(axis=0)).all()
            chosen = np.array(
                [j for j in range(len(cluster_index.pods)) if rng.random() < 0.3], dtype=np.int64
            )
            named, nodes = current.nominations.competitors_among(i, chosen)
            expected_there = {(j, n) for n in by_node for j in by_node[n] if j in chosen}
            assert set(zip(named.tolist(), nodes.tolist(), strict=True)) == expected_there


def test_nomination_counts_survive_cache_overflow():
    cluster_index = build_cluster(
        cluster(node("a"), [pod(f"p{k}").req(cpu="1").priority(k) for k in range(20)])
    )
    state = State.initial(cluster_index)
    for i in cluster_index.pending:
        state.nominate(i, 0)
    for i in (*cluster_index.pending, *cluster_index.pending):
        assert (
            state.nominations.competing_usage(i).count[0]
            == cluster_index.pods[-1].priority - cluster_index.pods[i].priority
        )


def test_renominated_pod_comes_last_on_new_node():
    cluster_index = build_cluster(cluster(node("a"), node("b"), pod("p").times(3)))
    state = State.initial(cluster_index)
    for i, n in ((0, 0), (1, 1), (2, 1), (0, 1), (1, 0)):
        state.nominate(i, n)
    assert (state.nominations.on(0), state.nominations.on(1)) == ((1,), (2, 0))
    state.withdraw_nomination(1)
    assert (state.nominations.on(0), state.nominated) == ((), {2: 1, 0: 1})


@pytest.mark.parametrize(
    "priority, fits",
    [
        pytest.param(0, False, id="takes a slot from a pod of priority 0"),
        pytest.param(1, True, id="takes no slot from a higher priority"),
    ],
)
def test_in_flight_pod_takes_only_a_slot(priority, fits):
    pending_pod = pod("p").req(cpu="2").priority(priority)
    in_flight = pod("q").req(cpu="2").priority(9).nominated("n")
    for slots, expected in ((1, fits), (2, True)):
        cluster_index = build_cluster(cluster(node("n", cpu="2", pods=slots), pending_pod, in_flight))
        state = State.initial(cluster_index, nominations=True)
        state.set_in_flight([cluster_index.pod_index["default/q"]])
        i = cluster_index.pod_index["default/p"]
        check_batch_filter(state, i)
        assert framework_for(cluster_index, i).filter_all(state, i, nominated=True).status(0).ok == expected


def scenario(text):
    """Return the objects of a case: node n, a pod nominated to it, and the pending pod p."""
    n, p = node("n", cpu="4", memory="8Gi", pods=3), pod("p").req(cpu="2", memory="1Gi").priority(1)
    q = pod("q").req(cpu="3", memory="2Gi").priority(5).nominated("n")
    v = pod("v").req(cpu="1", memory="7Gi").on("n").priority(3)
    return {
        "fits only without the nominated pod": [n, q, p],
        "does not fit even without the nominated pod": [n, q, v, p.req(cpu="4")],
        "larger than the node": [n, q, p.req(cpu="5")],
        "nominated pod has lower priority": [n, q.priority(0), p],
        "no slot": [n, [q.req(cpu="0", memory="0").times(3)], p],
        "an earlier filter rejects": [n.cordoned(), q, p],
    }[text]


@pytest.mark.parametrize(
    "text, reasons",
    [
        ("fits only without the nominated pod", ("Insufficient cpu",)),
        ("does not fit even without the nominated pod", ("Insufficient cpu", "Insufficient memory")),
        ("larger than the node", ("Insufficient cpu",)),
        ("nominated pod has lower priority", ()),
        ("no slot", ("Too many pods",)),
        ("an earlier filter rejects", ("node(s) were unschedulable",)),
    ],
)
def test_rejection_reasons_count_nominated_pods(text, reasons):
    cluster_index = build_cluster(cluster(*scenario(text)))
    state = State.initial(cluster_index, nominations=True)
    i = cluster_index.pod_index["default/p"]
    check_batch_filter(state, i)
    result = framework_for(cluster_index, i).filter_all(state, i, nominated=True)
    assert result.status(0).reasons == reasons


def test_a_reason_counts_the_nomination_of_an_equal_pod_that_was_filtered_before():
    equal_pods = pod("p").req(cpu="2").label(app="x").spread("hostname").times(2)
    cluster_index = build_cluster(cluster(node("n", cpu="3"), equal_pods))
    state, (first, second) = State.initial(cluster_index), cluster_index.pending
    framework = framework_for(cluster_index, first)
    state.nominate(first, 0)
    assert framework.filter_all(state, first, nominated=True).status(0).ok
    assert framework.filter_all(state, second, nominated=True).status(0).reasons == ("Insufficient cpu",)
