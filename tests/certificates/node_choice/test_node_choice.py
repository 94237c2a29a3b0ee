"""The planners' certificates never exclude the exhaustive optimum, and forged ones are refused."""

from functools import cache
from random import Random

import pytest
from support.builders.core import cluster, node, pod
from support.generators.consolidation import best_costs, costs_of, tiny_consolidation
from support.generators.moves import moves_round, moves_round_with_devices
from support.generators.purchases import best_objective, tiny_purchase
from support.oracle.exhaustive_moves import best_moves
from support.sweeps import seeds

from kubestow.certificates.node_choice.verifier import ChoiceVerifier, cost_of
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models import tiers
from kubestow.models.errors import BoundContradiction
from kubestow.models.moves import MoveOptions
from kubestow.outcomes.bound import Source
from kubestow.planners.check.documents import check_document
from kubestow.planners.consolidate import search as consolidation_search
from kubestow.planners.consolidate.answer import build_request, consolidate
from kubestow.planners.consolidate.premises import consolidation_premises
from kubestow.planners.consolidate.round import PurchaseRound
from kubestow.planners.provision import search as provision_search
from kubestow.planners.provision.answer import provision
from kubestow.planners.provision.premises import purchase_premises
from kubestow.planners.provision.trial import ProvisioningProblem
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.planners.rebalance.state import MoveState
from kubestow.runtime.deadline import NEVER
from kubestow.runtime.progress import ignore_progress
from kubestow.solver.options import SolveOptions
from kubestow.solver.proofs.pool_search import BranchAndBound

pytestmark = pytest.mark.slow

OPTIONS = SolveOptions(time_limit=60, workers=1)
ONE = pod("p").label(app="x").req(cpu="1").owned()
NODES = [node(zone, zone=zone, cpu="4") for zone in "abc"]
HALF_USED = [*NODES, *(ONE.named(name).times(2).on(name) for name in "abc")]
SIZES = [
    {"name": f"cpu{cpu}", "price": price, "template": {"allocatable": {"cpu": str(cpu)}}}
    for cpu, price in ((2, 1), (5, 2))
]
CATALOGUE = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": SIZES})


def document_of(answer):
    return answer.model_dump(mode="json", by_alias=True)


def assert_not_excluded(snapshot, premises, optimum):
    """Assert that no tier can be proven worse than in `optimum`, which has pairs of a name and a cost."""
    verifier = ChoiceVerifier(snapshot, premises, [name for name, _ in optimum])
    for name, cost in optimum:
        assert not BranchAndBound(verifier, name, cost + 1, NEVER).prove(()), name
        verifier.model.limit_cost(name, cost)


def assert_verified(snapshot, answer):
    findings = check_document(snapshot, document_of(answer))
    assert not [each for each in findings if each.holds is False]
    assert sum("given the premises" in each.explanation for each in findings) == len(answer.certificates)


def assert_sound_moves(snapshot, goal, max_moves):
    request = MoveRequest(goal=goal, max_moves=max_moves)
    round_, answer = move_round(snapshot, request), rebalance(snapshot, request, OPTIONS)
    best = best_moves(round_.cluster, round_.mobility.replacement_by_pod, goal, most=max_moves).costs
    names = [tier.name for tier in answer.optimal.tiers]
    assert_not_excluded(snapshot, round_.premises, list(zip(names, best, strict=True)))
    assert_verified(snapshot, answer)


@pytest.mark.parametrize("seed", seeds(few=6, full=100))
@pytest.mark.parametrize("goal", ["admit", "free-nodes"])
def test_moves_are_bounded_soundly(goal, seed):
    snapshot = moves_round_with_devices(seed) if seed % 4 == 3 else moves_round(seed, waiting=goal == "admit")
    assert_sound_moves(snapshot, goal, None if seed % 3 else 1)


@pytest.mark.parametrize("seed", seeds(few=6, full=100))
def test_skew_is_bounded_soundly(seed):
    random = Random(seed)
    nodes = [node(name, zone=random.choice("xy"), cpu=random.choice("125")) for name in "abc"]
    template = ONE.spread(random.choice(["zone", "hostname"]), select={"app": "x"})
    pods = [template.named(f"p{k}").on(random.choice("aaab")) for k in range(4)]
    assert_sound_moves(cluster(*nodes, *pods), "skew", None if seed % 3 else 1)


@pytest.mark.parametrize("seed", seeds(few=8, full=100))
def test_purchases_are_bounded_soundly(seed):
    round_ = tiny_purchase(seed)
    if (best := best_objective(round_)) is not None:
        problem = ProvisioningProblem(round_.snapshot, round_.catalogue, OPTIONS, apply_changes)
        names = [*map(tiers.scheduled, problem.levels), "price", "nodes"]
        optimum = list(zip(names, (*best[0], *best[1:]), strict=True))
        assert_not_excluded(round_.snapshot, purchase_premises(problem, round_.budget), optimum)
        answer = provision(round_.snapshot, round_.catalogue, apply_changes, round_.budget, OPTIONS)
        assert_verified(round_.snapshot, answer)


