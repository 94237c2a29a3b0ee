"""Python and the command line return the same documents, with the same notes."""

import inspect
import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.stored_files import copy_stored_files

import kubestow as ks
from kubestow.api.search import TYPES, Search
from kubestow.api.simulations import read_scenario
from kubestow.cli import main
from kubestow.solver import replayed_plan as solver

FILE, POD, GROUPS = "cluster.yaml", "mill/giant-0", ["node-groups.yaml"]
MISSPELT = """
---
apiVersion: v1
kind: Pod
metadata: {name: typo}
spec: {nodeSelecter: {disk: ssd}, containers: [{name: app, image: app}]}
"""
OPERATIONS = {
    f"solve {FILE} --workers 1": lambda: ks.solve(FILE, workers=1),
    f"solve {FILE} --scheduler greedy --show topology": lambda: ks.greedy(FILE, topology=True),
    f"compare {FILE} --workers 1": lambda: ks.compare(FILE, workers=1),
    f"compare {FILE} --against 1.34": lambda: ks.compare(FILE, against="1.34"),
    f"trace {FILE}": lambda: ks.trace(FILE),
    f"check why.json {FILE}": lambda: ks.check("why.json", FILE),
    f"explain {FILE} {POD}": lambda: ks.explain(FILE, POD),
    f"explain {FILE} {POD} --why --workers 1": lambda: ks.why(FILE, POD, workers=1),
    f"fit {FILE} --pod typo --count 2 --workers 1": lambda: ks.fit(FILE, "typo", most=2, workers=1),
    f"suggest {FILE} {POD} --alternatives 1 --node-groups {GROUPS[0]} --workers 1": lambda: ks.suggest(
        FILE, POD, alternatives=1, node_groups=GROUPS, workers=1
    ),
    f"what-if {FILE} --scenario what-if.yaml --workers 1": lambda: ks.what_if(
        FILE, "what-if.yaml", workers=1
    ),
    f"drain {FILE} n-1 --workers 1": lambda: ks.drain(FILE, ["n-1"], workers=1),
    f"drain {FILE} -l !spare --rolling 1 --workers 1": lambda: ks.drain(
        FILE, selector="!spare", rolling=1, workers=1
    ),
    f"rebalance {FILE} --goal pack --workers 1": lambda: ks.rebalance(FILE, "pack", workers=1),
    f"provision {FILE} --node-groups {GROUPS[0]} --workers 1": lambda: ks.provision(FILE, GROUPS, workers=1),
    f"provision {FILE} --node-groups {GROUPS[0]} --consolidate --workers 1": lambda: ks.consolidate(
        FILE, GROUPS, workers=1
    ),
    "simulate minute.yaml": lambda: ks.simulate("minute.yaml"),
    f"study {FILE} --workers 1": lambda: ks.Study([FILE], workers=1).run(),
}


@pytest.fixture(autouse=True)
def _inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(copy_stored_files("0.1.0", tmp_path / "inputs"))
    Path(FILE).write_text(Path(FILE).read_text() + MISSPELT)
    Path("minute.yaml").write_text(json.dumps({"duration": "1m", "cluster": {"files": [FILE]}}))


def run(line):
    result = CliRunner().invoke(main, [*line.split(), "-o", "json"])
    assert result.stdout, result.stderr
    return json.loads(result.stdout), result.stderr


def untimed(value):
    if isinstance(value, dict):
        return {k: untimed(v) for k, v in value.items() if k != "progress" and "seconds" not in k.lower()}
    return [untimed(item) for item in value] if isinstance(value, list) else value


@pytest.mark.slow
@pytest.mark.parametrize("line", OPERATIONS)
def test_to_dict_equals_json_output(line):
    document, stderr = run(line)
    result = OPERATIONS[line]()
    assert untimed(result.to_dict()) == untimed(document)
    assert document["formatVersion"] == 1
    assert list(result.notes) == document["notes"]
    assert stderr.count("nodeSelecter") == str(result.notes).count("nodeSelecter") == 1
    assert "nodeSelecter" in str(result)
    assert result.to_frame() is not None


