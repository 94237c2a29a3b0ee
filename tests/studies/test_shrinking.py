"""Shrinking a round on which a scheduler is behind."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.runtime.progress import ignore_progress
from kubestow.solver.options import SolveOptions
from kubestow.studies.shrinking import cases
from kubestow.studies.shrinking.contest import Contest, OutOfTime
from kubestow.studies.shrinking.shrink import shrink

SCHEDULER = """
import kubestow as ks

def schedule(snapshot):
    view = ks.RoundView(snapshot)
    for pod in sorted(view.pending, key=lambda pod: -pod.requests["cpu"]):
        if nodes := view.feasible(pod):
            view.bind(pod, max(nodes, key=lambda node: node.free["cpu"]))
    return view.placements
"""
TRAP = [
    ks.node("small", cpu="1"),
    ks.node("large", cpu="2"),
    ks.pod("p").req(cpu="1"),
    ks.pod("q").req(cpu="2"),
]
"""Greedy spreads the small pod onto the only node that takes the large one."""


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(*arguments, code=0):
    result = CliRunner().invoke(main, [*arguments, "-q"])
    assert result.exit_code == code, result.output
    return result


def record(cluster):
    Path("c.yaml").write_text(cluster.to_manifest())
    Path("mine.py").write_text(SCHEDULER)
    run("regress", "init", "rounds", "c.yaml", "--scheduler=python:mine:schedule", "--work-limit=0.1")


def shrunk_case(*flags):
    output = run("regress", "check", "rounds", "--shrink=cases", "-ojson", *flags, code=1).stdout
    [case] = json.loads(output)["shrunk"]
    return case


@pytest.mark.slow
def test_packing_regression_of_200_nodes_shrinks_to_a_case_that_a_suite_can_include():
    record(ks.generate("packing", nodes=200, priorities=1, seed=1))
    Path("mine.py").write_text(SCHEDULER.replace("max(", "min(").replace("-pod.", "pod."))
    case = shrunk_case()
    assert (case["file"], case["reference"], case["minimal"]) == ("cases/c-given.yaml", "greedy", True)
    small = ks.load(case["file"]).snapshot
    assert len(small.nodes) <= 4
    assert len(small.pods) <= 10
    result = ks.compare(case["file"], scheduler="python:mine:schedule", workers=1)
    assert result.given < result.greedy
    run("regress", "init", "small", case["file"], "--work-limit=1")


@pytest.mark.slow
def test_other_version_is_the_reference_and_earlier_cases_are_kept():
    record(ks.cluster(TRAP))
    Path("base").mkdir()
    Path("base/mine.py").write_text(SCHEDULER)
    Path("mine.py").write_text(SCHEDULER.replace("-pod.", "pod."))  # now as bad as greedy
    assert shrunk_case()["reference"] == "the optimum"
    case = shrunk_case("--against-scheduler=base", "--repeats=1")
    assert (case["reference"], case["file"]) == ("the other version", "cases/c-given-2.yaml")


@pytest.mark.slow
def test_case_without_the_other_version_keeps_the_pods_labels_and_says_so():
    def labelled(pod):
        pod = pod.build()
        return pod.model_copy(update={"metadata": pod.metadata.model_copy(update={"labels": {"team": "a"}})})

    record(ks.cluster(TRAP[:2], [labelled(pod) for pod in TRAP[2:]]))
    Path("base").mkdir()
    Path("base/mine.py").write_text(SCHEDULER)
    Path("mine.py").write_text(SCHEDULER.replace("-pod.", "pod."))
    assert "--against-scheduler" in run("regress", "check", "rounds", "--shrink=cases", code=1).stdout
    assert Path("cases/c-given.yaml").read_text().count("team: a") == 2
    case = shrunk_case("--against-scheduler=base", "--repeats=1")
    assert not case["unconfirmed"]
    assert "team" not in Path(case["file"]).read_text()


@pytest.mark.slow
def test_invalid_placement_shrinks_to_the_rule_that_it_breaks():
    picky = ks.pod("picky").req(cpu="100m").build()
    picky = picky.model_copy(
        update={"spec": picky.spec.model_copy(update={"node_selector": {"disk": "ssd"}})}
    )
    record(ks.cluster(TRAP[:2], ks.pod("web").req(cpu="100m").times(3), picky))
    Path("mine.py").write_text("schedule = lambda s: {pod.key: s.nodes[0].name for pod in s.pods}")
    case = shrunk_case()
    assert (case["nodes"], case["pods"]) == ([2, 1], [4, 1])
    assert "didn't match Pod's node affinity/selector" in case["error"]
    assert "requests" not in Path(case["file"]).read_text()


@pytest.mark.slow
def test_compare_writes_a_small_round_in_which_greedy_loses():
    crowd = [ks.node(f"tiny-{k}", cpu="100m") for k in range(5)], ks.pod("huge").req(cpu="9").times(4)
    Path("c.yaml").write_text(ks.cluster(TRAP, crowd).to_manifest())
    output = run("compare", "c.yaml", "--shrink=small.yaml", "--work-limit=1", "--kube-version=1.34").stdout
    assert "small.yaml: 2 nodes and 2 pods of the 7 nodes and 6 pods" in output
    result = ks.compare("small.yaml", workers=1)
    assert result.greedy < result.optimal
    assert ks.load("small.yaml").snapshot.kube_version == "1.34"


@pytest.mark.slow
def test_compare_writes_nothing_if_greedy_is_optimal_or_the_file_is_its_input():
    Path("c.yaml").write_text(ks.cluster(TRAP[:3]).to_manifest())
    refusal = run("compare", "c.yaml", "--shrink=small.yaml", code=1).stderr
    assert refusal.endswith("was not shrunk for greedy: it is not behind the optimum\n")
    assert "is also an input" in run("compare", "c.yaml", "--shrink=./c.yaml", code=2).stderr
    assert [path.name for path in Path().iterdir()] == ["c.yaml"]


@pytest.mark.slow
@pytest.mark.parametrize("stop", [OutOfTime, KeyboardInterrupt])
def test_stopped_shrinking_returns_the_smallest_case_so_far(stop, monkeypatch):
    loss_on = Contest.loss_on

    def only_first(self, case, kind=None):
        if kind is not None:
            raise stop
        return loss_on(self, case)

    monkeypatch.setattr(Contest, "loss_on", only_first)
    shrunk = shrink(ks.cluster(TRAP).snapshot, "greedy", SolveOptions(work_limit=1), 3600, ignore_progress)
    assert (shrunk.result.minimal, shrunk.interrupted) == (False, stop is KeyboardInterrupt)
    assert cases.keys_of(shrunk.manifests, "Pod") == ["default/p", "default/q"]


def test_absorbed_pod_makes_its_node_smaller():
    original = ks.cluster(TRAP).snapshot
    case = cases.with_pods_absorbed(cases.case_of(original), {"default/p": "large"})
    snapshot = cases.loaded(case, original)
    assert [node.status.allocatable["cpu"] for node in snapshot.nodes] == [1, 1]
    assert [pod.name for pod in snapshot.pods] == ["q"]


def test_mirrored_case_renames_nodes_wherever_they_are_named():
    case = [
        {"kind": "Node", "metadata": {"name": "a", "labels": {"host": "a"}}},
        {"kind": "Node", "metadata": {"name": "b"}},
        {"kind": "Pod", "metadata": {"name": "p"}, "spec": {"nodeName": "a"}},
    ]
    first, _, pod = cases.mirrored(case)
    assert (first["metadata"], pod["spec"]) == ({"name": "b", "labels": {"host": "b"}}, {"nodeName": "b"})
