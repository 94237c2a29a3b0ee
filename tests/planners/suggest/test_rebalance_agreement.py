"""`suggest` needs as many moves as `rebalance --goal admit`."""

import random

import pytest
from support.builders.core import budget, cluster, group, node, pod
from support.generators.whole_groups import all_whole
from support.sweeps import seeds

from kubestow.models.inputs.step_costs import StepCosts
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.planners.rebalance.search import MoveSearch
from kubestow.planners.suggest.question import suggest
from kubestow.planners.suggest.suggest_options import SuggestOptions
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(workers=1, time_limit=60)


def answer_for(snapshot, name="w0", **costs):
    options = SuggestOptions(alternatives=1, costs=StepCosts(costs=costs))
    return suggest(snapshot, [name], options, OPTIONS).answers[0]


def fragmented(seed):
    """Draw running pods with a gang and a PDB, and a pending pod or gang that they may block."""
    rng = random.Random(seed)
    objects = [group("running", *rng.choice([(), ("zone",)]), gang=2), budget("b", allowed=1, app="p")]
    for name, zone in zip("abcd", "xxyy", strict=True):
        objects.append(node(name, zone=zone, cpu="6"))
        for k in range(rng.choice([1, 2, 2])):
            running = pod(f"{name}{k}").req(cpu=rng.choice("1223")).label(app=rng.choice("ppq")).on(name)
            running = running.member("running") if zone == "x" and k == 0 else running
            objects.append(running.owned() if rng.random() < 0.85 else running)
    pending = [pod(f"w{k}").req(cpu=rng.choice("456")) for k in range(rng.choice([1, 1, 2]))]
    if len(pending) == 2:
        pending = [group("pending", gang=2), *(each.member("pending") for each in pending)]
    elif rng.random() < 0.5:
        pending = [pod("w0").label(app="p").anti(rng.choice(["zone", "hostname"]))]
    snapshot = cluster(*objects, *pending)
    return all_whole(snapshot) if rng.random() < 0.3 else snapshot


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(30, 200))
def test_suggest_and_rebalance_need_equally_many_moves(seed):
    snapshot = fragmented(seed)
    plan = rebalance(snapshot, MoveRequest(goal="admit"), OPTIONS).optimal
    answer = answer_for(snapshot, move=1)
    assert (answer.answer == "nothing") == (not plan.bindings)
    expected = [(len(plan.moves), True)] if plan.moves else []
    assert [(each.cost, each.cheapest) for each in answer.suggestions] == expected


def two_moves_needed():
    running = (pod(f"{name}{k}").req(cpu="1").owned().on(name) for name in "ab" for k in range(2))
    return cluster(node("a", cpu="4"), node("b", cpu="4"), *running, pod("w0").req(cpu="4"))


@pytest.mark.slow
@pytest.mark.parametrize("node_cost, kinds", [(7, ["move", "move"]), (6, ["addNode"])])
def test_several_moves_come_first_only_if_cheaper(node_cost, kinds):
    [first] = answer_for(two_moves_needed(), move=3, addNode=node_cost).suggestions
    assert [step.kind for step in first.steps] == kinds
    assert first.cheapest


@pytest.mark.slow
def test_unfinished_search_for_moves_withdraws_cheapest(monkeypatch):
    monkeypatch.setattr(MoveSearch, "run", lambda self: None)
    [first] = answer_for(two_moves_needed(), move=3, addNode=7).suggestions
    assert (first.cost, first.cheapest) == (7, False)
