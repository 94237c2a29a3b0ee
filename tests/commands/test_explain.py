"""`kubestow explain` applies the same eviction limits as the search."""

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod

from kubestow.cli import main
from kubestow.diagnosis.why import price

SNAPSHOT = cluster(
    node("n", cpu="2"),
    pod("v").label(app="v").req(cpu="2").on("n"),
    pod("p").req(cpu="2").priority(10),
)
OBJECTS = {
    "apiVersion": "v1",
    "kind": "List",
    "items": [
        {**item.model_dump(mode="json", by_alias=True, exclude_unset=True), "apiVersion": "v1", "kind": kind}
        for kind, items in (("Node", SNAPSHOT.nodes), ("Pod", SNAPSHOT.pods))
        for item in items
    ],
}


@pytest.mark.parametrize(
    "limits, node",
    [
        pytest.param([], "n", id="no limits"),
        pytest.param(["--no-evictions"], None, id="no evictions"),
        pytest.param(["--max-evictions", "1"], "n", id="limit allows the eviction"),
        pytest.param(["--never-evict", "app=v"], None, id="only victim is protected"),
        pytest.param(["--never-evict", "app=w"], "n", id="another pod is protected"),
    ],
)
def test_explain_respects_eviction_limits(limits, node):
    result = CliRunner().invoke(main, ["explain", "-", "p", *limits, "-o", "json"], input=json.dumps(OBJECTS))
    assert ("limits" in json.loads(result.stdout)) is bool(limits)
    assert result.exit_code == 0, result.stderr
    document = json.loads(result.stdout)
    assert document["node"] == node


@pytest.mark.parametrize("interrupted_search", ["solve_both", "solve_round"])
def test_interrupt_of_the_cost_prints_the_answer_and_exits_130(monkeypatch, interrupted_search):
    def interrupted(plan):
        return plan.model_copy(update={"stats": plan.stats.model_copy(update={"interrupted": True})})

    solve = getattr(price, interrupted_search)

    def search(*arguments, **options):
        result = solve(*arguments, **options)
        if interrupted_search == "solve_both":
            return interrupted(result[0]), result[1]
        return replace(result, plan=interrupted(result.plan))

    monkeypatch.setattr(price, interrupted_search, search)
    contested = cluster(node("n", cpu="2"), pod("p").req(cpu="2"), pod("q").req(cpu="2").priority(10))
    arguments = ["explain", "-", "p", "--why", "--workers", "1", "-o", "json"]
    result = CliRunner().invoke(main, arguments, input=manifest(contested))
    assert result.exit_code == 130
    assert json.loads(result.stdout)["answer"] in ("placeable", "atACost")