def test_study_folder_equals_its_report():
    assert ks.Study.load("study-done").to_dict() == run("study-report study-done")[0]


@pytest.mark.parametrize("command", ["solve", "compare", "what-if"])
def test_solver_notes_follow_input_notes(command, monkeypatch):
    note, build = "internal error: a phase failed", solver.build_plan
    monkeypatch.setattr(
        solver, "build_plan", lambda *a, **k: build(*a, **k).model_copy(update={"notes": (note,)})
    )
    line = next(line for line in OPERATIONS if line.startswith(command))
    document, stderr = run(line)
    assert document["notes"] == list(OPERATIONS[line]().notes) == [*ks.load(FILE).notes, note]
    assert stderr.count(note) == 1


def test_check_takes_result_or_its_document():
    result = ks.solve(FILE, workers=1)
    assert ks.check(result).holds
    document = result.to_dict()
    document["tiers"][0]["value"] += 1
    assert not ks.check(document, ks.load(FILE)).holds


def test_regressions_equal_those_of_command():
    result = ks.compare(FILE, workers=1)
    assert result.regressions(result) == []
    better = result.to_dict()
    better["greedy"]["tiers"][0]["value"] += 1
    Path("before.json").write_text(json.dumps(better))
    [line] = result.regressions(Path("before.json"))
    assert line.startswith("greedy: ")
    assert result.regressions(better) == [line]
    assert f"regression: {line}\n" in run(f"compare {FILE} --workers 1 --fail-on-regression before.json")[1]


def test_regressions_require_comparison_of_same_round():
    result = ks.compare(FILE, workers=1)
    for earlier, message in (
        (ks.compare("guard-service", workers=1), f"compares guard-service, not {FILE}"),
        (ks.compare(FILE, weight_by="cpu", workers=1), "requires weight_by cpu"),
        (result.optimal, "must be a result of compare"),
        ({"tiers": []}, "not valid output of `kubestow compare -o json`"),
    ):
        with pytest.raises(ks.KubestowError, match=f"^earlier: .*{message}"):
            result.regressions(earlier)


@pytest.mark.parametrize(
    "keyword, call",
    [
        ("time_limit", lambda: ks.solve(FILE, time_limit=0)),
        ("prefer", lambda: ks.greedy(FILE, prefer="fast")),
        ("selector", lambda: ks.drain(FILE, selector="a in")),
        ("against", lambda: ks.compare(FILE, against="1.36")),
        ("context", lambda: ks.simulate("minute.yaml", context="prod")),
        ("live", lambda: ks.simulate(read_scenario("minute.yaml", None, ""), live=True)),
        ("instance", lambda: ks.check({})),
        ("result: formatVersion", lambda: ks.check({"formatVersion": 2})),
    ],
)
def test_errors_name_keyword(keyword, call):
    with pytest.raises(ks.KubestowError, match=f"^{keyword}: "):
        call()


def test_every_search_keyword_is_typed():
    assert list(Search.__annotations__) == list(TYPES)


def test_signatures_list_search_options():
    planners = (ks.suggest, ks.what_if, ks.drain, ks.rebalance, ks.provision, ks.consolidate)
    for function in (ks.solve, ks.compare, ks.why, ks.fit, ks.Study, *planners):
        parameters = inspect.signature(function).parameters
        assert parameters.keys() >= TYPES.keys()
        assert (parameters["time_limit"].annotation, parameters["time_limit"].default) == (float, 60)


def test_draining_all_nodes_at_once_gives_verdict():
    assert ks.drain("drain-one-order", workers=1).answer.verdict == "impossible"


def test_check_recognises_applied_drain():
    before = ks.load("drain-one-order").snapshot
    result = ks.drain(before, ["east-1", "west-1"], workers=1)
    moved = [step.mark for step in result.answer.steps if step.mark]
    for removed, message in ((moved, "applied already"), (moved[:1], "no longer exists; compute")):
        after = replace(before, pods=tuple(pod for pod in before.pods if pod.key not in removed))
        assert message in str(ks.check(result, after).to_dict())
