"""The exact times at which the queue retries a pod: after its backoff, an early pop, and a new node."""

from support.runners.simulation import Run, scenario

TEXT = """
kind: Scenario
duration: 5s
scheduler: {cycle: 0s}
pace: {stop: 0s}
cluster:
  nodes: [{count: 1, name: full, allocatable: {cpu: "4"}}]
  objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: b}
    spec: {nodeName: full-0, containers: [{name: m, resources: {requests: {cpu: "1"}}}]}
    status: {phase: Running}
  - apiVersion: v1
    kind: Pod
    metadata: {name: c}
    spec: {nodeName: full-0, containers: [{name: m, resources: {requests: {cpu: "3"}}}]}
    status: {phase: Running}
events:
- at: 0s
  add: [{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: m, resources: {requests: {cpu: "4"}}}]}}]
- {at: 0.4s, delete: Pod default/b}
- at: 3.2s
  add: [{apiVersion: v1, kind: Node, metadata: {name: free}, status: {allocatable: {cpu: "8", pods: "110"}}}]
"""  # noqa: E501


def test_pod_deletion_and_new_node_each_trigger_attempt(tmp_path):
    result = Run(scenario(tmp_path, TEXT))
    assert [(e["t"], e["result"]) for e in result.of("Attempt")] == [
        (0.0, "unschedulable"),
        (0.4, "unschedulable"),
        (3.2, "scheduled"),
    ]


def test_without_early_pops_every_attempt_waits_for_its_backoff(tmp_path):
    text = TEXT.replace("{cycle: 0s}", '{cycle: 0s, featureGates: "SchedulerPopFromBackoffQ=false"}')
    assert [e["t"] for e in Run(scenario(tmp_path, text)).of("Attempt")] == [0.0, 2.0, 5.0]
