"""On tight and sick clusters, every command ends with an answer, and its advice removes the named blocker."""

import copy
import json
import re
from functools import cache

import pytest
from support.docs.manual import run
from support.generators.incidents import priority_class, runtime_class, sick_cluster, tight_cluster
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.rules.movable import DESCRIPTIONS
from kubestow.instances.manifests import snapshot_of
from kubestow.planners.drain.fixes import search

pytestmark = pytest.mark.slow
# The searches of these small clusters end by themselves; the time limit only guards against a hang.
SEARCH = {"workers": 1, "time_limit": 30}
CLUSTERS = pytest.mark.parametrize("generate", [tight_cluster, sick_cluster])
MOVES_TWICE = 78
"""A seed whose rolling drain in name order strands a pod that it has moved before."""
DRAINS = ("drain {} n0", "drain {} --all-nodes --rolling 1")
EMPTYING = ("rebalance {} --goal free-nodes", "provision {} --consolidate")
WITHOUT_PAGE = (
    "explain {}",
    "explain {} shop/db-1",
    "suggest {} --all-pending",
    "trace {}",
    "fit {} --pod shop/db-1",
)
WITH_SCRIPT = ("solve {}", "rebalance {} --goal admit", "rebalance {} --goal spread", *EMPTYING, *DRAINS)
COMMANDS = (*WITHOUT_PAGE, *WITH_SCRIPT, "compare {}", "what-if {} --remove n0", "provision {}")


@pytest.fixture
def without_drain_fixes(monkeypatch):
    """Skip the search for whole fixes, in tests that repeat drains for the remedies of single blockers."""
    monkeypatch.setattr(search, "with_drain_fixes", lambda answer, *_: answer)


def saved(folder, objects):
    path = folder / "cluster.json"
    path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
    return path


@cache
def help_of(name):
    return run(f"kubestow {name} --help").stdout


def formats_of(command):
    return re.search(r"--output-format \[([a-z|]+)\]", help_of(command.split()[0]))[1].split("|")


def output(command, codes=(0, 1)):
    searches = "--workers" in help_of(command.split()[0])
    result = run(f"kubestow {command} {'--workers 1 --time-limit 30' if searches else ''}")
    assert result.exit_code in codes, (command, result.stderr)
    assert isinstance(result.exception, SystemExit | None), command
    return result.stdout


def answer_of(command):
    return json.loads(output(f"{command} -o json"))


def named(objects, kind, key):
    [item] = (o for o in objects if (o["kind"], f"shop/{o['metadata']['name']}") == (kind, key))
    return item


def with_budget_remedy(objects, key, remedy):
    """Return the objects after an advised change of a PDB; None if the advice is about its pods."""
    objects = copy.deepcopy(objects)
    spec = named(objects, "PodDisruptionBudget", key)["spec"]
    match remedy["field"]:
        case "minAvailable" | "maxUnavailable":
            spec[remedy["field"]] = remedy["value"]
        case "unhealthyPodEvictionPolicy":
            spec[remedy["field"]] = "AlwaysAllow"
        case "selector":
            spec["selector"]["matchExpressions"] = [{"key": "job-name", "operator": "DoesNotExist"}]
        case _:
            return None
    return objects


def follow_pod_remedies(objects, remedies):
    """Change the objects as the remedies of unmovable pods say, and return the options among them."""
    advice = " ".join(remedies)
    objects += map(priority_class, set(re.findall(r"create PriorityClass (\S+)", advice)))
    objects += map(runtime_class, set(re.findall(r"create RuntimeClass (\S+)", advice)))
    for key in re.findall(r"the events of ReplicaSet (\S+)", advice):
        named(objects, "ReplicaSet", key)["status"]["conditions"] = []
    return " ".join(sorted(set(re.findall(r"--[a-z-]+", advice))))


def closed_budgets(answer):
    return {each["budget"]: each["remedies"] for each in answer["obstacles"] if each["kind"] == "budget"}


