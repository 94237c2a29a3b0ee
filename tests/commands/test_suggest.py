"""`kubestow suggest`: output, saved scenarios and error messages."""

import json

import pytest
import yaml
from click.testing import CliRunner

from kubestow.cli import main


def run(*arguments, code=0, command="suggest"):
    result = CliRunner().invoke(main, [command, *arguments])
    assert result.exit_code == code, result.output
    return result


def test_saved_suggestion_is_valid_what_if_scenario(tmp_path):
    file = tmp_path / "least.yaml"
    run("suggest-cordon", "web-1", "--save", str(file))
    assert yaml.safe_load(file.read_text())["changes"] == [{"uncordon": "n-2"}]
    document = json.loads(
        run("suggest-cordon", "--scenario", str(file), "-o", "json", command="what-if").stdout
    )
    [scenario] = document["scenarios"]
    assert {row["pod"]: row["change"] for row in scenario["pods"]} == {"shop/web-1": "starts"}


def test_json_has_status_costs_and_commands():
    document = json.loads(run("suggest-cordon", "web-1", "-o", "json").stdout)
    assert (document["instance"], document["status"], document["othersMayWait"]) == (
        "suggest-cordon",
        "OPTIMAL",
        False,
    )
    [answer] = document["answers"]
    first, second = answer["suggestions"][:2]
    assert (answer["subject"], answer["answer"], answer["complete"]) == (
        "Pod shop/web-1",
        "suggestions",
        False,
    )
    assert (first["cost"], first["cheapest"], first["proven"]) == (1, True, True)
    assert first["kubectl"] == ["kubectl uncordon n-2"]
    assert sorted(step["kind"] for step in second["steps"]) == ["request", "terminating"]


def test_name_output_lists_changed_objects():
    assert run("suggest-cordon", "web-1", "-o", "name").stdout == "node/n-2\n"


def test_namespace_option_qualifies_pod_name():
    assert run("suggest-cordon", "web-1", "-n", "shop", "-o", "name").stdout == "node/n-2\n"
    assert "there is no pod" in run("suggest-cordon", "web-1", "-n", "other", code=2).stderr


def test_all_pending_reports_when_every_pod_is_scheduled():
    assert (
        run("zone-spread-dead-end", "--all-pending").stdout
        == "zone-spread-dead-end: no pod is left unscheduled\n"
    )


def test_pod_placed_by_optimal_plan_needs_no_change():
    text = run("zone-spread-dead-end", "web-5").stdout
    assert (
        text == "zone-spread-dead-end: shop/web-5 runs in an optimal plan without any change (priority 100)\n"
    )


def test_custom_costs_change_first_suggestion(tmp_path):
    file = tmp_path / "costs.yaml"
    file.write_text("{costs: {uncordon: never, addNode: 1}}")
    document = json.loads(run("suggest-cordon", "web-1", "--costs", str(file), "-o", "json").stdout)
    assert document["answers"][0]["suggestions"][0]["steps"][0]["kind"] == "addNode"


def test_suggestion_adds_node_from_node_group(tmp_path):
    file = tmp_path / "groups.yaml"
    node_status = "{allocatable: {cpu: 8, memory: 8Gi, pods: 9}}"
    file.write_text(f"{{apiVersion: v1, kind: Node, metadata: {{name: spot}}, status: {node_status}}}")
    costs = tmp_path / "costs.yaml"
    costs.write_text("costs: {uncordon: never, request: never}")
    options = ("--node-groups", str(file), "--costs", str(costs), "-o", "json")
    [answer] = json.loads(run("suggest-cordon", "web-1", *options).stdout)["answers"]
    [suggestion] = answer["suggestions"]
    assert suggestion["kubectl"] == ["# add 1 node of group spot"]
    assert suggestion["placed"] == {"shop/web-1": "spot-new-1"}
    assert suggestion["changes"]["nodeGroups"][0]["metadata"]["name"] == "spot"


@pytest.mark.parametrize(
    "arguments, message",
    [
        pytest.param(["suggest-cordon"], "one POD or GROUP or --all-pending", id="no pod"),
        pytest.param([], "one POD or GROUP or --all-pending", id="no arguments"),
        pytest.param(
            ["guard-service", "guard-training-job", "c"], "expected one INSTANCE", id="two instances"
        ),
        pytest.param(["suggest-cordon", "web-9"], "there is no pod 'web-9'", id="unknown pod"),
        pytest.param(["suggest-cordon", "web-0"], "is already on node n-1", id="running pod"),
    ],
)
def test_invalid_query_exits_2_with_message(arguments, message):
    result = run(*arguments, code=2)
    assert message in result.stderr
    assert "Traceback" not in result.output


@pytest.mark.slow
def test_name_output_has_a_line_for_each_changed_member_of_a_group(tmp_path):
    costs = tmp_path / "costs.yaml"
    costs.write_text("costs: {minCount: never}")
    names = run("why-four-wait", "train", "--costs", str(costs), "-o", "name").stdout
    assert names.splitlines() == [f"pod/shop/train-{k}" for k in range(3)]
