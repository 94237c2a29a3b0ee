"""Properties of the state and of the two ways of filtering, over random rounds that mix every family."""

import pickle
from random import Random

import numpy as np
import pytest
from support.applicable import require, retry_until_applicable
from support.builders.core import cluster, node, pod
from support.generators.rounds import small

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.node_filter import NodeFilter
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.framework.state.totals import TotalsWriter

SEEDS = range(25)


def random_state(seed):
    """Return a state after random moves and filter calls, and its random generator."""
    rng = Random(seed)
    cluster_index = build_cluster(small(seed))
    state = State.initial(cluster_index)
    movable = [info.index for info in cluster_index.pods]
    for _ in range(30):
        i = rng.choice(movable)
        probe = rng.choice(cluster_index.pending) if cluster_index.pending else None
        if probe is not None:
            framework_for(cluster_index, probe).filter_all(state, probe)
        match rng.choice(("move", "mark", "unmark")):
            case "move" if state.node_of[i] >= 0:
                state.remove(i)
            case "move":
                state.place(i, rng.randrange(cluster_index.n_nodes))
            case "mark" if state.node_of[i] >= 0:
                state.mark_terminating(i)
            case "unmark" if state.node_of[i] >= 0:
                state.unmark_terminating(i)
    return state, rng


def rebuilt(state):
    """Return the same state, built from scratch."""
    fresh = State(state.cluster)
    for i in np.flatnonzero(state.node_of >= 0).tolist():
        fresh.place(i, int(state.node_of[i]))
        if state.terminating[i]:
            fresh.mark_terminating(i)
    return fresh


@pytest.mark.parametrize("seed", SEEDS)
def test_incremental_totals_match_rebuilt_state(seed):
    state, _ = random_state(seed)
    fresh = rebuilt(state)
    for attribute in ("requested", "nonzero", "pod_count"):
        assert (getattr(state, attribute) == getattr(fresh, attribute)).all()
    for i in state.cluster.pending:
        actual = framework_for(state.cluster, i).filter_all(state, i)
        expected = framework_for(state.cluster, i).filter_all(fresh, i)
        assert actual.codes.tolist() == expected.codes.tolist()


@pytest.mark.parametrize("seed", SEEDS)
def test_counting_few_pods_in_a_loop_matches_counting_with_arrays(seed, monkeypatch):
    def verdicts():
        index = build_cluster(small(seed))
        state = State.initial(index)
        for j in index.bound[::3]:
            state.mark_terminating(j)
        return [framework_for(index, i).filter_all(state, i).codes.tolist() for i in index.pending]

    in_a_loop = verdicts()
    monkeypatch.setattr("kubestow.framework.index.matchers._FEW_PODS", 0)
    assert verdicts() == in_a_loop


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("few_pods", [0, 32])
def test_single_node_and_batch_filters_agree(seed, few_pods, monkeypatch):
    monkeypatch.setattr("kubestow.framework.index.matchers._FEW_PODS", few_pods)
    state, rng = random_state(seed)
    cluster_index = state.cluster
    for i in cluster_index.pending:
        framework = framework_for(cluster_index, i)
        result = framework.filter_all(state, i)
        for n in range(cluster_index.n_nodes):
            assert framework.filter_node(state, i, n) == result.status(n)
        assert not (result.codes[~framework.static_mask(i)] == 0).any()
        mask = np.array([rng.random() < 0.5 for _ in range(cluster_index.n_nodes)], dtype=bool)
        for within in (None, mask):
            examined = [n for n in range(cluster_index.n_nodes) if within is None or within[n]]
            assert result.rejected(within) == [n for n in examined if not result.status(n).ok]
            if result.pre_filter is None:
                assert result.plugins_in(within) == {result.status(n).plugin for n in examined} - {""}
        assert result.plugins == result.plugins_in(None)


@pytest.mark.parametrize("seed", SEEDS)
@retry_until_applicable
def test_dry_run_verdict_matches_real_removal(seed):
    """No pod is terminating here: as upstream, the hooks count those differently."""
    state, rng = random_state(seed)
    cluster_index = state.cluster
    for i in np.flatnonzero(state.terminating).tolist():
        state.unmark_terminating(i)
    compared = 0
    for i in cluster_index.pending:
        n = rng.randrange(cluster_index.n_nodes)
        on_node = [j for j in state.pods_on(n) if j != i]
        if not on_node or state.node_of[i] >= 0:
            continue
        framework = framework_for(cluster_index, i)
        cycle = framework.pre_filter(state, i)
        dry_run = NodeFilter(cluster_index, state, cycle, n)
        removed = rng.sample(on_node, rng.randint(1, len(on_node)))
        for j in removed:
            dry_run.remove(j)
        real = state.copy()
        for j in removed:
            real.remove(j)
        assert dry_run.check() == framework.filter_node(real, i, n)
        for j in removed:
            dry_run.add(j)
        assert dry_run.check() == framework.filter_node(state, i, n)
        compared += 1
    require(compared)


