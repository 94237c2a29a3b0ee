"""Arguments of which at most one has nodes are one cluster, and hand-written workloads get their pods."""

import json
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.instances.sources import group_sources, joint_name, sources_named


def node(name):
    status = {"allocatable": {"cpu": "2", "pods": "110"}}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status}


def pod_spec(**fields):
    return {"containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}], **fields}


def pod(name, spec=None, **metadata):
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, **metadata},
        "spec": spec or pod_spec(),
    }


def workload(kind="Deployment", spec=None, **metadata):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": spec or pod_spec()}
    fields = {"selector": {"matchLabels": {"app": "web"}}, "template": template}
    fields |= {} if kind == "DaemonSet" else {"replicas": 3}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web", **metadata}, "spec": fields}


def write(name, *items):
    Path(name).write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    return name


def run(line, code=0, stdin=None):
    result = CliRunner().invoke(main, line.split(), input=stdin)
    assert result.exit_code == code, result.output
    return result


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write("nodes.json", node("a"), node("b"))
    write("other.json", node("c"))
    write("pods.json", pod("second-file"), pod("running", pod_spec(nodeName="a")))


@pytest.mark.parametrize(
    "arguments, groups",
    [
        ("pods.json nodes.json", ["pods.json nodes.json"]),
        ("pods.json pods.json", ["pods.json pods.json"]),
        ("nodes.json other.json", ["nodes.json", "other.json"]),
        ("guard-service pods.json", ["guard-service pods.json"]),
        ("nodes.json gone.json pods.json", ["nodes.json pods.json", "gone.json"]),
    ],
)
def test_sources_are_grouped_by_their_nodes(arguments, groups):
    assert [" ".join(each) for each in group_sources(arguments.split(), keep_unreadable=True)] == groups


def test_snapshot_of_a_cluster_without_nodes_stays_separate():
    info = {"apiVersion": "kubestow/v1", "kind": "SnapshotInfo", "serverVersion": "v1.36.0"}
    assert len(group_sources(["nodes.json", write("idle.json", info)])) == 2


def test_file_without_nodes_beside_two_clusters_is_refused():
    [line] = run("solve nodes.json other.json pods.json", code=2).stderr.splitlines()
    assert "pods.json: has no nodes, and could belong to any of nodes.json" in line


def test_name_of_a_cluster_gives_back_its_sources():
    sources = ["nodes.json", write("more pods.json", pod("p"))]
    assert sources_named(joint_name(sources)) == sources
    assert sources_named(joint_name(sources[1:])) == sources[1:]
    assert sources_named("nodes.json gone.json") == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "line, expected",
    [
        ("solve {} -o json", "second-file"),
        ("compare {} -o json", "second-file"),
        ("trace {} -o json", "second-file"),
        ("explain {} second-file -o json", "second-file"),
        ("explain {} -o json", '"nodes.json pods.json"'),
        ("drain {} b -o json", '"nodes.json pods.json"'),
        ("what-if {} --cordon a -o json", "second-file"),
        ("study {} -o json", '"nodes.json pods.json"'),
        ("snapshot {}", "second-file"),
    ],
)
def test_command_reads_both_files_as_one_cluster(line, expected):
    assert expected in run(line.format("nodes.json pods.json")).stdout


def test_standard_input_is_combined_with_a_file():
    plan = run("solve nodes.json - --scheduler greedy -o json", stdin=Path("pods.json").read_text()).stdout
    assert [each["pod"] for each in json.loads(plan)["bindings"]] == ["default/second-file"]


def test_result_of_several_files_is_checked_against_them():
    Path("plan.json").write_text(json.dumps(ks.greedy(["nodes.json", Path("pods.json")]).to_dict()))
    assert ks.check("plan.json").holds
    run("check plan.json")


@pytest.mark.slow
def test_suite_keeps_the_files_of_a_cluster_together():
    run("regress init suite.yaml nodes.json pods.json --workers 1")
    entries = yaml.safe_load(Path("suite.yaml").read_text())["instances"]
    assert entries == [{"source": "nodes.json", "combineWith": ["pods.json"]}]
    run("regress check suite.yaml")
    write("pods.json", pod("another"))
    assert "changed" in run("regress check suite.yaml", code=1).stdout


@pytest.mark.parametrize("kind, n_pods", [("Deployment", 3), ("StatefulSet", 3), ("DaemonSet", 2)])
def test_hand_written_workload_gets_its_pods(kind, n_pods):
    cluster = ks.load(["nodes.json", write("web.json", workload(kind))])
    assert len(ks.greedy(cluster).placed) == n_pods
    assert not any("--expand" in note for note in cluster.notes)


@pytest.mark.parametrize("metadata", [{"uid": "1"}, {"resourceVersion": "7"}])
def test_stored_workload_gets_its_pods_only_if_expanded(metadata):
    sources = ["nodes.json", write("web.json", workload(**metadata))]
    assert [len(ks.load(sources, expand=expand).snapshot.pods) for expand in (None, True)] == [0, 3]


def test_hand_written_workload_with_a_pod_gets_no_more():
    file = write("web.json", node("a"), workload("StatefulSet"), pod("web-0", labels={"app": "web"}))
    assert len(ks.load(file).snapshot.pods) == 1


def test_hand_written_claim_is_bound_for_its_pod():
    storage = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "disk"}}
    spec = {"storageClassName": "disk", "accessModes": ["ReadWriteOnce"]}
    spec["resources"] = {"requests": {"storage": "1Gi"}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": spec}
    user = pod("db", pod_spec(volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]))
    file = write("db.json", node("a"), storage | {"provisioner": "disk.example.com"}, claim, user)
    assert [len(ks.greedy(ks.load(file, expand=expand)).placed) for expand in (None, False)] == [1, 0]


@pytest.mark.slow
@pytest.mark.parametrize("expand", [None, False])
def test_stored_plan_is_checked_with_the_pods_that_it_had(expand):
    file = write("web.json", node("a"), workload())
    Path("plan.json").write_text(json.dumps(ks.solve(ks.load(file, expand=expand), workers=1).to_dict()))
    assert ks.check("plan.json").holds
    run("check plan.json")


@pytest.mark.slow
def test_study_file_and_suite_create_the_pods_of_a_hand_written_workload():
    write("web.json", node("a"), workload())
    run("regress init suite web.json --workers 1")
    assert any("scheduled[priority=0]" in file.read_text() for file in Path("suite").iterdir())
    studied = ks.Study([{"path": "web.json"}], workers=1).run()
    assert "scheduled[priority=0]" in json.dumps(studied.to_dict())
