"""The message and the blocking plugins of a pod that stays pending."""

import pytest
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.runners.filters import PodProbe

from kubestow.framework.build import build_cluster
from kubestow.framework.runs.diagnosis import diagnose
from kubestow.framework.state.state import State


def diagnosis(*objects, change_state=None):
    """Diagnose the pending pod, after `change_state(probe, state)` if that is given."""
    probe = PodProbe(*objects)
    state = State.initial(probe.cluster)
    if change_state:
        change_state(probe, state)
    return diagnose(probe.cluster, state, probe.pod)


@pytest.mark.parametrize(
    "objects, message, blocked_by",
    [
        pytest.param(
            [node("a"), pod("p").gated("example.com/a").gated("example.com/b")],
            "waiting for scheduling gates: [example.com/a example.com/b]",
            ("SchedulingGates",),
            id="a gated pod names its gates",
        ),
        pytest.param(
            [node("a", cpu="1"), node("b").taint("x"), pod("p").req(cpu="2")],
            "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint(s). "
            "no new claims to deallocate, preemption: 0/2 nodes are available: "
            "2 Preemption is not helpful for scheduling.",
            ("TaintToleration", "NodeResourcesFit"),
            id="the rejecting plugins are in the order of the profile",
        ),
        pytest.param(
            [node("a", cpu="1"), pod("v").req(cpu="1").on("a"), pod("p").req(cpu="1").priority(5)],
            "0/1 nodes are available: 1 Insufficient cpu.",
            ("NodeResourcesFit",),
            id="nothing is added if preemption could help",
        ),
        pytest.param(
            [node("a", cpu="1"), node("b"), pod("p").req(cpu="2")],
            "1/2 nodes are available: 1 Insufficient cpu.",
            ("NodeResourcesFit",),
            id="pod that would fit is reported as fitting",
        ),
        pytest.param([pod("p")], "no nodes available to schedule pods", (), id="no nodes"),
    ],
)
def test_diagnosis_gives_message_and_blocking_plugins(objects, message, blocked_by):
    result = diagnosis(*objects)
    assert (result.message, result.blocked_by) == (message, blocked_by)


def test_diagnosis_names_unknown_scheduler():
    cluster_index = build_cluster(cluster(node("a"), pod("p").scheduler("other")))
    result = diagnose(cluster_index, State.initial(cluster_index), cluster_index.untried[0])
    assert "'other'" in result.message
    assert result.blocked_by == ()


def test_diagnosis_counts_nominated_pods():
    objects = (node("a", cpu="2"), pod("q").req(cpu="2").priority(9).nominated("a"), pod("p").req(cpu="2"))
    probe = PodProbe(*objects)
    assert probe.state.nominated
    result = diagnose(probe.cluster, probe.state, probe.pod)
    assert result.message.startswith("0/1 nodes are available: 1 Insufficient cpu.")
    without_nominations = State.initial(probe.cluster)
    assert diagnose(probe.cluster, without_nominations, probe.pod).message == "1/1 nodes are available:"


def test_diagnosis_depends_on_own_nomination_within_class():
    objects = (
        node("a", cpu="2"),
        pod("v")
        .req(cpu="2")
        .on("a")
        .terminating()
        .condition("DisruptionTarget", "True", reason="PreemptionByScheduler"),
        pod("p").req(cpu="2").priority(5).times(2),
    )
    index = build_cluster(cluster(*objects))
    state = State.initial(index)
    first, second = index.pending
    state.nominate(first, 0)
    messages = [diagnose(index, state, i).message for i in (first, second)]
    assert messages[0].endswith("preemption: not eligible due to a terminating pod on the nominated node.")
    assert "not eligible" not in messages[1]


def test_an_error_on_one_node_ends_the_attempt():
    """Node b would fit the pod, but the error on node a ends the attempt."""
    probe = PodProbe(
        [node("a"), node("b")],
        device_class("gpu", 'device.attributes["gpu.example.com"].healthy'),
        slice_on("a", gpu("a0")),
        slice_on("b", gpu("b0", healthy=True)),
        claim("c", request("r")),
        pod_with_claims("p", "c"),
    )
    result = diagnose(probe.cluster, probe.state, probe.pod)
    assert result.message.startswith('running "DynamicResources" filter plugin: class gpu: ')
    assert "CEL runtime error: no such key: healthy" in result.message
    assert result.blocked_by == ("DynamicResources",)


def test_evicted_pod_consumes_pdb():
    def evict(probe, state):
        victim = probe.cluster.pod_index["default/gone"]
        state.mark_terminating(victim)
        state.remove(victim)

    objects = (
        node("a", cpu="1"),
        node("b", cpu="1").taint("x"),
        pod("gone").label(app="x").on("b"),
        pod("v").label(app="x").guard(100).req(cpu="1").on("a"),
        budget("k", allowed=1, app="x"),
        pod("p").req(cpu="1").priority(5),
    )
    assert "preemption" not in diagnosis(*objects).message
    assert (
        "1 node(s) had pods guarded by allowDisruptionByPriorityGreaterThanOrEqual: 100"
        in diagnosis(*objects, change_state=evict).message
    )
