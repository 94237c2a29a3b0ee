"""Exact timelines of topology spread fallback (KEP-3990)."""

import pytest
from support.runners.simulation import Run, bundled, scenario

CLUSTER = """
kind: Scenario
duration: 7m
{extra}
cluster:
  nodes:
  - {{count: 1, name: a, zones: [a], allocatable: {{cpu: "8"}}}}
  - {{count: 1, name: b, zones: [b], allocatable: {{cpu: "{cpu_of_b}"}}}}
  objects:
  - apiVersion: v1
    kind: Pod
    metadata: {{name: first, labels: {{app: mart}}}}
    spec: {{nodeName: a-0, containers: [{{name: m, resources: {{requests: {{cpu: "2"}}}}}}]}}
    status: {{phase: Running}}
events:
- at: {at}
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {{name: second, labels: {{app: mart}}}}
    spec:
      containers: [{{name: m, resources: {{requests: {{cpu: "2"}}}}}}]
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        fallbackCriteria: [{criteria}]
        labelSelector: {{matchLabels: {{app: mart}}}}
"""
SOLD_OUT = """
autoscaler:
  groups:
  - {name: b, template: {zone: b, allocatable: {cpu: "4"}}, soldOut: true, refusal: 30s}
"""
TIMEOUT = """
scheduler:
  configuration:
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    profiles:
    - pluginConfig:
      - {{name: PodTopologySpread, args: {{nodeProvisioningTimeout: {timeout}}}}}
"""


def run(tmp_path, criteria, *, extra="", cpu_of_b="1", at="0s"):
    return Run(scenario(tmp_path, CLUSTER.format(criteria=criteria, extra=extra, cpu_of_b=cpu_of_b, at=at)))


@pytest.mark.parametrize(
    "criteria",
    [
        pytest.param("NodeProvisioningFailed", id="provisioning failure alone"),
        pytest.param("NodeProvisioningFailed, PreemptionFailed", id="both criteria"),
        pytest.param("PreemptionFailed, NodeProvisioningFailed", id="both criteria in reverse order"),
    ],
)
def test_stock_out_triggers_fallback_after_fifty_seconds(tmp_path, criteria):
    result = run(tmp_path, criteria, extra=SOLD_OUT)
    assert result.times("ScaleUp") == [10]
    assert result.times("StockOut") == [40]
    assert result.times("PodCondition", type="NodeProvisioningInProgress", status="True") == [10]
    assert result.times("PodCondition", type="NodeProvisioningInProgress", status="False") == [50]
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (50, "a-0")
    assert [int(t) for t in result.times("Attempt")] == [0, 50]
    assert result.record.fallbacks == 1


def test_failed_preemption_falls_back_on_second_attempt(tmp_path):
    result = run(tmp_path, "PreemptionFailed")
    assert result.bound("second") == (0.002, "a-0")  # no other pod is pending, so it skips its backoff
    assert result.record.fallbacks == 1


def test_fallback_waits_for_backoff_without_early_pops(tmp_path):
    gates = "scheduler: {featureGates: SchedulerPopFromBackoffQ=false}"
    assert 1 <= run(tmp_path, "PreemptionFailed", extra=gates).bound("second")[0] <= 2.001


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
    result = run(tmp_path, "NodeProvisioningFailed", extra=TIMEOUT.format(timeout=timeout))
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (expected_second, "a-0")
    assert len(result.of("Attempt")) == 2


def test_no_fallback_without_provisioning_timeout(tmp_path):
    result = run(tmp_path, "NodeProvisioningFailed")
    assert result.record.waiting == 1
    assert result.record.fallbacks == 0


def test_provisioned_node_prevents_fallback(tmp_path):
    autoscaler = SOLD_OUT.replace("soldOut: true, refusal: 30s", "provisioning: 70s")
    result = run(tmp_path, "NodeProvisioningFailed", extra=autoscaler, at="11s")
    assert result.times("PodCondition", type="NodeProvisioningInProgress", status="True") == [20]
    assert result.times("NodeAdded", node="b-0") == [0]
    bound_at, node = result.bound("second")
    assert int(bound_at) == 90
    assert node.startswith("b")
    assert result.record.fallbacks == 0


def test_no_fallback_without_feature_gate():
    result = Run(bundled("stockout-falls-back", "PodTopologySpreadFallbackMode=false"))
    assert result.record.waiting == 1


DEFAULT_CONSTRAINT = """
scheduler:
  configuration:
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    profiles:
    - pluginConfig:
      - name: PodTopologySpread
        args:
          defaultingType: List
          defaultConstraints:
          - {{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, fallbackCriteria: [{criteria}]}}
"""  # noqa: E501
SERVICE = (
    "  - {apiVersion: v1, kind: Service, metadata: {name: mart}, spec: {selector: {app: mart}}}\nevents:"
)


def test_a_default_constraint_falls_back_as_well(tmp_path):
    text = CLUSTER.format(
        criteria="", extra=DEFAULT_CONSTRAINT.format(criteria="PreemptionFailed"), cpu_of_b="1", at="0s"
    )
    text = text[: text.index("      topologySpreadConstraints:")].replace("events:", SERVICE)
    result = Run(scenario(tmp_path, text))
    bound_at, node = result.bound("second")
    assert (int(bound_at), node) == (0, "a-0")
    assert len(result.of("Attempt", pod="default/second")) == 2
    assert result.of("Fallback")[0]["topologyKeys"] == ["topology.kubernetes.io/zone"]


def test_timeout_starts_at_rejection_not_at_scheduling_gate(tmp_path):
    gated = """status:
      conditions:
      - {type: PodScheduled, status: "False", reason: SchedulingGated,
         lastTransitionTime: "2026-01-01T00:00:00Z"}
    spec:
      schedulingGates: [{name: later}]
"""
    text = CLUSTER.format(
        criteria="NodeProvisioningFailed", extra=TIMEOUT.format(timeout="1m"), cpu_of_b="1", at="0s"
    )
    first = text.partition("events:\n")[2]
    text = text.replace("    spec:\n      containers", f"    {gated}      containers")
    result = Run(scenario(tmp_path, text + first.replace("at: 0s", "at: 2m")))
    bound_at, node = result.bound("second")
    # The pod is gated for two minutes. The timeout expires a minute later, and the next check is at 210 s.
    assert (int(bound_at), node) == (210, "a-0")
