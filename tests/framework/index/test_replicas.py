"""Replicas are indexed by copying, with the same results as one by one."""

from dataclasses import fields

import pytest

from kubestow.framework.build import build_cluster
from kubestow.framework.index.replicas import Replicas
from kubestow.instances.manifests import snapshot_of

TIME = "2026-03-01T08:00:00Z"
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}}
RESOURCES = {"requests": {"cpu": "3"}}
SPREAD = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}
PREEMPTED = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}
STATUSES = [
    {},
    {"startTime": TIME, "nominatedNodeName": "n"},
    {"containerStatuses": [{"name": "main", "resources": RESOURCES}]},
    {"resources": RESOURCES},
    {"conditions": [PREEMPTED, {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]},
]
VARIANTS = [
    ({}, {}),
    ({"namespace": "other"}, {}),
    ({"deletionTimestamp": TIME}, {}),
    ({}, {"priority": 5}),
    ({}, {"resources": {"requests": {"cpu": "2"}}}),
    ({}, {"volumes": [{"name": "v", "image": {"reference": "r"}}]}),
    ({}, {"topologySpreadConstraints": [{**SPREAD, "fallbackCriteria": ["PreemptionFailed"]}]}),
]


def indexed(snapshot):
    pods = build_cluster(snapshot).pods
    return [{field.name: getattr(info, field.name) for field in fields(info)} for info in pods]


@pytest.mark.parametrize("first_status", STATUSES)
def test_copied_replicas_equal_parsed_pods(first_status, monkeypatch):
    containers = [{"name": "main", "resources": {"requests": {"cpu": "1"}}}]
    raw = [NODE]
    for metadata, spec in VARIANTS:
        for status in (first_status, *STATUSES):
            for node in ("", "n"):
                own = {"name": f"p{len(raw)}", "uid": f"u{len(raw)}", "labels": {"app": "a"}}
                parts = {
                    "metadata": own | metadata,
                    "spec": {"containers": containers, "nodeName": node, **spec},
                }
                raw.append({"apiVersion": "v1", "kind": "Pod", **parts, "status": status})
    snapshot, replicas = snapshot_of(raw), Replicas()
    assert [replicas.first(pod, i) for i, pod in enumerate(snapshot.pods[:4])] == [0, 0, 0, 0]
    copied = indexed(snapshot)
    monkeypatch.setattr(Replicas, "first", lambda self, pod, index: index)
    assert copied == indexed(snapshot)
