"""Cached nomination data, and filtering of all nodes at once with nominated pods.

A pod's *competitors* are the other nominated pods of equal or higher priority, for which it must leave
capacity. A pod is *in flight* while it is being scheduled. Its nomination then counts as a pod of priority 0
without requests, which takes only a pod slot.
"""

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


def scanned_competitors(state, i, n):
    """Return pod i's competitors on node n, by a full scan."""
    pods, in_flight = state.cluster.pods, state.nominations.in_flight
    others = [j for j, nominated_node in state.nominated.items() if nominated_node == n and j != i]
    priority = pods[i].priority
    n_in_flight = len([j for j in others if j in in_flight])
    return Nominees(
        pods=[j for j in others if j not in in_flight and pods[j].priority >= priority],
        n_without_requests=n_in_flight if priority <= 0 else 0,
    )


def uncached_status(state, i, n):
    """Return the filter status of one node, computed without caches."""
    framework = Framework(state.cluster, state.cluster.profile(i))
    cycle = framework.pre_filter(state, i)
    if cycle.rejected is not None:  # PreFilter rejected the pod on all nodes
        return cycle.rejected
    if cycle.excluded_nodes is not None and cycle.excluded_nodes[n]:  # or on this one
        return STATUS_OUTSIDE
    return NodeFilter(state.cluster, state, cycle, n).run(scanned_competitors(state, i, n))


def check_batch_filter(state, i, *, withdrawn_later=()):
    """Check that filtering all nodes at once gives pod i the `uncached_status` of each node.

    Return the number of nodes whose status would differ without nominations.
    `withdrawn_later` are nominations that are withdrawn after filtering, before the reasons are read.
    """
    cluster_index, framework = state.cluster, framework_for(state.cluster, i)
    expected = [uncached_status(state, i, n) for n in range(cluster_index.n_nodes)]
    view = framework.class_view(state, i)
    if view is not None:  # the cached results of the pod's class; not every class has them
        feasible = [n for n, status in enumerate(expected) if status.ok]
        assert framework.feasible_nodes(view, state, i, within=None).tolist() == feasible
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
    """A state in which pods were placed, marked as terminating and nominated at random."""
    state = State.initial(cluster_index, nominations=True)
    for _ in range(2 * len(cluster_index.pending)):
        i = rng.choice(cluster_index.pending)
        if state.node_of[i] >= 0:
            continue
        match rng.choice(("place", "nominate", "nominate", "nominate", "withdraw", "query")):
            # Placing a pod binds its volumes and claims, which is only possible on a node that it fits.
            case "place" if state.volumes is None and state.claims is None:
                state.withdraw_nomination(i)
                state.place(i, rng.randrange(cluster_index.n_nodes))
            case "nominate":
                state.nominate(i, rng.randrange(cluster_index.n_nodes))
            case "withdraw":
                state.withdraw_nomination(i)
            case "query":
                state.nominations.competing_usage(i)  # fills the cache, which later changes must update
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
    n_changed_by_nominations = 0
    for seed in range(40):
        rng = Random(seed)
        size = rng.choice((CROWDED, TIGHT, SMALL))
        n_changed_by_nominations += check_random_state(
            build_cluster(generate(rng, size, f"nominated-{seed}")), rng
        )
    assert n_changed_by_nominations > 100  # otherwise nominations were hardly tested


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


def check_competitor_queries(state, i, rng):
    """Compare the three queries for pod i's competitors with a full scan."""
    cluster_index = state.cluster
    cached = state.nominations.competing_usage(i)
    by_node = state.nominations.competitors_by_node(i)
    assert list(by_node) == sorted(by_node)
    for n in range(cluster_index.n_nodes):
        expected = scanned_competitors(state, i, n)
        assert sorted(by_node.get(n, ())) == sorted(expected.pods)
        assert cached.count[n] == len(expected.pods) + expected.n_without_requests
        assert (cached.usage[:, n] == cluster_index.usage[expected.pods].sum(axis=0)).all()

    sample = np.array([j for j in range(len(cluster_index.pods)) if rng.random() < 0.3], dtype=np.int64)
    expected_pairs = {(j, n) for n, pods in by_node.items() for j in pods if j in sample}
    for selection in (sample, np.isin(np.arange(len(cluster_index.pods)), sample)):
        competitors, their_nodes = state.nominations.competitors_among(i, selection)
        assert set(zip(competitors.tolist(), their_nodes.tolist(), strict=True)) == expected_pairs


