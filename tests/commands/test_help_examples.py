"""Every example in the help of a command is run."""

import json
import shlex
import shutil
from itertools import pairwise
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, group, manifest, pod
from support.docs.manual import PAGES, commands
from support.fakes.list_server import FakeCluster, kubeconfig, raw_objects, serving
from support.paths import DATA, ROOT
from support.runners.apply import cluster_of

from kubestow.cli import main
from kubestow.instances import catalogue
from kubestow.studies.bundled import locate

CASE = json.dumps(
    {
        "id": "a-node-comes",
        "plugin": "NodeName",
        "pod": {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "me"}},
        "old": None,
        "new": {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}},
    }
)
SCRIPT = """\
name: a pod comes and is popped
trace:
- {at: 0, op: event, new: {apiVersion: v1, kind: Pod, metadata: {name: me}}}
- {at: 0.5, op: pop}
"""


def examples() -> list[str]:
    epilogs = [main.epilog, *(command.epilog for command in main.commands.values())]
    lines = [line.strip() for epilog in epilogs if epilog for line in epilog.splitlines()]
    return [line for line in lines if line.startswith("kubestow ")]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The files that the examples name."""
    folder = tmp_path_factory.mktemp("examples")
    for file, instance in (
        ("cluster.yaml", "zone-spread-dead-end"),
        ("monday.yaml", "min-domains-upgrade"),
        ("tuesday.yaml", "guard-service"),
        ("priced.yaml", "rebalance-half-used"),
    ):
        (folder / file).write_text(catalogue.path(instance).read_text())
    template = pod("web", namespace="shop").req(cpu="1")
    (folder / "web.yaml").write_text(manifest(cluster(template)))
    gang = cluster(template.member("g"), group("g", namespace="shop", gang=2))
    (folder / "gang.yaml").write_text(manifest(gang))
    for file in ("nodes.csv", "pods.csv"):
        (folder / file).write_text((DATA / "openb" / file).read_text())
    (folder / "tomorrow.yaml").write_text(
        "{duration: 1m, events: [{at: 30s, scale: Job shop/none, replicas: 0}]}"
    )
    (folder / "jobs.csv").write_text("arrival,duration,cpu\n0,60,100m\n10,60,100m\n")
    (folder / "trace.yaml").write_text(
        "cluster: {nodes: [{count: 1, allocatable: {cpu: '1'}}]}\nevents: [{at: 0s, jobs: {file: jobs.csv}}]"
    )
    (folder / "cases.jsonl").write_text(CASE + "\n")
    (folder / "script.yaml").write_text(SCRIPT)
    # Add UIDs to the objects, as in a real cluster dump.
    documents, _ = cluster_of((folder / "cluster.yaml").read_text(), folder)
    (folder / "cluster.yaml").write_text("\n".join(map(json.dumps, documents)))
    gating = (ROOT / "docs/regress.md").read_text(encoding="utf-8")
    (folder / "most.yaml").write_text(gating.partition('title="most.yaml"\n')[2].partition("```")[0])
    (folder / "study.yaml").write_text("instances: [tuesday.yaml]")
    # A file takes precedence over the bundled study of its name, which would run for minutes.
    bundled = Path(locate("five-constraints")).read_text()
    (folder / "five-constraints").write_text(
        bundled.replace("seeds: 20", "seeds: 1").replace(", 1.1, 1.3]", "]")
    )
    (folder / "costs.yaml").write_text("costs: {addNode: 3}")
    spare = {
        "kind": "Node",
        "metadata": {"name": "spare"},
        "status": {"allocatable": {"cpu": "9", "pods": "9"}},
    }
    (folder / "groups.yaml").write_text(json.dumps({"apiVersion": "v1", **spare}))
    for file in ("instance_types.json",):
        (folder / file).write_text((DATA / file).read_text())
    (folder / "offers.yaml").write_text("nodeGroups: [{name: n, template: {allocatable: {cpu: '8'}}}]")
    (folder / "spare.yaml").write_text("changes: [{zoneDown: a}, {addNodes: like:b-1}]")
    before = CliRunner().invoke(main, ["compare", str(folder / "cluster.yaml"), "-o", "json"])
    assert before.exit_code == 0, before.output
    (folder / "before.json").write_text(before.stdout)
    result = CliRunner().invoke(main, ["regress", "init", str(folder / "rounds"), "guard-service"])
    assert result.exit_code == 0, result.output
    log = str(folder / "events.jsonl")
    for file, arguments in (
        ("plan.json", ["solve", str(folder / "cluster.yaml")]),
        ("comparison.json", ["compare", str(folder / "cluster.yaml")]),
        ("why.json", ["explain", "guard-service", "promo-0", "--why"]),
        ("simulation.json", ["simulate", "--log", log]),
        ("study.json", ["study", str(folder / "tuesday.yaml")]),
        ("session.json", ["study", str(folder / "study.yaml"), "--into", str(folder / "results")]),
    ):
        result = CliRunner().invoke(main, [*arguments, "-o", "json"])
        assert result.exit_code == 0, result.output
        (folder / file).write_text(result.stdout)
    return folder


@pytest.fixture(scope="module")
def live(folder):
    """Serve a fake cluster for the live examples, and return its kubeconfig."""
    if shutil.which("kubectl") is None:
        pytest.skip("kubectl is not installed")
    with serving(FakeCluster(raw_objects(catalogue.path("zone-spread-dead-end")))) as cluster:
        yield kubeconfig(folder, f"http://127.0.0.1:{cluster.port}", context="prod")


def test_there_are_examples_for_every_command_that_takes_instance():
    documented = {shlex.split(line.split("|")[-1])[1] for line in examples()}
    assert documented == set(main.commands) - {"version"}


def test_examples_fit_80_columns():
    epilogs = [command.epilog for command in main.commands["regress"].commands.values()]
    lines = [*examples(), *(line.strip() for epilog in epilogs for line in epilog.splitlines())]
    assert [line for line in lines if len(f"  {line}") > 80] == []


# These commands read files in formats of their own, and no such files are bundled.
ON_FILES = {"apply-plan", "check", "hints", "queue", "report", "study-report"}


@pytest.mark.parametrize("command", sorted(set(main.commands) - {"version"} - ON_FILES))
def test_first_example_needs_no_file(command):
    lines = map(str.strip, main.commands[command].epilog.splitlines())
    arguments = shlex.split(next(line for line in lines if line.startswith(f"kubestow {command}")))
    assert not [word for word in arguments if "." in word or word == "-"]


@pytest.mark.parametrize("example", examples())
@pytest.mark.slow
def test_example_works(example, folder, tmp_path, monkeypatch, request):
    # Work in a copy, so that no example reads another's output.
    monkeypatch.chdir(shutil.copytree(folder, tmp_path / "here"))
    if "--live" in example or "snapshot" in example:
        monkeypatch.setenv("KUBECONFIG", request.getfixturevalue("live"))
    source, _, command = example.partition(" > ")[0].rpartition("|")
    arguments = shlex.split(command)
    if arguments[1] == "exporter" and "--once" not in arguments:
        arguments.append("--once")  # otherwise it never exits
    standard_input = (folder / "cluster.yaml").read_text() if source else None
    if source.startswith("kubestow"):
        standard_input = CliRunner().invoke(main, shlex.split(source)[1:]).stdout
    result = CliRunner().invoke(main, arguments[1:], input=standard_input)
    assert result.exit_code == 0, result.output
    files = [word for before, word in pairwise(arguments) if before in ("-o", "--plot") and "." in word]
    assert result.stdout or files
    assert all(Path(file).stat().st_size for file in files)


@pytest.mark.slow
@pytest.mark.parametrize("page", [page for page in PAGES if commands(page)], ids=lambda page: page.name)
def test_commands_of_manual_page_work_in_order(page, folder, tmp_path, monkeypatch, request):
    outputs = shutil.ignore_patterns("rounds", "results")
    monkeypatch.chdir(shutil.copytree(folder, tmp_path / "here", ignore=outputs))
    for line in commands(page):
        if "--live" in line or "snapshot" in line:
            monkeypatch.setenv("KUBECONFIG", request.getfixturevalue("live"))
        pipeline, _, file = line.partition(" > ")
        output = None
        for command in pipeline.split(" | "):
            result = CliRunner().invoke(main, shlex.split(command, comments=True)[1:], input=output)
            assert result.exit_code == 0, f"{line}: {result.output}"
            output = result.stdout
        if file:
            Path(file).write_text(output)
