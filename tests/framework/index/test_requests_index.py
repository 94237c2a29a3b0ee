"""Requests shared between pods with equal specs match those computed for each pod."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubestow.framework.index.podinfo import RequestsIndex
from kubestow.models.kubernetes.base import ParseCache
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.validation.reading import read

CPU = st.sampled_from(["1", "2", "500m"])


@st.composite
def pods(draw):
    """Draw a pod, resized or not, from few values so that pods often have equal parts."""
    resources = {"requests": {"cpu": draw(CPU)}}
    spec = {"containers": [{"name": "main", "resources": resources}]}
    if draw(st.booleans()):
        policy = {"restartPolicy": "Always"} if draw(st.booleans()) else {}
        spec["initContainers"] = [{"name": "init", "resources": {"requests": {"cpu": draw(CPU)}}, **policy}]
    if draw(st.integers(0, 4)) == 0:
        spec["overhead"] = {"cpu": draw(CPU)}
    if draw(st.integers(0, 4)) == 0:
        spec["resources"] = {"requests": {"memory": "1Gi"}}
    status = {}
    if draw(st.booleans()):
        container_status = {
            "name": draw(st.sampled_from(["main", "init"])),
            "allocatedResources": {"cpu": draw(CPU)},
        }
        if draw(st.booleans()):
            container_status["resources"] = {"requests": {"cpu": draw(CPU)}}
        status["containerStatuses"] = [container_status]
    if draw(st.integers(0, 2)) == 0:
        reason = draw(st.sampled_from(["Infeasible", "Deferred"]))
        status["conditions"] = [{"type": "PodResizePending", "status": "True", "reason": reason}]
    return {"kind": "Pod", "metadata": {"name": "p"}, "spec": spec, "status": status}


@pytest.mark.slow
@settings(max_examples=100, deadline=None)
@given(
    documents=st.lists(st.tuples(pods(), st.booleans()), min_size=2, max_size=12),
    disabled_gates=st.sampled_from([frozenset(), frozenset({"InPlacePodVerticalScaling"})]),
)
def test_shared_requests_match_per_pod_requests(documents, disabled_gates):
    cache, gates = ParseCache(), FeatureGates(disabled_gates)
    read_together = [(read(Pod, document, "f", cache), on_node) for document, on_node in documents]
    index = RequestsIndex(gates)
    for pod, on_node in read_together:
        assert index.of(pod, on_node=on_node) == RequestsIndex(gates).of(pod, on_node=on_node)


def running(*, spec=(), conditions=(), **changes):
    """Return a pod whose container requests more CPU than is allocated to it."""
    container_status = {
        "name": "main",
        "allocatedResources": {"cpu": "1"},
        "resources": {"requests": {"cpu": "1"}},
    }
    containers = [{"name": "main", "resources": {"requests": {"cpu": "2"}}}]
    return {
        "kind": "Pod",
        "metadata": {"name": "p"},
        "spec": {"containers": containers, **dict(spec)},
        "status": {"containerStatuses": [container_status | changes], "conditions": list(conditions)},
    }


INFEASIBLE = {"type": "PodResizePending", "status": "True", "reason": "Infeasible"}


@pytest.mark.parametrize(
    "other, shared",
    [
        pytest.param(running(), True, id="pods that are equal share their requests"),
        pytest.param(running(containerID="x"), True, id="irrelevant status field differs"),
        pytest.param(running(allocatedResources={"cpu": "3"}), False, id="allocated resources differ"),
        pytest.param(running(resources={"requests": {"cpu": "3"}}), False, id="a pod that was resized"),
        pytest.param(running(conditions=[INFEASIBLE]), False, id="infeasible resize"),
        pytest.param(running(spec={"overhead": {"cpu": "1"}}), False, id="a pod with overhead"),
        pytest.param(
            running(spec={"resources": {"requests": {"cpu": "5"}}}),
            False,
            id="pod-level requests",
        ),
    ],
)
def test_requests_are_shared_only_between_equivalent_pods(other, shared):
    cache, index = ParseCache(), RequestsIndex(FeatureGates())
    first, second = (read(Pod, document, "f", cache) for document in (running(), other))
    requests = index.of(first, on_node=True), index.of(second, on_node=True)
    assert (requests[0] is requests[1]) == shared
    assert (requests[0] == requests[1]) == shared
