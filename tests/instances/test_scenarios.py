"""Scenarios are validated strictly, and errors name the field in one line."""

import pytest

from kubestow.instances.scenarios.loader import load_scenario
from kubestow.models.errors import InputError
from kubestow.models.kubernetes.features import FeatureGates

VALID_SCENARIO = """
kind: Scenario
duration: 1m
cluster: {nodes: [{count: 2, name: n, allocatable: {cpu: "4"}}]}
"""

HUGE_DEPLOYMENT = (
    "{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {replicas: 1000000000, "
    "selector: {matchLabels: {a: b}}, "
    "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c}]}}}}"
)


@pytest.mark.parametrize(
    "text, field, message",
    [
        pytest.param("kind: Scenario\n", "duration", "required", id="no duration"),
        pytest.param(VALID_SCENARIO + "sed: 1", "sed", "unknown field", id="a misspelt field"),
        pytest.param(
            VALID_SCENARIO.replace("count: 2", "count: 1000000000"),
            "cluster.nodes[0].count",
            "at most 150000",
            id="a billion nodes",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, scale: Job x, replicas: 1000000000}]",
            "events[0].replicas",
            "at most 150000",
            id="scaling to a billion replicas",
        ),
        pytest.param(
            VALID_SCENARIO + f"events: [{{at: 1s, add: [{HUGE_DEPLOYMENT}]}}]",
            "events[0].add[0]",
            "the limit is 150000",
            id="adding a billion replicas",
        ),
        pytest.param(
            VALID_SCENARIO.replace("nodes:", f"objects: [{HUGE_DEPLOYMENT}], nodes:"),
            "spec",
            "the limit is 150000",
            id="a billion replicas",
        ),
        pytest.param(
            VALID_SCENARIO.replace("nodes:", 'files: [""], nodes:'),
            "cluster.files[0]",
            "not a file",
            id="an empty file name",
        ),
        pytest.param(
            VALID_SCENARIO.replace("1m", "soon"),
            "duration",
            "not a duration",
            id="a duration that does not parse",
        ),
        pytest.param(VALID_SCENARIO.replace("1m", "0s"), "duration", "longer than 0s", id="zero duration"),
        pytest.param("kind: Pod\nduration: 1m", "kind", "must be Scenario", id="another kind"),
        pytest.param("kind: Scenario\nduration: 1m", "cluster", "required", id="no cluster"),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s}]",
            "events[0]",
            "exactly one event",
            id="event without an action",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, cordon: n-0, drain: n-0}]",
            "events[0]",
            "found 2",
            id="event with two actions",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, soldOut: big}]",
            "events[0].soldOut",
            "no node group",
            id="an unknown group",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, scale: Pod x, replicas: 1}]",
            "events[0].scale",
            "StatefulSet, ReplicationController, Job, LeaderWorkerSet, not for a Pod",
            id="scaled pods",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, scale: DaemonSet x, replicas: 1}]",
            "events[0].scale",
            "not for a DaemonSet",
            id="a scaled DaemonSet",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, scale: Deploymnt x, replicas: 1}]",
            "events[0].scale",
            "must name an object (such as Deployment default/web)",
            id="a misspelt kind to scale",
        ),
        *(
            pytest.param(
                VALID_SCENARIO + f"events: [{{at: 1s, {field}: no-such-node}}]",
                f"events[0].{field}",
                "there is no node 'no-such-node'",
                id=f"an unknown node in {field}",
            )
            for field in ("drain", "cordon", "uncordon")
        ),
        pytest.param(
            VALID_SCENARIO
            + "autoscaler: {groups: [{name: big, template: {allocatable: {cpu: 1}}}]}\n"
            + "events: [{at: 1s, drain: bigger-1}]",
            "events[0].drain",
            "there is no node 'bigger-1'",
            id="a node of an unknown node group",
        ),
        pytest.param(
            VALID_SCENARIO + "events: [{at: 1s, add: [{kind: Node}]}]",
            "events[0].add[0].apiVersion",
            "required",
            id="no apiVersion",
        ),
        pytest.param(
            VALID_SCENARIO + "autoscaler: {expander: best}",
            "autoscaler.expander",
            "must be one of",
            id="an unknown expander",
        ),
        pytest.param(
            VALID_SCENARIO + "autoscaler: {groups: [{name: g}]}",
            "autoscaler.groups[0].template",
            "required",
            id="no template",
        ),
        pytest.param(
            VALID_SCENARIO + "scheduler: {featureGates: Nope=false}",
            "scheduler.featureGates",
            "unknown gate",
            id="an unknown gate",
        ),
        pytest.param(VALID_SCENARIO + "seed: -1", "seed", "non-negative", id="a negative seed"),
        pytest.param(
            VALID_SCENARIO
            + "events: [{at: 0s, arrivals: {for: 1m, rate: 0, pods: [{pod: {metadata: {name: p}, spec: "
            "{containers: [{name: m}]}}}]}}]",
            "events[0].arrivals.rate",
            "more than 0",
            id="a rate of zero",
        ),
        pytest.param(
            VALID_SCENARIO
            + "events: [{at: 0s, arrivals: {for: 1m, rate: 1e9, pods: [{pod: {metadata: {name: p}, "
            "spec: {containers: [{name: m}]}}}]}}]",
            "events[0].arrivals.rate",
            "would create 6e+10 pods; the limit is 150000",
            id="too many arrivals",
        ),
        *(
            pytest.param(
                VALID_SCENARIO + f"events: [{{at: 1s, {field}: zz}}]",
                f"events[0].{field}",
                "no initial or added node has the label topology.kubernetes.io/zone=zz",
                id=f"an unknown zone in {field}",
            )
            for field in ("zoneDown", "zoneUp")
        ),
    ],
)
def test_invalid_scenario_gives_one_line_error(tmp_path, text, field, message):
    path = tmp_path / "s.yaml"
    path.write_text(text)
    with pytest.raises(InputError) as caught:
        load_scenario(path)
    assert caught.value.field == field
    assert message in str(caught.value)
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize(
    "container",
    ["{name: m, resources: {requests: {cpu: -1}}}", "{name: m, ports: [{containerPort: 1, name: P}]}"],
)
def test_invalid_object_in_event_raises(tmp_path, container):
    path = tmp_path / "s.yaml"
    invalid_pod = f"{{apiVersion: v1, kind: Pod, metadata: {{name: p}}, spec: {{containers: [{container}]}}}}"
    path.write_text(VALID_SCENARIO + f"events: [{{at: 1s, add: [{invalid_pod}]}}]")
    with pytest.raises(InputError, match="Pod default/p"):
        load_scenario(path)