@pytest.mark.parametrize("dtype", [np.int64, object])
def test_unpickled_totals_writer_changes_the_unpickled_arrays(dtype):
    [info] = build_cluster(cluster(node("a"), pod("p"))).pods
    info.usage, info.nonzero = (3, 0, 5), (3, 7)
    arrays = np.zeros((3, 2), dtype), np.zeros((2, 2), dtype), np.zeros(2, np.int64)
    writer, copies = pickle.loads(pickle.dumps((TotalsWriter(*arrays), arrays)))
    writer.change(info, 1, -1)
    assert [array[..., 1].tolist() for array in copies] == [[-3, 0, -5], [-3, -7], -1]


@pytest.mark.parametrize("few_pods", [0, 32])
def test_counts_for_one_node_match_the_tally(few_pods, monkeypatch):
    monkeypatch.setattr("kubestow.framework.index.matchers._FEW_PODS", few_pods)
    nodes = node("a").label(rack="1"), node("b").label(rack="1"), node("c").label(rack="2"), node("d")
    index = build_cluster(cluster(*nodes, *(pod(name).on(name) for name in "abd"), pod("pending")))
    state, matcher, bins = State.initial(index), index.matchers.all_of(()), index.domains("rack").bins
    state.mark_terminating(0)
    assert state.tally(matcher, bins).tolist() == [2, 0]
    assert [state.count_in_domain(matcher, bins, n) for n in range(4)] == [2, 2, 0, 0]
    assert state.sparse_tally(matcher, bins, alive=True) == ({0: 1} if few_pods else None)


def test_a_copy_is_independent():
    cluster_index = build_cluster(
        cluster(node("a"), node("b"), pod("v").label(app="x").on("a"), pod("p").host_port(80))
    )
    state = State.initial(cluster_index)
    v = cluster_index.pod_index["default/v"]
    other = state.copy()
    other.mark_terminating(v)
    other.remove(v)
    other.nominate(cluster_index.pending[0], 1)
    assert (state.node_of[v], state.pods_on(0), state.pod_count.tolist()) == (0, [v], [1, 0])
    assert (other.node_of[v], other.pods_on(0), other.pod_count.tolist()) == (-1, [], [0, 0])
    assert state.nominated == {}


def test_every_change_gives_new_version():
    cluster_index = build_cluster(cluster(node("a"), pod("v").on("a"), pod("p")))
    state = State.initial(cluster_index)
    seen = {state.version}
    for change in (state.mark_terminating, state.unmark_terminating, state.remove):
        change(0)
        assert state.version not in seen
        seen.add(state.version)
    assert state.copy().version not in seen


def test_a_copy_is_filtered_on_its_own_counts():
    # PreFilter data may refer to a state's live counts, so it must not be reused for another state.
    cluster_index = build_cluster(cluster(node("a"), pod("v").host_port(80), pod("p").host_port(80)))
    v, p = cluster_index.pending
    state = State.initial(cluster_index)
    framework = framework_for(cluster_index, p)
    assert framework.filter_node(state, p, 0).ok
    other = state.copy()
    state.place(v, 0)
    assert framework.filter_node(other, p, 0).ok
    assert not framework.filter_node(state, p, 0).ok


def test_pods_keep_the_order_of_arrival():
    cluster_index = build_cluster(cluster(node("a"), pod("v").times(3)))
    state = State(cluster_index)
    for i in (2, 0, 1):
        state.place(i, 0)
    state.remove(0)
    state.place(0, 0)
    assert state.pods_on(0) == [2, 1, 0]


def test_classes_ignore_fields_that_no_filter_reads():
    cluster_index = build_cluster(
        cluster(
            node("a"),
            pod("p").created(1),
            pod("q").created(2).nominated("a").unschedulable(),
            pod("r").priority(1),
            pod("s").label(x="y"),
        )
    )
    p, q, r, s = (info.cls for info in cluster_index.pods)
    assert p == q
    assert len({p, r, s}) == 3


def test_orphaned_finished_and_deleted_pods_are_not_scheduled():
    cluster_index = build_cluster(
        cluster(
            node("a"),
            pod("ghost").on("gone"),
            pod("done").on("a").changed(lambda d: d["status"].update(phase="Succeeded")),
            pod("going").terminating(),
            pod("p"),
        )
    )
    assert [info.pod.name for info in cluster_index.pods] == ["going", "p"]
    assert [cluster_index.pods[i].pod.name for i in cluster_index.pending] == ["p"]
    assert cluster_index.bound == cluster_index.gated == cluster_index.untried == ()
