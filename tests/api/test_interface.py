"""`import kubestow as ks`: public names, import cost and result objects."""

import json
import re
import subprocess
import sys
from importlib import util
from operator import attrgetter
from pathlib import Path

import pytest
import yaml

import kubestow as ks
from kubestow.api import frames
from kubestow.api.builders.rounds import snapshot_of

ROOT = Path(ks.__path__[0])
PAGE = (ROOT / "docs/python.md").read_text(encoding="utf-8")
SHOP = ks.cluster(
    ks.node("a", zone="z1", cpu="2"),
    ks.node("b", zone="z2", cpu="2"),
    ks.pod("web").req(cpu="1").label(app="web").spread("zone").times(3),
    ks.pod("large").req(cpu="4"),
)
HOSTILE = "<script>alert(1)</script>"


@pytest.fixture(scope="module")
def comparison():
    return ks.compare(SHOP, workers=1)


def test_every_public_name_resolves():
    assert set(ks.__all__) <= set(dir(ks))
    assert all(getattr(ks, name) is not None for name in ks.__all__)


def test_unknown_name_raises_attribute_error():
    with pytest.raises(AttributeError, match="module 'kubestow' has no attribute 'sovle'"):
        _ = ks.sovle


@pytest.mark.slow
def test_heavy_libraries_are_imported_lazily():
    code = (
        "import sys, kubestow as ks\n"
        "assert 'pydantic' not in sys.modules\n"
        "ks.cluster(ks.node('a'), ks.pod('p')).to_manifest(); ks.load('guard-service')\n"
        "print([name for name in ('ortools', 'pandas', 'rich') if name in sys.modules])"
    )
    run = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert run.stdout == "[]\n"


def test_documented_python_examples_run():
    """The code blocks run as one program, and their own assertions are the test."""
    program = "\n".join(re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL))
    assert program.count("assert") >= 4
    exec(compile(program, "docs/python.md", "exec"), {})


def test_comparison_has_both_plans(comparison):
    assert comparison.optimal.proven
    assert (
        set(comparison.optimal.placed)
        == set(comparison.greedy.placed)
        == {f"default/web-{k}" for k in range(3)}
    )
    assert comparison.first_difference is None
    assert comparison.to_dict()["optimal"]["status"] == "OPTIMAL"


def test_result_prints_like_command_output(comparison):
    assert "\n  pods scheduled, of 4 " in str(comparison)


def test_repr_is_one_line_with_the_values_that_decide_an_assertion(comparison):
    assert repr(comparison.greedy).startswith("<Solution of greedy: scheduled[priority=")
    assert repr(comparison).endswith(": optimal places 3 and evicts 0, greedy places 3 and evicts 0>")


def test_notebook_html_escapes_names():
    pod = ks.pod("p").changed(lambda manifest: manifest["metadata"].update(name=HOSTILE))
    html = ks.greedy(snapshot_of(ks.node("a"), pod))._repr_html_()
    assert html.startswith("<pre")
    assert "1 of 1 pod scheduled" in html
    assert "<script" not in html


@pytest.mark.parametrize("library", ["pandas", "polars"])
def test_frames_use_the_installed_library(library, comparison, monkeypatch):
    monkeypatch.setattr(frames, "find_spec", lambda name: util.find_spec(name) if name == library else None)
    frame = comparison.optimal.to_frame()
    assert type(frame).__module__.partition(".")[0] == library
    assert list(frame.columns) == ["pod", "node", "nominated", "message"]
    assert set(frame["node"]) > {"a", "b"}
    assert comparison.to_frame()["optimal"][0] == 3


def test_missing_frame_library_names_what_to_install(comparison, monkeypatch):
    monkeypatch.setattr(frames, "find_spec", lambda name: None)
    with pytest.raises(ks.KubestowError, match="pip install pandas"):
        comparison.to_frame()


def test_manifest_round_trip_gives_same_plan(tmp_path, comparison):
    file = tmp_path / "shop.yaml"
    file.write_text(SHOP.to_manifest())
    assert ks.greedy(file).placed == comparison.greedy.placed