@pytest.mark.parametrize("seed", seeds(few=4, full=60, first=12))
def test_consolidations_are_bounded_soundly(seed):
    snapshot, catalogue = tiny_consolidation(seed)
    answer = consolidate(snapshot, catalogue, apply_changes, options=OPTIONS)
    assert costs_of(answer.optimal) == best_costs(snapshot, catalogue)
    request = build_request(snapshot, catalogue, apply_changes, MoveOptions(), "", OPTIONS)
    round_ = PurchaseRound(request, (0,) * len(catalogue.offers), ignore_progress).move_round
    optimum = [(tier.name, cost_of(tier, tier.value)) for tier in answer.optimal.tiers]
    assert_not_excluded(snapshot, consolidation_premises(request, round_), optimum)
    assert_verified(snapshot, answer)


@cache
def freeing_answer():
    return rebalance(cluster(*HALF_USED), MoveRequest(goal="free-nodes"), OPTIONS)


def test_each_planner_certifies_its_bounds():
    skewed = cluster(*NODES, ONE.spread("zone", select={"app": "x"}).times(4).on("a"))
    repair = rebalance(skewed, MoveRequest(goal="skew", max_moves=1), OPTIONS)
    for answer in (freeing_answer(), repair):
        assert [tier.proof for tier in answer.optimal.tiers] == ["certified"] * 2
    arguments = cluster(ONE.times(7)), CATALOGUE, apply_changes
    for plan in (provision(*arguments, options=OPTIONS), consolidate(*arguments, options=OPTIONS).optimal):
        assert [tier.name for tier in plan.tiers if tier.proof == "certified"] == ["price", "nodes"]


def test_pooled_nodes_are_certified():
    names = [f"n{k}" for k in range(40)]
    snapshot = cluster(*(node(n, cpu="4") for n in names), *(ONE.named(n).on(n) for n in names))
    premises = move_round(snapshot, MoveRequest(goal="free-nodes")).premises
    assert BranchAndBound(ChoiceVerifier(snapshot, premises, []), "freeNodes", -30, NEVER).prove(())
    assert_not_excluded(snapshot, premises, [("freeNodes", -30), ("moves", 30)])


FORGERIES = {
    "tighter bound": lambda d: d["optimal"]["tiers"][0].update(bound=0, value=0),
    "other sense": lambda d: d["optimal"]["tiers"][0].update(sense="min"),
    "no cases": lambda d: d["certificates"][0].update(cases=[]),
    "one branch": lambda d: d["certificates"][0]["cases"][0].update(given=["used>2"]),
    "negative multiplier": lambda d: d["certificates"][0]["cases"][0]["multipliers"].update(kept="-1"),
    "unknown row": lambda d: d["certificates"][0]["cases"][0]["multipliers"].update(other="1"),
    "no certificate": lambda d: d.pop("certificates"),
    "kept node": lambda d: d["premises"].update(kept=["a"]),
    "limit on moves": lambda d: d["premises"].update(maxMoves=0),
}


@pytest.mark.parametrize("forgery", FORGERIES)
def test_forgery_is_refused(forgery):
    document = document_of(freeing_answer())
    FORGERIES[forgery](document)
    assert any(each.holds is False for each in check_document(cluster(*HALF_USED), document))


def test_later_snapshot_leaves_bounds_unchecked():
    findings = check_document(cluster(*HALF_USED, node("d", cpu="8")), document_of(freeing_answer()))
    assert [each.holds for each in findings if " is at " in each.claim] == [None, None]
    assert all(each.holds is not False for each in findings)


def test_wrong_trivial_bound_is_withdrawn(monkeypatch):
    monkeypatch.delenv("KUBESTOW_STRICT")
    monkeypatch.setattr(MoveState, "trivial_bound", lambda *_: 0)
    answer = rebalance(cluster(*HALF_USED), MoveRequest(goal="free-nodes"), OPTIONS)
    assert [(tier.value, tier.bound) for tier in answer.optimal.tiers] == [(1, 1), (2, 2)]


@pytest.mark.parametrize(
    "planner, module", [(provision, provision_search), (consolidate, consolidation_search)]
)
def test_second_opinion_refutes_a_wrong_bound(planner, module, monkeypatch):
    def close_all_tiers(state, _):
        for tier, name in enumerate(state.names):
            state.add_bound(name, state.value(name), state.values_above(tier), Source.AGGREGATE_RELAXATION)
        return []

    monkeypatch.setattr(module, "methods", close_all_tiers)
    monkeypatch.setattr("kubestow.planners.provision.second_opinion._MAX_SECONDS", 10)
    # First fit, largest first, needs three nodes for these pods, and two suffice.
    sizes = ["2", "2", "1500m", "1500m", "1500m", "1500m"]
    snapshot = cluster(*(pod(f"p{k}").req(cpu=cpu) for k, cpu in enumerate(sizes)))
    with pytest.raises(BoundContradiction, match="price"):
        planner(snapshot, CATALOGUE, apply_changes, options=OPTIONS)
