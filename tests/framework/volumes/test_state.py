"""Volume bindings made during a round, and undoing them."""

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st
from support.builders.core import cluster, node, pod
from support.builders.storage import PROVISIONING_CLASS, WAIT, attachment, bound, claim, csi_node, volume
from support.generators.volumes import tiny_volume_rounds

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State


def volume_state(state):
    """Everything that the volume plugins read of a state."""
    volumes = state.volumes
    return (
        {key: count for key, count in volumes.users.items() if count},
        dict(volumes.disks),
        {key: dict(nodes) for key, nodes in volumes.attached.items() if nodes},
        {driver: counts.tolist() for driver, counts in volumes.counts.items()},
        dict(volumes.assumed.volume_by_claim),
        dict(volumes.assumed.claim_by_volume),
        dict(volumes.assumed.provisioning_node_by_claim),
    )


# Indices into the `round_` fixture. Pods and nodes are in input order, but volumes are sorted by name.
POD_P, POD_Q = 0, 1
NODE_A, NODE_B = 0, 1
SMALL_VOLUME = 1


@pytest.fixture
def round_():
    """Two pods share claim x, which binds an existing volume, and claim y, whose volume is provisioned."""
    return build_cluster(
        cluster(
            node("a"),
            node("b"),
            WAIT,
            PROVISIONING_CLASS,
            volume("small", 1),
            volume("large", 5),
            claim("x"),
            claim("y", storage="make"),
            csi_node("a", volumes=3),
            pod("p").claim("x", "y"),
            pod("q").claim("x", "y"),
        )
    )


def test_placing_pod_binds_its_claims(round_):
    state = State.initial(round_)
    before = state.bindings()
    state.place(POD_P, NODE_B)
    assert state.volumes.assumed.volume_by_claim == {"default/x": SMALL_VOLUME}
    assert state.volumes.assumed.provisioning_node_by_claim == {"default/y": NODE_B}
    assert state.bindings() != before


def test_second_user_of_claims_adds_no_binding(round_):
    state = State.initial(round_)
    state.place(POD_P, NODE_B)
    bindings = state.bindings()
    state.place(POD_Q, NODE_B)
    assert state.bindings() == bindings
    state.take_back(POD_Q)
    assert state.bindings() == bindings
    state.take_back(POD_P)
    assert volume_state(state) == volume_state(State.initial(round_))


def test_removing_pod_keeps_claims_bound(round_):
    state = State.initial(round_)
    state.place(POD_P, NODE_B)
    bindings = state.bindings()
    state.remove(POD_P)
    assert state.bindings() == bindings
    assert framework_for(round_, POD_Q).filter_node(state, POD_Q, NODE_B).ok
    assert not framework_for(round_, POD_Q).filter_node(state, POD_Q, NODE_A).ok


def test_volume_state_copy_is_independent(round_):
    state = State.initial(round_)
    copy = state.copy()
    copy.place(POD_P, NODE_B)
    assert volume_state(state) == volume_state(State.initial(round_))
    assert volume_state(copy) != volume_state(state)


def test_a_pod_that_runs_binds_nothing():
    snapshot = cluster(node("a"), WAIT, volume("v"), claim("x"), pod("r").claim("x").on("a"))
    assert State.initial(build_cluster(snapshot)).volumes.assumed.claim_by_volume == {}


def test_without_reserve_nothing_is_bound():
    no_reserve = {"profiles": [{"plugins": {"reserve": {"disabled": [{"name": "VolumeBinding"}]}}}]}
    snapshot = cluster(
        node("a"), WAIT, volume("v"), claim("x"), pod("p").claim("x"), configuration=no_reserve
    )
    state = State.initial(build_cluster(snapshot))
    state.place(0, 0)
    assert state.volumes.assumed.claim_by_volume == {}


def test_cluster_without_volumes_has_no_volume_state():
    state = State.initial(build_cluster(cluster(node("a"), pod("p"))))
    assert state.volumes is None


def test_attachments_count_with_pods_and_without():
    snapshot = cluster(
        node("a"),
        csi_node("a", volumes=9),
        [bound(name) for name in "xyz"],
        attachment("a", "y"),
        attachment("a", "z"),
        pod("r").claim("x", "y").on("a"),
        pod("s").claim("x").on("a"),
    )
    state = State.initial(build_cluster(snapshot))
    assert state.volumes.counts["csi.test"].tolist() == [3]
    state.remove(state.cluster.pod_index["default/r"])  # s still uses x, and y has an attachment
    assert state.volumes.counts["csi.test"].tolist() == [3]
    state.remove(state.cluster.pod_index["default/s"])
    assert state.volumes.counts["csi.test"].tolist() == [2]


@pytest.mark.slow
@settings(max_examples=60)
@given(snapshot=tiny_volume_rounds, rng=st.randoms(use_true_random=False))
def test_take_back_restores_volume_state(snapshot, rng):
    """Place each pod on a random feasible node, then take the pods back in reverse order."""
    cluster_index = build_cluster(snapshot)
    state = State.initial(cluster_index)
    assume(state.volumes is not None)
    before, placed = [], []
    for i in cluster_index.pending:
        feasible = framework_for(cluster_index, i).filter_all(state, i).feasible.tolist()
        if feasible:
            before.append(volume_state(state))
            state.place(i, rng.choice(feasible))
            placed.append(i)
    assume(placed)
    for i in reversed(placed):
        state.take_back(i)
        assert volume_state(state) == before.pop()


@pytest.mark.slow
@settings(max_examples=60)
@given(snapshot=tiny_volume_rounds, rng=st.randoms(use_true_random=False))
def test_single_node_and_batch_volume_filters_agree(snapshot, rng):
    """All pods of a class get the same verdicts, before and after some of them are bound."""
    cluster_index = build_cluster(snapshot)
    state = State.initial(cluster_index)
    pending = list(cluster_index.pending)
    while pending:
        verdicts = {}
        for i in pending:
            framework = framework_for(cluster_index, i)
            result = framework.filter_all(state, i)
            statuses = [result.status(n) for n in range(cluster_index.n_nodes)]
            # The framework reuses its latest PreFilter result while class and version stay the same.
            # Switching the version back and forth makes `filter_node`, and the next pod, compute their own.
            state.version += 10**9
            assert statuses == [framework.filter_node(state, i, n) for n in range(cluster_index.n_nodes)]
            assert verdicts.setdefault(cluster_index.pods[i].cls, statuses) == statuses
            state.version -= 10**9
        i = pending.pop(rng.randrange(len(pending)))
        feasible = framework_for(cluster_index, i).filter_all(state, i).feasible.tolist()
        if feasible:
            state.place(i, rng.choice(feasible))


def test_a_state_and_its_copies_attach_a_shared_volume_independently():
    users = [pod(name).claim("data") for name in "pqr"]
    index = build_cluster(cluster(node("a"), csi_node("a", volumes=3), bound("data"), users))
    state = State.initial(index)
    state.place(0, 0)
    copy = state.copy()
    state.place(1, 0)
    second_copy = state.copy()
    state.place(2, 0)
    copy.remove(0)
    n_users = [list(each.volumes.attached.values()) for each in (copy, second_copy, state)]
    assert n_users == [[{}], [{0: 2}], [{0: 3}]]
