"""Command output matches its JSON schema and has no extra fields."""

import json

import jsonschema
import pytest
from click.testing import CliRunner

from kubestow.cli import main
from kubestow.models.results.schemas import DOCUMENTS, schema

CASE = {
    "id": "a-node-comes",
    "plugin": "NodeName",
    "pod": {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "me"}},
    "old": None,
    "new": {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}},
}
SCRIPT = {
    "name": "a pod comes and is popped",
    "trace": [
        {"at": 0, "op": "event", "new": CASE["pod"]},
        {"at": 0.5, "op": "pop"},
        {"at": 1, "op": "fail", "pod": "default/me", "plugins": ["NodeName"]},
    ],
}
COMMANDS = [
    ("a plan with evictions and an unscheduled pod", "plan", "solve guard-service"),
    ("a plan with devices and volumes", "plan", "solve why-four-wait"),
    ("a plan with groups and their domains", "plan", "solve rack-linked-cards"),
    ("a plan with a tree of groups", "plan", "solve tree-two-blocks --kube-version 1.37"),
    ("a plan with fallbacks", "plan", "solve fallback-both-criteria"),
    ("a plan within limits", "plan", "solve zone-spread-dead-end --max-evictions 1 --never-evict shop:"),
    ("greedy's plan", "plan", "solve zone-spread-dead-end --scheduler greedy"),
    ("a comparison", "comparison", "compare zone-spread-dead-end"),
    (
        "a comparison without evictions",
        "comparison",
        "compare guard-service --without-evictions",
    ),
    ("an upgrade", "upgrade", "compare zone-spread-dead-end --against 1.34"),
    ("pending pods by cause", "pending", "explain why-four-wait"),
    ("a plan that violates a PDB", "plan", "solve guard-at-the-value"),
    ("a pending pod with preemption", "explanation", "explain guard-service promo-0"),
    ("a pod that is placed", "explanation", "explain zone-spread-dead-end gateway"),
    ("a member of a group", "explanation", "explain rack-gang-dead-end train-leader"),
    ("a pod that cannot run, by counting", "why", "explain why-four-wait render --why"),
    ("a pod that cannot run, by search", "why", "explain why-four-wait lens --why --cores 2"),
    ("a pod that a spread constraint blocks", "why", "explain fallback-both-criteria mart-1 --why"),
    ("a group that cannot run", "why", "explain why-four-wait train --why"),
    ("a pod that the optimal plan places", "why", "explain zone-spread-dead-end web-5 --why"),
    ("a pod that displaces others", "why", "explain min-domains-three-nodes kiosk-6 --why"),
    ("a drain that is possible", "drain", "drain drain-one-order --all-nodes --rolling 1"),
    ("rebalance with a frontier", "rebalance", "rebalance rebalance-half-used --goal free-nodes --frontier"),
    ("provision", "provision", "provision provision-third-zone --node-groups three-sizes"),
    (
        "consolidation",
        "consolidation",
        "provision provision-consolidate --node-groups three-sizes --consolidate --group-label pool",
    ),
    ("suggestions", "suggest", "suggest suggest-cordon web-1"),
    ("copies that fit", "fit", "fit zone-spread-dead-end --pod gateway"),
    ("what-if scenario", "what-if", "what-if what-if-web --zone-down a"),
    ("a study of two instances", "study", "study guard-service rack-two-replicas"),
    ("a regression run", "regression", "regress run catalogue --only guard-service"),
    ("a simulation with both schedulers", "simulation", "simulate stockout-falls-back --scheduler both"),
    ("a trace with scores and victims", "trace", "trace zone-spread-dead-end"),
    ("a trace with groups", "trace", "trace rack-gang-dead-end"),
    ("a trace with a group that preempts", "trace", "trace group-evicted-whole"),
    ("a trace with a tree of groups", "trace", "trace tree-two-blocks --kube-version 1.37"),
    ("a trace with devices", "trace", "trace rack-linked-cards"),
]


def strict(node):
    """Return the schema with additional properties forbidden."""
    if isinstance(node, dict):
        closed = {name: strict(value) for name, value in node.items()}
        if "properties" in closed and "additionalProperties" not in closed:
            closed["additionalProperties"] = False
        return closed
    return [strict(item) for item in node] if isinstance(node, list) else node


def json_output(line):
    result = CliRunner().invoke(main, [*line.split(), "-o", "json"])
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


@pytest.mark.slow
@pytest.mark.parametrize("name, command", [row[1:] for row in COMMANDS], ids=[row[0] for row in COMMANDS])
def test_command_output_matches_schema(name, command):
    jsonschema.validate(json_output(command), strict(schema(name)))


def test_hint_and_queue_output_match_schemas(tmp_path):
    (tmp_path / "case.jsonl").write_text(json.dumps(CASE) + "\n")
    jsonschema.validate(json_output(f"hints {tmp_path / 'case.jsonl'}"), strict(schema("hint")))
    (tmp_path / "script.json").write_text(json.dumps([SCRIPT]))
    for replayed in json_output(f"queue {tmp_path / 'script.json'}"):
        jsonschema.validate(replayed, schema("queue"))  # a script may have extra fields


@pytest.mark.slow
def test_study_session_and_report_match_schemas(tmp_path):
    (tmp_path / "study.yaml").write_text("{instances: [guard-service], variants: [{name: a}, {name: b}]}")
    session = f"study {tmp_path / 'study.yaml'} --into {tmp_path / 'out'} --rows csv -q"
    jsonschema.validate(json_output(session), strict(schema("study-session")))
    jsonschema.validate(json_output(f"study-report {tmp_path / 'out'}"), strict(schema("study-report")))


def test_why_schema_accepts_a_certain_cost():
    tier = {"name": "scheduled[priority=0]", "sense": "max", "best": 2, "bestBound": 2}
    tier |= {"with": 1, "withBound": 1, "proven": True, "certain": True}
    jsonschema.validate(tier, strict(schema("why")["$defs"]["WhyTier"]))


def test_check_output_matches_schema(tmp_path):
    (tmp_path / "why.json").write_text(json.dumps(json_output("explain why-four-wait render --why")))
    findings = json_output(f"check {tmp_path / 'why.json'} why-four-wait")
    jsonschema.validate(findings, strict(schema("check")))


@pytest.mark.parametrize("name", DOCUMENTS)
def test_every_schema_is_tested(name):
    tested_separately = {"check", "hint", "queue", "study-session", "study-report"}
    assert name in {row[1] for row in COMMANDS} | tested_separately


@pytest.mark.slow
@pytest.mark.parametrize("name", DOCUMENTS)
def test_schema_is_valid_json_schema(name):
    jsonschema.Draft202012Validator.check_schema(schema(name))