def test_a_bundled_instance_can_be_the_cluster(tmp_path):
    from kubestow.instances import catalogue

    path = tmp_path / "s.yaml"
    path.write_text("kind: Scenario\nduration: 1m\ncluster: {instance: zone-spread-dead-end}\n")
    assert len(load_scenario(path, catalogue.locate).snapshot.nodes) > 1


POD_OF_MARCH = (
    "{apiVersion: v1, kind: Pod, metadata: {name: p, creationTimestamp: 2026-03-01T08:00:00Z}, "
    "spec: {containers: [{name: c, image: i}]}}"
)
STARTS = {
    "the newest timestamp of its files": ("cluster: {files: [pod.yaml]}", "2026-03-01T08:00:00"),
    "the newest timestamp of its instance": ("cluster: {instance: pod.yaml}", "2026-03-01T08:00:00"),
    "newest timestamp of inline objects": (
        f"cluster: {{objects: [{POD_OF_MARCH}]}}",
        "2026-03-01T08:00:00",
    ),
    "default time without timestamps": ("cluster: {instance: node.yaml}", "2026-01-01T00:00:00"),
    "explicit start time": (
        "start: 2026-05-01T00:00:00Z\ncluster: {files: [pod.yaml]}",
        "2026-05-01T00:00:00",
    ),
}


@pytest.mark.parametrize("text, start", STARTS.values(), ids=STARTS)
def test_start_time_is_explicit_or_latest_timestamp(tmp_path, text, start):
    (tmp_path / "pod.yaml").write_text(POD_OF_MARCH)
    (tmp_path / "node.yaml").write_text(
        "{apiVersion: v1, kind: Node, metadata: {name: n}, status: {allocatable: {cpu: 1}}}"
    )
    path = tmp_path / "s.yaml"
    path.write_text(f"duration: 1m\n{text}")
    scenario = load_scenario(path, lambda name: str(tmp_path / name))
    assert scenario.snapshot.now.isoformat() == f"{start}+00:00"


NODE = "{apiVersion: v1, kind: Node, metadata: {name: %s}, status: {allocatable: {cpu: 1, pods: 9}}}"
INVALID_NODE = NODE.replace("cpu: 1", "cpu: -1") % "faulty"
AUTOSCALER = "autoscaler: {groups: [{name: big, template: {allocatable: {cpu: 1}}}]}\n"


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("events: [{at: 1s, drain: n-0}]", id="a node of the cluster"),
        pytest.param(
            f"events: [{{at: 1s, drain: late}}, {{at: 2s, add: [{NODE % 'late'}]}}]",
            id="node that a later event adds",
        ),
        pytest.param(
            AUTOSCALER + "events: [{at: 1s, drain: big-3}]", id="a node that an autoscaler may order"
        ),
    ],
)
def test_an_event_may_name_a_node_that_can_exist(tmp_path, text):
    path = tmp_path / "s.yaml"
    path.write_text(VALID_SCENARIO + text)
    assert load_scenario(path).events


def test_error_in_cluster_file_names_that_file(tmp_path):
    (tmp_path / "dump.yaml").write_text(INVALID_NODE)
    path = tmp_path / "s.yaml"
    path.write_text("kind: Scenario\nduration: 1m\ncluster: {files: [dump.yaml]}\n")
    with pytest.raises(InputError) as caught:
        load_scenario(path)
    assert caught.value.file == str(tmp_path / "dump.yaml")


def test_error_in_inline_object_names_scenario_file(tmp_path):
    (tmp_path / "dump.yaml").write_text(NODE % "n")
    path = tmp_path / "s.yaml"
    path.write_text(
        f"kind: Scenario\nduration: 1m\ncluster: {{files: [dump.yaml], objects: [{INVALID_NODE}]}}\n"
    )
    with pytest.raises(InputError) as caught:
        load_scenario(path)
    assert caught.value.file == str(path)


def test_unmodelled_gates_of_the_scenario_and_the_caller_are_kept(tmp_path):
    path = tmp_path / "scenario.yaml"
    path.write_text(VALID_SCENARIO + "scheduler: {featureGates: ImageVolume=true}", encoding="utf-8")
    scenario = load_scenario(path, feature_gates=FeatureGates.parse("OpportunisticBatching=true"))
    assert scenario.snapshot.feature_gates.unmodelled == {"ImageVolume", "OpportunisticBatching"}
