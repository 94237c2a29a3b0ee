"""Every command that answers a question about pods shows the conditions of its answer."""

import json

import pytest
from click.testing import CliRunner
from support.builders.ecosystem import job_set, nodes, obj, pods, replicated_job, template

from kubestow.cli import main

ON_A_CLUSTER = [
    *("solve -", "compare -", "explain -", "explain - acme-0", "explain - acme-0 --why", "trace -"),
    *(
        "suggest - --all-pending",
        "provision -",
        "provision - --consolidate",
        "fit - --pod acme-0",
        "drain - a1x",
    ),
    *("rebalance - --goal admit", "what-if - --cordon a1x", "study - --workers 1"),
]
STORED_POD = obj("v1", "Pod", "acme", {"uid": "1"}, **template(ceiling=1)["spec"])
CAUSE = "not modelled: the Pod field spec.ceiling"
ON_EVENTS = {
    "hints": lambda pod, node: {"id": "a", "plugin": "NodeName", "pod": pod, "new": node},
    "queue": lambda pod, node: {
        "name": "a",
        "trace": [{"at": 0, "op": "event", "new": item} for item in (pod, node)],
    },
}
# In this order, each command finds the files of the earlier ones. The second study only resumes.
ON_SAVED_FILES = [
    *("check plan.json", "apply-plan plan.json --accept-conditions -o script", "study c.json -o csv"),
    *(f"study study.yaml --into runs --workers 1 --rows ROWS -o {form}" for form in ("table", "json")),
    *(f"study-report runs -o {form}" for form in ("table", "json", "csv")),
    *(
        "regress init suite c.json",
        "regress run suite",
        "regress check suite -o json",
        "check plan.json -o json",
    ),
]
WITH_OWN_TEST = ["simulate", "exporter", "report"]
WITHOUT_ANSWER = ["generate", "instances", "snapshot", "version"]


def test_every_command_is_covered():
    lines = (*ON_A_CLUSTER, *ON_EVENTS, *ON_SAVED_FILES, *WITH_OWN_TEST, *WITHOUT_ANSWER)
    assert {line.split()[0] for line in lines} == set(main.list_commands(None))


def run(command):
    result = CliRunner().invoke(main, command.split())
    assert result.exit_code == 0, result.output
    return result


@pytest.mark.slow
@pytest.mark.parametrize("command", ON_A_CLUSTER)
def test_condition_reaches_every_command_unless_declared_harmless(command):
    group = obj("scheduling.x-k8s.io/v1alpha1", "PodGroup", "acme", ceiling=1)
    members = pods("acme", 4, {"scheduling.x-k8s.io/pod-group": "acme"})
    members[3]["spec"]["nodeName"] = "a1x"
    check_condition(command, [*nodes(a1x=1, b1x=1), group, *members])


@pytest.mark.slow
def test_simulation_names_the_rules_of_later_objects():
    events = [{"at": "1s", "add": [job_set(replicated_job("a", 2), ceiling=1)]}]
    text = check_condition(
        "simulate -", {"name": "s", "cluster": {"objects": nodes(a1x=2)}, "duration": "10s", "events": events}
    )
    assert "2 pods scheduled" in text


def check_condition(command, document):
    def output(*flags):
        result = CliRunner().invoke(main, [*command.split(), *flags], input=json.dumps(document))
        assert result.exit_code in (0, 1), result.output
        return result.stdout

    def conditions(*flags):
        answer = json.loads(output("-o", "json", *flags))
        listed = (answer[0] if isinstance(answer, list) else answer).get("conditions") or ()
        return [each for each in listed if not each["cause"].startswith("pending pods are left out")]  # drain

    [condition] = conditions()
    assert condition["cause"].endswith("field spec.ceiling")
    assert not conditions("--assume-harmless", "ceiling")
    text = output()
    assert "conditional" in "".join(text.splitlines()[:2])  # a long headline wraps
    return text


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "solve -",
        "compare -",
        "trace -",
        "explain -",
        "explain - new-0",
        "explain - new-0 --why",
        "what-if - --cordon b1x",
        "suggest - new-0",
        "fit - --pod new-0 --evict",
    ],
)
def test_rule_of_a_victim_reaches_every_command_that_preempts(command):
    victim = obj("v1", "Pod", "old", {"uid": "1"}, **template(ceiling=1, nodeName="a1x")["spec"])
    check_condition(command, [*nodes(a1x=1, b1x=0), victim, *pods("new", 1, priority=5)])


@pytest.mark.slow
def test_rebalance_names_the_rule_of_a_pod_that_stays_pending():
    check_condition("rebalance - --goal admit", [*nodes(a1x=0), job_set(replicated_job("a"), ceiling=1)])


@pytest.mark.parametrize("command", ON_EVENTS)
def test_rule_of_a_queued_pod_or_a_changed_node_is_a_condition(command):
    stored_node = obj("v1", "Node", "a", {"uid": "1"}, ceiling=1)
    check_condition(f"{command} -", ON_EVENTS[command](STORED_POD, *nodes(a1x=1)))
    check_condition(f"{command} -", ON_EVENTS[command](*pods("acme", 1), stored_node))


@pytest.mark.slow
@pytest.mark.parametrize("rows", ["csv", "parquet"])
def test_condition_reaches_saved_results_and_metrics(tmp_path, monkeypatch, rows):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "c.json").write_text(json.dumps([*nodes(a1x=1), STORED_POD]))
    (tmp_path / "plan.json").write_text(run("solve c.json -o json").stdout)
    (tmp_path / "study.yaml").write_text("name: s\ninstances: [c.json]")
    for command in ON_SAVED_FILES:
        result = run(command.replace("ROWS", rows))
        if command.endswith("-o json"):
            assert json.loads(result.stdout)["conditions"][0]["cause"] == CAUSE, command
        elif command.endswith(("-o csv", "-o script")):
            assert CAUSE in result.stdout, command
        else:
            assert f"conditional: {CAUSE}" in " ".join(result.stdout.split()), command
    assert "kubestow_round_conditions 1.0" in run("exporter c.json --once").stdout
    run("report plan.json -o page.html")
    assert f"conditional: {CAUSE}" in (tmp_path / "page.html").read_text()
