"""kubestow report: documents in, pages and figures out, exit codes."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod
from support.paths import DATA

from kubestow.api.reopen import reopen
from kubestow.cli import main
from kubestow.reports.files.document import as_yaml


def invoke(*arguments, text=None, code=0):
    result = CliRunner().invoke(main, arguments, input=text)
    assert result.exit_code == code, result.output
    return result


OBJECTS = cluster(node("n", zone="east"), pod("fits").req(cpu="1"), pod("waits").req(cpu="9"))


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("report")
    (folder / "cluster.yaml").write_text(manifest(OBJECTS))
    (folder / "other.yaml").write_text(manifest(cluster(node("m"))))
    plan = invoke("solve", str(folder / "cluster.yaml"), "--scheduler", "greedy", "-o", "json").stdout
    (folder / "plan.json").write_text(plan)
    comparison = invoke("compare", str(folder / "cluster.yaml"), "-o", "json").stdout
    (folder / "comparison.json").write_text(comparison)
    log = str(folder / "log.jsonl")
    (folder / "simulation.json").write_text(invoke("simulate", "--log", log, "-o", "json").stdout)
    versions = ["--kube-version", "1.34", "--against", "1.36"]
    upgrade = invoke("compare", str(folder / "cluster.yaml"), *versions, "-o", "json").stdout
    (folder / "upgrade.json").write_text(upgrade)
    study = invoke("study", str(folder / "cluster.yaml"), "--workers", "1", "-o", "json").stdout
    (folder / "study.json").write_text(study)
    return folder


@pytest.mark.parametrize("name", ["plan", "comparison", "upgrade", "study", "simulation"])
def test_yaml_and_json_give_same_page(name, folder):
    text = (folder / f"{name}.json").read_text()
    (folder / f"{name}.yaml").write_text(as_yaml(json.loads(text)))
    pages = [invoke("report", str(folder / f"{name}.{end}"), "-o", "-").stdout for end in ("json", "yaml")]
    assert pages[0] == pages[1]


@pytest.mark.parametrize("name", ["plan.json", "comparison.json", "upgrade.json"])
def test_instance_named_in_plan_is_loaded(name, folder):
    page = folder / "page.html"
    result = invoke("report", str(folder / name), "-o", str(page))
    assert (result.stdout, result.stderr) == ("", "")
    assert "Resource requests" in page.read_text()


def test_upgrade_plans_replay_with_their_own_release(folder, monkeypatch):
    replays = []

    def replayed(cluster, plan, watch):
        replays.append((cluster.snapshot.kube_version, plan.unschedulable[0].pod))
        return reopen(cluster, plan, watch)

    monkeypatch.setattr("kubestow.api.reporting.reopen", replayed)
    page = invoke("report", str(folder / "upgrade.json"), "-o", "-").stdout
    assert replays == [("1.34", "default/waits"), ("1.36", "default/waits")]
    assert "The upgrade changes nothing here" in page


def test_page_goes_to_standard_output(folder):
    text = (folder / "plan.json").read_text()
    assert invoke("report", "-", "-o", "-", text=text).stdout.startswith("<!doctype html>")


def test_page_renders_without_instance(folder):
    result = invoke("report", str(folder / "plan.json"), "--instance", "none", "-o", "-")
    assert "This report was made without the instance" in result.stdout
    assert result.stderr == ""


@pytest.mark.parametrize(
    "name, message",
    [
        pytest.param("/no/such/file.yaml", "the instance /no/such/file.yaml was not found", id="a file"),
        pytest.param("live:prod", "the live cluster live:prod may have changed", id="a live cluster"),
    ],
)
def test_unavailable_instance_is_noted(folder, name, message):
    plan = {**json.loads((folder / "plan.json").read_text()), "instance": name}
    result = invoke("report", "-", "-o", "-", text=json.dumps(plan))
    assert f"note: {message}" in result.stderr
    assert "This report was made without the instance" in result.stdout


def test_plan_that_fails_replay_gives_no_page(folder):
    page = folder / "none.html"
    arguments = [str(folder / "plan.json"), "--instance", str(folder / "other.yaml"), "-o", str(page)]
    result = invoke("report", *arguments, code=1)
    assert "other.yaml: the plan fails its replay" in result.stderr
    assert "a report needs the plan's instance" in result.stderr
    assert not page.exists()


def test_trace_of_two_files_is_instance():
    files = [str(DATA / "openb" / name) for name in ("nodes.csv", "pods.csv")]
    plan = invoke("solve", "--format", "openb", *files, "--scheduler", "greedy", "-o", "json").stdout
    instance_options = [word for file in files for word in ("--instance", file)]
    for arguments in (instance_options, []):
        page = invoke("report", "-", "--format", "openb", *arguments, "-o", "-", text=plan)
        assert "Resource requests" in page.stdout


def test_simulation_has_charts_with_its_log(folder):
    document, log = str(folder / "simulation.json"), str(folder / "log.jsonl")
    assert "stepChart" in invoke("report", document, "--log", log, "-o", "-").stdout
    assert "For charts, pass --log" in invoke("report", document, "-o", "-").stdout


def test_topology_key_selects_rack_label(folder):
    key = "topology.kubernetes.io/zone"
    arguments = ["report", str(folder / "plan.json"), "--topology-key"]
    assert "east" in invoke(*arguments, key, "-o", "-").stdout
    result = invoke(*arguments, "rack", "-o", "-", code=2)
    assert "no node has the label rack" in result.stderr


@pytest.mark.slow
def test_figure_is_drawn_without_page(folder):
    figure = folder / "figure.png"
    invoke("report", str(folder / "comparison.json"), "--plot", str(figure))
    assert figure.read_bytes().startswith(b"\x89PNG")


@pytest.mark.parametrize(
    "arguments, message",
    [
        pytest.param(["plan.json"], "specify -o FILE", id="no output requested"),
        pytest.param(["missing.json", "-o", "-"], "no such file", id="no such document"),
        pytest.param(["cluster.yaml", "-o", "-"], "cluster.yaml: must hold one document", id="no document"),
        pytest.param(["plan.json", "-o", "-", "--figure", "tiers"], "requires --plot", id="no plot"),
        pytest.param(["plan.json", "-o", "-", "--log", "log.jsonl"], "--log requires", id="no simulation"),
        pytest.param(
            ["simulation.json", "-o", "-", "--instance", "none"],
            "--instance and --topology-key",
            id="no plan",
        ),
        pytest.param(
            ["plan.json", "-o", "-", "--instance", "cluster.yaml", "--instance", "other.yaml"],
            "report takes one INSTANCE",
            id="two instances",
        ),
        pytest.param(
            ["-", "-o", "-", "--instance", "-"], "can be read only once", id="standard input used twice"
        ),
        pytest.param(["simulation.json", "-o", "-", "--log", "missing"], "no such file", id="no such log"),
        pytest.param(["simulation.json", "--plot", "f.svg"], "needs a simulation and its --log", id="no log"),
    ],
)
def test_invalid_options_give_one_line_error(arguments, message, folder, monkeypatch):
    monkeypatch.chdir(folder)
    result = invoke("report", *arguments, code=2)
    assert message in result.stderr
    assert result.stderr.count("\n") == 1
    assert result.stdout == ""
    assert not Path("f.svg").exists()


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param("", "-: is empty; expected a document that solve, compare", id="nothing"),
        pytest.param("{", "-: line 2: is not YAML", id="neither JSON nor YAML"),
        pytest.param('{"a": 1}\n{"a": 2}\n', "-: must hold one document", id="two documents"),
    ],
)
def test_unreadable_document_is_one_line_error(text, message):
    result = invoke("report", "-", "-o", "-", text=text, code=2)
    assert message in result.stderr
    assert result.stderr.count("\n") == 1


@pytest.mark.parametrize("output", [["-o", "page.html"], ["--plot", "f.svg"]])
def test_libraries_that_are_missing_are_named(output, folder, monkeypatch):
    monkeypatch.chdir(folder)
    for name in ("jinja2", "matplotlib"):
        monkeypatch.setitem(__import__("sys").modules, name, None)
    monkeypatch.delitem(__import__("sys").modules, "kubestow.reports.html.page", raising=False)
    result = invoke("report", "plan.json", *output, code=2)
    assert "pip install 'kubestow[report]'" in result.stderr
    assert result.stderr.count("\n") == 1


def test_why_answer_is_embedded_and_mismatches_are_rejected(folder):
    plan, page = str(folder / "plan.json"), folder / "why.html"
    answer = invoke("explain", str(folder / "cluster.yaml"), "waits", "--why", "-o", "json").stdout
    invoke("report", plan, "--why", "-", "-o", str(page), text=answer)
    assert "default/waits cannot run in any plan: 9 cpu requested" in page.read_text()
    document = json.loads(answer)
    for change, message in (
        ({"instance": "other"}, "-: instance: is 'other', but the plan is for "),
        ({"limits": {"maxEvictions": 0}}, "-: limits: do not match the plan's eviction limits"),
        ({"pods": 3}, "-: not valid output of `kubestow explain --why -o json`: "),
        ({"answer": "never"}, "-: not valid output of `kubestow explain --why -o json`: "),
    ):
        text = json.dumps({**document, **change})
        result = invoke("report", plan, "--why", "-", "-o", str(page), text=text, code=2)
        assert result.stderr.startswith(f"kubestow: error: {message}")
        assert result.stderr.count("\n") == 1
    result = invoke("report", plan, "--why", plan, "-o", str(page), code=2)
    assert "expected `explain --why -o json`" in result.stderr
    result = invoke("report", str(folder / "study.json"), "--why", plan, "-o", str(page), code=2)
    assert "--why requires a plan or a comparison" in result.stderr