def test_plan_with_uids_gives_api_requests():
    pod = ks.pod("p").changed(lambda manifest: manifest["metadata"].update(uid="u-1"))
    requests = yaml.safe_load(ks.greedy(ks.cluster(ks.node("a"), pod)).to_manifest())
    assert [request["action"] for request in requests] == ["check", "check", "bind"]


def test_pending_pod_is_explained_and_proven_impossible():
    assert ks.explain(SHOP, "large").document["result"] == "unschedulable"
    proof = ks.why(SHOP, "large", workers=1)
    assert proof.document["answer"] == "impossible"
    assert list(proof.to_frame()["kind"]) == ["request"]


def test_copies_are_counted():
    assert ks.fit(SHOP, ks.pod("small").req(cpu="500m"), workers=1).fit.optimal.copies == 2


ADVICE = [
    ("suggest uncordons a node", lambda: ks.suggest("suggest-cordon", "web-1"), "kind", "uncordon"),
    ("drain", lambda: ks.drain("drain-one-order", ["east-1", "west-1"]), "pod", "shop/db-1"),
    ("rebalance admits a gang", lambda: ks.rebalance("rebalance-gang", "admit"), "pod", "shop/web-0"),
    ("provision", lambda: ks.provision("provision-third-zone", ["three-sizes"]), "group", "medium"),
    (
        "consolidate",
        lambda: ks.consolidate("provision-consolidate", ["three-sizes"], group_label="pool", workers=1),
        "source",
        "large-1",
    ),
    (
        "what_if with a zone down",
        lambda: ks.what_if("what-if-web", {"changes": [{"zoneDown": "a"}]}, workers=1),
        "scenario",
        "changes",
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    "operation, column, value", [row[1:] for row in ADVICE], ids=[row[0] for row in ADVICE]
)
def test_advice_has_rows_and_report(operation, column, value):
    advice = operation()
    assert str(advice)
    assert value in list(advice.to_frame()[column])
    assert advice.to_dict()["instance"]


def test_scenario_runs():
    runs = ks.simulate("stockout-falls-back").to_frame()
    assert list(runs["scheduler"]) == ["greedy"]


def test_study_has_error_row_for_unreadable_instance():
    result = ks.Study([SHOP, "nowhere.yaml"], workers=1).run()
    assert [item.status for item in result.study.instances] == ["OPTIMAL", "ERROR"]
    assert len(result.to_frame()) == len(result.study.instances[0].tiers) + 1
    assert json.loads(json.dumps(result.to_dict()))["instances"][1]["error"].startswith("nowhere.yaml")


def test_cluster_has_one_line_summary_and_frame():
    assert str(SHOP) == "cluster: 2 nodes, 0 running pods, 4 pending pods, kube-scheduler 1.36"
    assert list(SHOP.to_frame()["pod"]) == ["web-0", "web-1", "web-2", "large"]


def test_manifest_keeps_strings_that_look_like_fractions(tmp_path):
    container = {"name": "main", "image": "1/2", "resources": {"requests": {"cpu": "500m"}}}
    metadata = {"name": "web", "annotations": {"share": "1/2", "step": "1/0"}}
    path = tmp_path / "pod.yaml"
    path.write_text(
        str({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}})
    )
    cluster = ks.load(path)
    path.write_text(cluster.to_manifest())
    assert ks.load(path).snapshot.pods == cluster.snapshot.pods


@pytest.mark.parametrize("name", ["what-if-web", "drain-one-order"])
def test_manifest_of_a_loaded_cluster_keeps_its_workloads(tmp_path, name):
    before, file = ks.load(name), tmp_path / "cluster.yaml"
    file.write_text(before.to_manifest())
    kinds = attrgetter("services", "replica_sets", "stateful_sets", "deployments", "daemon_sets")
    assert any(kinds(before.snapshot))
    assert kinds(ks.load(file).snapshot) == kinds(before.snapshot)


@pytest.mark.parametrize(
    "kind, api_version",
    [("ReplicaSet", "apps/v1"), ("Job", "batch/v1"), ("ReplicationController", "v1"), ("Node", "v1")],
)
def test_owner_reference_has_api_version_of_its_kind(kind, api_version):
    assert ks.pod("p").owned(f"{kind}/x").build().metadata.controller.api_version == api_version
