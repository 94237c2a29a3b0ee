"""`kubestow provision`: output, written scenarios and error messages."""

import json

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod

from kubestow.cli import main

GROUPS = "nodeGroups: [{name: n, price: 2, template: {allocatable: {cpu: '2'}}}]"


@pytest.fixture
def run(tmp_path):
    """Write an instance and groups; return a function that runs the command on them."""
    snapshot = cluster(node("a", cpu="1"), pod("p").req(cpu="1").times(4))
    (tmp_path / "cluster").write_text(manifest(snapshot))
    (tmp_path / "groups").write_text(GROUPS)
    (tmp_path / "broken").write_text("nodeGroups: [{name: n}]")

    def run(*options, groups="groups", code=0):
        arguments = ["provision", f"{tmp_path}/cluster", "--node-groups", f"{tmp_path}/{groups}", *options]
        result = CliRunner().invoke(main, [a.replace("@", f"{tmp_path}/") for a in arguments])
        assert result.exit_code == code, result.output
        return result

    run.folder = tmp_path
    return run


def test_table_shows_purchase(run):
    text = run().stdout
    assert "2 nodes at a total price of 4: 4 pending pods placed, 0 still pending, proven" in text
    assert "n-new-2" in text


@pytest.mark.parametrize(
    "spec, reason",
    [
        ({"schedulerName": "other"}, "whose scheduler has no profile"),
        ({"schedulingGates": [{"name": "quota"}]}, "with scheduling gates"),
    ],
)
def test_pods_outside_queue_count_as_left(run, spec, reason):
    spec = {"containers": [{"name": "c", "image": "i"}], **spec}
    extra = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "extra"}, "spec": spec}
    file = run.folder / "cluster"
    file.write_text(f"{file.read_text()}\n---\n{json.dumps(extra)}")
    text = run().stdout
    assert "4 pending pods placed, 1 still pending" in text
    assert f"no node is bought for pods {reason}: default/extra" in text
    assert json.loads(run("--consolidate", "-o", "json").stdout)["waiting"] == ["default/extra"]


def test_document_has_tiers_with_bounds(run):
    document = json.loads(run("-o", "json").stdout)
    assert document["purchase"]["price"] == 4
    assert [(tier["name"], tier["bound"], tier["proven"]) for tier in document["tiers"]] == [
        ("scheduled[priority=0]", 4, True),
        ("price", 4, True),
        ("nodes", 2, True),
    ]


def test_name_output_lists_new_nodes(run):
    assert run("-o", "name").stdout.split() == ["node/n-new-1", "node/n-new-2"]


def test_written_changes_are_valid_what_if_scenario(run):
    run("--write-changes", "@buy.yaml")
    arguments = ["what-if", f"{run.folder}/cluster", "--scenario", f"{run.folder}/buy.yaml", "-o", "json"]
    result = CliRunner().invoke(main, arguments)
    assert result.exit_code == 0, result.output
    [scenario] = json.loads(result.stdout)["scenarios"]
    assert scenario["newNodes"] == ["n-new-1", "n-new-2"]
    assert scenario["after"]["optimal"]["tiers"][0]["value"] == 4


def test_no_changes_file_is_written_if_nothing_is_bought(run):
    result = run("--write-changes", "@buy.yaml", "--max-price", "1")
    assert "was not written: nothing is bought" in result.stderr
    assert not (run.folder / "buy.yaml").exists()


@pytest.mark.parametrize(
    "options, groups, message",
    [
        pytest.param(["--max-price", "cheap"], "groups", "--max-price: must be a number", id="a price"),
        pytest.param([], "broken", "nodeGroups[0].template: required", id="a group without a template"),
        pytest.param([], "none", "none", id="missing file"),
    ],
)
def test_invalid_input_exits_2_with_message(run, options, groups, message):
    result = run(*options, groups=groups, code=2)
    assert message in result.stderr
    assert "Traceback" not in result.stderr


CONSOLIDATE = ["provision", "provision-consolidate", "--node-groups", "three-sizes", "--consolidate"]


@pytest.mark.slow
def test_consolidation_reports_and_writes_added_and_removed_nodes(tmp_path):
    changes = str(tmp_path / "changes.yaml")
    arguments = [*CONSOLIDATE, "--group-label", "pool", "--write-changes", changes]
    result = CliRunner().invoke(main, arguments)
    assert result.exit_code == 0, result.output
    assert "falls from 0.91 to 0.48 (3 priced nodes today), proven" in result.stdout
    assert "2 nodes bought, then 4 moves" in result.stdout
    scenario = ["what-if", "provision-consolidate", "--scenario", changes, "-o", "json"]
    [after] = json.loads(CliRunner().invoke(main, scenario).stdout)["scenarios"]
    assert len(after["newNodes"]) == 2
    assert sorted(after["lostNodes"]) == ["large-1", "large-2"]


@pytest.mark.parametrize(
    "options, message",
    [
        pytest.param(
            ["--ignore-annotations"], "require --consolidate", id="move option without --consolidate"
        ),
        pytest.param(
            ["--consolidate", "--max-price", "1"],
            "cannot be combined with",
            id="--max-price with --consolidate",
        ),
    ],
)
def test_conflicting_options_are_rejected(run, options, message):
    assert message in run(*options, code=2).stderr


@pytest.mark.parametrize(
    "price, option, message",
    [
        ("1e13", (), "nodeGroups[0].price: must be at most 1,000,000, not 10000000000000"),
        ("1", ("--max-price", "1e400"), "--max-price: must be at most 100,000,000,000, not '1e400'"),
    ],
    ids=["price of a node group", "total price"],
)
def test_excessive_price_is_rejected(run, price, option, message):
    (run.folder / "expensive").write_text(GROUPS.replace("price: 2", f"price: {price}"))
    assert message in run(*option, groups="expensive", code=2).stderr


def test_report_and_changes_use_kube_scheduler_purchase(run):
    pods = pod("a").req(cpu="1").times(2), pod("b").req(cpu="2")
    (run.folder / "cluster").write_text(manifest(cluster(*pods)))
    lines = run("--write-changes", "@buy.yaml").stdout.splitlines()
    assert lines[1].strip() == "buy 3 nodes at a total price of 6: kube-scheduler then places 3 pending pods"
    assert "steer pods to planned nodes, 2 nodes at a total price of 4 would do for 3 pods" in lines[2]
    assert "count: 3" in (run.folder / "buy.yaml").read_text()
