"""Exact timelines of topology spread fallback (KEP-3990)."""

import json

import pytest
from support.runners.simulation import Run, bundled, scenario

ZONE = "topology.kubernetes.io/zone"
APP = {"app": "mart"}


def pod(name, **spec):
    containers = [{"name": "m", "resources": {"requests": {"cpu": "2"}}}]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "labels": APP},
        "spec": {"containers": containers, **spec},
    }


def zone_spread(*criteria):
    return {
        "maxSkew": 1,
        "topologyKey": ZONE,
        "whenUnsatisfiable": "DoNotSchedule",
        "fallbackCriteria": criteria,
    }


def second_pod(*criteria, **spec):
    """Return a pod that must spread over the zones, unless all these fallback criteria are met."""
    constraint = zone_spread(*criteria) | {"labelSelector": {"matchLabels": APP}}
    return pod("second", topologySpreadConstraints=[constraint], **spec)


def arrives(item, at="0s"):
    return {"at": at, "add": [item]}


def autoscaler_for_zone_b(**settings):
    return {"groups": [{"name": "new", "template": {"zone": "b", "allocatable": {"cpu": "4"}}, **settings}]}


def scheduler_with_spread_arguments(**arguments):
    configuration = {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "profiles": [{"pluginConfig": [{"name": "PodTopologySpread", "args": arguments}]}],
    }
    return {"configuration": configuration}


def run(tmp_path, *events, objects=(), **scenario_fields):
    """Simulate two zones. The pod `first` runs in a, so the next belongs in b, whose node is too small."""
    nodes = [
        {"count": 1, "name": "a", "zones": ["a"], "allocatable": {"cpu": "8"}},
        {"count": 1, "name": "b", "zones": ["b"], "allocatable": {"cpu": "1"}},
    ]
    first = pod("first", nodeName="a-0") | {"status": {"phase": "Running"}}
    cluster = {"nodes": nodes, "objects": [first, *objects]}
    document = {"kind": "Scenario", "duration": "7m", "cluster": cluster, "events": events}
    return Run(scenario(tmp_path, json.dumps(document | scenario_fields)))


@pytest.mark.parametrize(
    "criteria",
    [
        pytest.param(["NodeProvisioningFailed"], id="provisioning failure alone"),
        pytest.param(["NodeProvisioningFailed", "PreemptionFailed"], id="both criteria"),
        pytest.param(["PreemptionFailed", "NodeProvisioningFailed"], id="both criteria in reverse order"),
    ],
)
def test_stock_out_triggers_fallback_after_fifty_seconds(tmp_path, criteria):
    """The autoscaler scans every 10 s: it orders at 10 s, is refused 30 s later, and reports that at 50 s."""
    sold_out = autoscaler_for_zone_b(soldOut=True, refusal="30s")
    result = run(tmp_path, arrives(second_pod(*criteria)), autoscaler=sold_out)
    assert result.times("ScaleUp") == [10]
    assert result.times("StockOut") == [40]
    assert result.times("PodCondition", type="NodeProvisioningInProgress", status="True") == [10]
    assert result.times("PodCondition", type="NodeProvisioningInProgress", status="False") == [50]
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (50, "a-0")
    assert [int(t) for t in result.times("Attempt")] == [0, 50]
    assert result.record.fallbacks == 1


def test_failed_preemption_falls_back_on_second_attempt(tmp_path):
    result = run(tmp_path, arrives(second_pod("PreemptionFailed")))
    assert result.bound("second") == (0.002, "a-0")  # no other pod is pending, so it skips its backoff
    assert result.record.fallbacks == 1


def test_fallback_waits_for_backoff_without_early_pops(tmp_path):
    scheduler = {"featureGates": "SchedulerPopFromBackoffQ=false"}
    bound_at, _ = run(tmp_path, arrives(second_pod("PreemptionFailed")), scheduler=scheduler).bound("second")
    assert 1 <= bound_at <= 2.001  # a backoff of 1 s, whose end is checked once a second


def test_successful_preemption_prevents_fallback():
    result = Run(bundled("balloons-make-room"))
    assert result.bound("mart-1") == (10.002, "b-1")
    assert result.times("Fallback", pod="default/mart-1") == []


@pytest.mark.parametrize(
    "timeout, expected_second",
    [
        pytest.param("2m", 150, id="two-minute timeout is noticed at 150 s"),
        pytest.param("5m", 330, id="five-minute timeout is noticed at 330 s"),
    ],
)
def test_timeout_is_checked_every_thirty_seconds(tmp_path, timeout, expected_second):
    scheduler = scheduler_with_spread_arguments(nodeProvisioningTimeout=timeout)
    result = run(tmp_path, arrives(second_pod("NodeProvisioningFailed")), scheduler=scheduler)
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (expected_second, "a-0")
    assert len(result.of("Attempt")) == 2


def test_no_fallback_without_provisioning_timeout(tmp_path):
    result = run(tmp_path, arrives(second_pod("NodeProvisioningFailed")))
    assert result.record.waiting == 1
    assert result.record.fallbacks == 0


def test_provisioned_node_prevents_fallback(tmp_path):
    autoscaler = autoscaler_for_zone_b(provisioning="70s")
    result = run(tmp_path, arrives(second_pod("NodeProvisioningFailed"), at="11s"), autoscaler=autoscaler)
    assert result.times("PodCondition", type="NodeProvisioningInProgress", status="True") == [20]
    assert result.times("NodeAdded", node="new-0") == [20 + 70]
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (20 + 70, "new-0")
    assert result.record.fallbacks == 0


def test_no_fallback_without_feature_gate():
    result = Run(bundled("stockout-falls-back", "PodTopologySpreadFallbackMode=false"))
    assert result.record.waiting == 1


def test_a_default_constraint_falls_back_as_well(tmp_path):
    scheduler = scheduler_with_spread_arguments(
        defaultingType="List", defaultConstraints=[zone_spread("PreemptionFailed")]
    )
    # A default constraint takes its selector from the pod's Service.
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "mart"}, "spec": {"selector": APP}}
    result = run(tmp_path, arrives(pod("second")), objects=[service], scheduler=scheduler)
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (0, "a-0")
    assert len(result.of("Attempt", pod="default/second")) == 2
    assert result.of("Fallback")[0]["topologyKeys"] == [ZONE]


def test_timeout_starts_at_rejection_not_at_scheduling_gate(tmp_path):
    condition = {
        "type": "PodScheduled",
        "status": "False",
        "reason": "SchedulingGated",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    }
    gated = second_pod("NodeProvisioningFailed", schedulingGates=[{"name": "later"}])
    gated["status"] = {"conditions": [condition]}
    gate_is_removed = arrives(second_pod("NodeProvisioningFailed"), at="2m")  # replaces the gated pod
    scheduler = scheduler_with_spread_arguments(nodeProvisioningTimeout="1m")
    result = run(tmp_path, arrives(gated), gate_is_removed, scheduler=scheduler)
    bound_at, node = result.bound("second")
    # The pod is gated for two minutes. The timeout expires a minute later, and the next check is at 210 s.
    assert (int(bound_at), node) == (210, "a-0")
