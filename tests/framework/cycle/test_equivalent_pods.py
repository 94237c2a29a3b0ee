"""Pods are equivalent if they share a class or their claims have equal requests."""

import pytest
from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.equivalent_pods import equivalence_key
from kubestow.framework.runs.diagnosis import diagnose
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.state.state import State

P, Q = pod_with_claims("p", "c"), pod_with_claims("q", "d")
TWO_DEVICES = request("r", count=2)
ROWS = [
    ([P, Q, claim("c"), claim("d")], True, "claims have equal requests"),
    ([P, Q, claim("c"), claim("d", TWO_DEVICES)], False, "claims have different requests"),
    ([P, Q.priority(1), claim("c"), claim("d")], False, "pods differ in more than claims"),
    ([P, Q, claim("c"), claim("d", users=["q"])], False, "a claim is reserved"),
    ([P, Q, claim("c"), claim("d", has=[("r", "a", "g0")], at="a")], False, "a claim has devices"),
    ([pod_with_claims("p", "c"), pod_with_claims("q", "c"), claim("c")], True, "pods share a claim"),
    ([pod_with_claims("p", "c", "d"), Q, claim("c"), claim("d")], False, "a pod has one claim more"),
    ([P, Q.req(cpu="1"), claim("c"), claim("d")], False, "only one pod requests CPU"),
]


def index_with(objects):
    return build_cluster(cluster(node("a"), device_class(), slice_on("a", gpu("g0")), *objects))


@pytest.mark.parametrize("objects, equivalent, title", ROWS, ids=[title for *_, title in ROWS])
def test_pod_equivalence_depends_on_spec_and_claims(objects, equivalent, title):
    cluster_index = index_with(objects)
    state = State.initial(cluster_index)
    kinds = {equivalence_key(cluster_index, state, i) for i in (0, 1)}
    assert (len(kinds) == 1) == equivalent


def test_allocating_claim_changes_pod_kind():
    cluster_index = index_with([P, Q, claim("c"), claim("d")])
    before = State.initial(cluster_index)
    state = run_to_quiescence(cluster_index).state
    placed, unscheduled = sorted((0, 1), key=lambda i: state.node_of[i] < 0)
    assert state.node_of[unscheduled] < 0
    assert equivalence_key(cluster_index, state, unscheduled) == equivalence_key(
        cluster_index, before, unscheduled
    )
    assert equivalence_key(cluster_index, state, placed) != equivalence_key(cluster_index, before, placed)


def test_diagnosis_names_each_pods_own_claim():
    cluster_index = index_with(
        [P, Q, claim("c", request("r", of="none")), claim("d", request("r", of="none"))]
    )
    state = State.initial(cluster_index)
    for i in (0, 1):
        assert "device class none does not exist" in diagnose(cluster_index, state, i).message
    invalid_claims = [claim(name, request("r", "device.attributes['x'].y")) for name in "cd"]
    cluster_index = index_with([P, Q, *invalid_claims])
    state = State.initial(cluster_index)
    messages = [diagnose(cluster_index, state, i).message for i in (0, 1)]
    assert all(f"default/{name}" in text for name, text in zip("cd", messages, strict=True))