@pytest.mark.parametrize("seed", range(10))
def test_nomination_cache_follows_every_change(seed):
    rng = Random(seed)
    cluster_index = build_cluster(generate(rng, CROWDED, f"kept-{seed}"))
    state = random_state(cluster_index, rng)
    assert unplaced(state)
    for current in (state, state.copy()):
        for i in unplaced(state):
            check_competitor_queries(current, i, rng)


def test_competitor_counts_are_right_with_more_priorities_than_are_cached():
    """`competing_usage` caches 8 priorities, so querying 20 twice over drops and rebuilds every entry."""
    cluster_index = build_cluster(
        cluster(node("a"), [pod(f"p{k}").req(cpu="1").priority(k) for k in range(20)])
    )
    state = State.initial(cluster_index)
    for i in cluster_index.pending:
        state.nominate(i, 0)
    for i in (*cluster_index.pending, *cluster_index.pending):
        priority = cluster_index.pods[i].priority
        higher_priority_pods = [info for info in cluster_index.pods if info.priority > priority]
        assert state.nominations.competing_usage(i).count.tolist() == [len(higher_priority_pods)]


def test_renominated_pod_comes_last_on_new_node():
    cluster_index = build_cluster(cluster(node("a"), node("b"), pod("p").times(3)))
    state = State.initial(cluster_index)
    p, q, r = cluster_index.pending
    a, b = cluster_index.node_index["a"], cluster_index.node_index["b"]
    for i, n in ((p, a), (q, b), (r, b), (p, b), (q, a)):
        state.nominate(i, n)
    assert state.nominations.on(a) == (q,)
    assert state.nominations.on(b) == (r, p)
    state.withdraw_nomination(q)
    assert state.nominations.on(a) == ()
    assert state.nominated == {r: b, p: b}


@pytest.mark.parametrize(
    "priority, fits_with_one_slot",
    [
        pytest.param(0, False, id="takes a slot from a pod of priority 0"),
        pytest.param(1, True, id="takes no slot from a higher priority"),
    ],
)
def test_in_flight_pod_takes_only_a_slot(priority, fits_with_one_slot):
    pending_pod = pod("p").req(cpu="2").priority(priority)
    in_flight = pod("q").req(cpu="2").priority(9).nominated("n")
    for slots, expected in ((1, fits_with_one_slot), (2, True)):
        cluster_index = build_cluster(cluster(node("n", cpu="2", pods=slots), pending_pod, in_flight))
        state = State.initial(cluster_index, nominations=True)
        state.set_in_flight([cluster_index.pod_index["default/q"]])
        i = cluster_index.pod_index["default/p"]
        check_batch_filter(state, i)
        assert framework_for(cluster_index, i).filter_all(state, i, nominated=True).status(0).ok == expected


def scenario(case):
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
    }[case]


@pytest.mark.parametrize(
    "case, reasons",
    [
        ("fits only without the nominated pod", ("Insufficient cpu",)),
        ("does not fit even without the nominated pod", ("Insufficient cpu", "Insufficient memory")),
        ("larger than the node", ("Insufficient cpu",)),
        ("nominated pod has lower priority", ()),
        ("no slot", ("Too many pods",)),
        ("an earlier filter rejects", ("node(s) were unschedulable",)),
    ],
)
def test_rejection_reasons_count_nominated_pods(case, reasons):
    cluster_index = build_cluster(cluster(*scenario(case)))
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


@pytest.mark.parametrize("changes_per_query", [1, 5, 60])
def test_competing_sum_follows_the_nominations(changes_per_query):
    rng = Random(changes_per_query)
    pods = [pod(f"p{k}").priority(k % 3) for k in range(30)]
    cluster_index = build_cluster(cluster([node(f"n{k}") for k in range(4)], pods))
    state, amounts = State.initial(cluster_index), np.arange(1, 31)
    for _ in range(60):
        for j in rng.choices(range(30), k=changes_per_query):
            if rng.random() < 0.6:
                state.nominate(j, rng.randrange(4))
            else:
                state.withdraw_nomination(j)
        if rng.random() < 0.1:
            state.set_in_flight(rng.sample(range(30), 3))
        i = rng.randrange(30)
        expected = [amounts[state.nominations.competitors_on(i, n).pods].sum() for n in range(4)]
        assert state.nominations.competing_sum(i, amounts).tolist() == expected