@pytest.mark.parametrize("seed", seeds(1, 30))
@pytest.mark.parametrize("command", COMMANDS)
@CLUSTERS
def test_every_command_renders_every_format(tmp_path, generate, command, seed):
    path, answer = saved(tmp_path, generate(seed)), tmp_path / "answer.json"
    # `explain` refuses a pod that runs.
    codes = (0, 1, 2) if command.startswith("explain {} shop") else (0, 1)
    outputs = {name: output(f"{command.format(path)} -o {name}", codes) for name in formats_of(command)}
    assert outputs["table"] or 2 in codes
    answer.write_text(outputs["json"])
    if command not in WITHOUT_PAGE:
        output(f"report {answer} -o {tmp_path / 'page.html'}", [0])
    if command in WITH_SCRIPT:
        output(f"check {answer} {path}", [0])
        for name in formats_of("apply-plan"):  # it refuses an answer without steps
            output(f"apply-plan {answer} -o {name}", (0, 1, 2))


@pytest.mark.parametrize("seed", [*seeds(3, 150, first=100), MOVES_TWICE])
@pytest.mark.parametrize("command", DRAINS)
@CLUSTERS
@pytest.mark.usefixtures("without_drain_fixes")
def test_advice_on_unmovable_pods_frees_them_for_a_drain(tmp_path, generate, command, seed):
    objects = generate(seed)
    command = command.format(saved(tmp_path, objects))
    output(command)
    options = follow_pod_remedies(objects, [each["remedy"] for each in answer_of(command)["staying"]])
    saved(tmp_path, objects)
    answer = answer_of(f"{command} {options}")
    assert not any(each["blocks"] for each in answer["staying"])
    baseline = answer["inNameOrder"]
    failed = {each["pod"] for each in (*baseline["stranded"], *baseline["refused"])}
    assert failed <= {f"shop/{item['metadata']['name']}" for item in objects if item["kind"] == "Pod"}


@pytest.mark.parametrize("seed", seeds(4, 150, first=100))
@pytest.mark.parametrize("command", DRAINS)
@CLUSTERS
@pytest.mark.usefixtures("without_drain_fixes")
def test_each_advised_pdb_change_opens_it_also_after_jobs_end(tmp_path, generate, command, seed):
    objects = generate(seed)
    command = command.format(saved(tmp_path, objects))
    for key, remedies in closed_budgets(answer_of(command)).items():
        for changed in filter(None, (with_budget_remedy(objects, key, remedy) for remedy in remedies)):
            later = [item for item in changed if "job-name" not in item["metadata"].get("labels", ())]
            for state in (changed, later) if later != changed else (changed,):
                saved(tmp_path, state)
                assert key not in closed_budgets(answer_of(command)), remedies


@pytest.mark.parametrize("seed", seeds(3, 100, first=100))
@pytest.mark.parametrize("command", EMPTYING)
def test_advice_on_unmovable_pods_lifts_their_reasons(tmp_path, command, seed):
    objects = sick_cluster(seed)
    command = command.format(saved(tmp_path, objects))
    blockers = [each for each in answer_of(command)["unmovable"] if each["reason"] in DESCRIPTIONS.values()]
    options = follow_pod_remedies(objects, [each["remedy"] for each in blockers])
    saved(tmp_path, objects)
    remaining = {(each["pod"], each["reason"]) for each in answer_of(f"{command} {options}")["unmovable"]}
    assert remaining.isdisjoint((each["pod"], each["reason"]) for each in blockers)


@pytest.mark.parametrize("seed", seeds(3, 150))
@CLUSTERS
def test_suggested_changes_place_their_pods(generate, seed):
    snapshot = snapshot_of(generate(seed))
    for answer in ks.suggest(snapshot, alternatives=1, **SEARCH).answer.answers:
        for suggestion in answer.suggestions:
            [changed] = ks.what_if(snapshot, suggestion.changes, **SEARCH).snapshots
            assert len(ks.solve(changed, **SEARCH).plan.unschedulable) < len(
                ks.solve(snapshot, **SEARCH).plan.unschedulable
            )
