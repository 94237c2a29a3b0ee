"""A bound that a known plan contradicts is an error, whichever of the two arrives first.

A bound's `given` holds the costs of the tiers above, which a plan must not exceed for the bound to apply.
The cost of a maximised tier is its negated value: `given=(-3, 1)` means 3 placed and 1 evicted.
"""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.combined_rounds import side_by_side
from support.builders.core import cluster, node, pod
from support.runners.decomposition import ALWAYS_SPLIT, NEVER_SPLIT, solve_in_components
from support.runners.search_params import only_methods

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models.errors import BoundContradiction
from kubestow.outcomes.bound import Bound, Source
from kubestow.outcomes.objective import ObjectiveVector, TierValue
from kubestow.outcomes.outcome import Outcome
from kubestow.solver.api import solve
from kubestow.solver.decomposition import search as decomposition
from kubestow.solver.decomposition.part_search import search_part
from kubestow.solver.model.round_model import RoundModel
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.search import exact
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.domain_relaxation import DomainRelaxation
from kubestow.solver.search.group_domains import GroupDomains
from kubestow.solver.search.incumbent import Incumbent
from kubestow.solver.search.relaxation_methods import ColumnGeneration
from kubestow.solver.search.state import SearchState
from kubestow.solver.search.tier_search import RoundSearch

NAMES = (("placed", "max"), ("evicted", "min"), ("used", "min"))
EMPTY = build_cluster(cluster())


def valuation(*values, within_limits=True):
    tiers = tuple(TierValue(name, sense, v) for (name, sense), v in zip(NAMES, values, strict=True))
    return ObjectiveVector(tiers, {}, within_limits)


def incumbent(*values):
    return Incumbent(EMPTY, Outcome(), valuation(*values))


class TestIncumbent:
    def test_the_better_plan_is_kept(self):
        best, better = incumbent(3, 1, 0), Outcome(placed={0: 0})
        best.offer(Outcome(), valuation(3, 2, 0))
        assert best.valuation == valuation(3, 1, 0)
        best.offer(better, valuation(4, 9, 9))
        assert (best.best, best.valuation) == (better, valuation(4, 9, 9))

    def test_plan_outside_limits_is_rejected(self):
        best = incumbent(3, 1, 0)
        best.add_bound(Bound("placed", 3, Source.CP_SAT))
        best.offer(Outcome(), valuation(4, 0, 0, within_limits=False))
        assert best.valuation == valuation(3, 1, 0)

    def test_the_tightest_bound_counts(self):
        best = incumbent(3, 1, 0)
        assert best.bounds() == {}
        for bound in (7, 5, 6):
            best.add_bound(Bound("placed", bound, Source.CP_SAT))
        for bound in (-2, 0, -1):
            best.add_bound(Bound("evicted", bound, Source.CP_SAT, given=(-3,)))
        assert {name: each.value for name, each in best.bounds().items()} == {"placed": 5, "evicted": 0}

    def test_conditional_bound_lapses_if_higher_tiers_change(self):
        best = incumbent(3, 1, 2)
        best.add_bound(Bound("used", 0, Source.CP_SAT))
        best.add_bound(Bound("used", 2, Source.CP_SAT, given=(-3, 1)))
        assert best.bound("used") == 2
        best.offer(Outcome(), valuation(4, 5, 1))
        assert best.bound("used") == 0

    @pytest.mark.parametrize(
        "name, bound, given",
        [
            pytest.param("placed", 2, (), id="fewer than the plan places"),
            pytest.param("evicted", 2, (), id="more than the plan evicts"),
            pytest.param("evicted", 2, (-3,), id="more than it evicts, given what it places"),
        ],
    )
    def test_bound_beaten_by_best_plan_raises(self, name, bound, given):
        best = incumbent(3, 1, 0)
        with pytest.raises(BoundContradiction, match=f"{name}: the plan attains .*, the bound is {bound}"):
            best.add_bound(Bound(name, bound, Source.CP_SAT, given))

    def test_unconditional_bound_beaten_by_worse_plan_raises(self):
        best = incumbent(3, 1, 5)
        best.offer(Outcome(), valuation(2, 0, 1))
        best.add_bound(Bound("used", 3, Source.CP_SAT, given=(-3, 1)))
        with pytest.raises(BoundContradiction, match="used: the plan attains 1, the bound is 2"):
            best.add_bound(Bound("used", 2, Source.CP_SAT))

    @pytest.mark.parametrize(
        "values",
        [
            pytest.param((5, 9, 9), id="a better plan"),
            pytest.param((3, 3, 1), id="a plan no better, as good in the tiers above"),
        ],
    )
    def test_plan_that_beats_bound_raises(self, values):
        best = incumbent(3, 3, 3)
        best.add_bound(Bound("placed", 4, Source.CP_SAT))
        best.add_bound(Bound("used", 2, Source.CP_SAT, given=(-3, 3)))
        with pytest.raises(BoundContradiction) as caught:
            best.offer(Outcome(), valuation(*values))
        assert caught.value.dump["tiers"] == {"placed": 3, "evicted": 3, "used": 3}
        assert caught.value.dump["bounds"] == {"placed": 4, "used": 2}

    def test_conditional_bound_ignores_plan_outside_its_condition(self):
        best = incumbent(3, 3, 3)
        best.add_bound(Bound("used", 2, Source.CP_SAT, given=(-3, 3)))
        best.offer(Outcome(), valuation(2, 0, 0))
        assert best.bound("used") == 2


CROWDED = cluster(
    [node(name, cpu="3") for name in "ab"],
    pod("large").req(cpu="2").created(9).times(2),
    pod("small").req(cpu="1").created(1).times(4),
)
"""Six pods are pending, queue order places four of them, and five is best."""

ROOMY = cluster([node(name) for name in "ab"], pod("p").req(cpu="1").times(3))
"""All pods are placed, and that is proven without a search."""

SCHEDULED = "scheduled[priority=0]"


def too_tight(bound):
    """Tighten a placement bound until the known plan beats it."""
    return None if bound is None else bound - 3


def wrong_trivial_bound(monkeypatch):
    original = SearchState.trivial_bound
    monkeypatch.setattr(
        SearchState,
        "trivial_bound",
        lambda self, name: original(self, name) - (3 if name == SCHEDULED else 0),
    )


def wrong_domains(monkeypatch):
    only_methods(monkeypatch, GroupDomains)
    monkeypatch.setattr(GroupDomains, "applies", lambda self, tier: True)
    monkeypatch.setattr(GroupDomains, "is_urgent", lambda self, tier: True)
    monkeypatch.setattr(DomainRelaxation, "plan", lambda self, deadline: None)
    monkeypatch.setattr(
        DomainRelaxation, "bounds", lambda self, values, *_: {SCHEDULED: values[SCHEDULED] - 1}
    )


def wrong_node_relaxation(monkeypatch):
    only_methods(monkeypatch, LocalSearchMethod, ColumnGeneration)
    original = NodeRelaxation.bound

    def bound(self, given):
        is_first_tier = not given
        return original(self, given) + (3 if is_first_tier else 0)  # it bounds a cost, so higher is tighter

    monkeypatch.setattr(NodeRelaxation, "bound", bound)


def wrong_relaxation(monkeypatch):
    only_methods(monkeypatch, exact.LinearRelaxation)
    original = exact.lp_bound
    # It bounds a cost, so higher is tighter.
    monkeypatch.setattr(exact, "lp_bound", lambda *arguments: original(*arguments) + 2)


def wrong_search(monkeypatch):
    original = RoundModel.search

    def search_(self, names, *arguments):
        result = original(self, names, *arguments)
        return result if names[0] != SCHEDULED else replace(result, bound=too_tight(result.bound))

    monkeypatch.setattr(RoundModel, "search", search_)


def wrong_optimum(monkeypatch):
    """Make CP-SAT report a suboptimal solution as optimal."""
    original = RoundModel.search

    def search_(self, names, *arguments):
        result = original(self, names, *arguments)
        if names[0] != SCHEDULED:
            return result
        goals = {**result.solution.goals, SCHEDULED: result.solution.goals[SCHEDULED] - 1}
        return replace(result, bound=None, solution=replace(result.solution, goals=goals))

    monkeypatch.setattr(RoundModel, "search", search_)


def wrong_goal(monkeypatch):
    original = RoundModel.__post_init__

    def post_init(self):
        original(self)
        self.goals["pack"] = replace(self.goals["pack"], low=5)

    monkeypatch.setattr(RoundModel, "__post_init__", post_init)


@pytest.mark.slow
@pytest.mark.parametrize(
    "snapshot, inject, prefer",
    [
        pytest.param(ROOMY, wrong_trivial_bound, "none", id="the trivial bound, before any search"),
        pytest.param(CROWDED, wrong_trivial_bound, "none", id="the trivial bound, beaten by a search"),
        pytest.param(CROWDED, wrong_domains, "none", id="the relaxation to domains"),
        pytest.param(CROWDED, wrong_node_relaxation, "none", id="the node relaxation"),
        pytest.param(CROWDED, wrong_relaxation, "none", id="the linear relaxation"),
        pytest.param(CROWDED, wrong_search, "none", id="CP-SAT's bound"),
        pytest.param(CROWDED, wrong_optimum, "none", id="CP-SAT's optimum"),
        pytest.param(ROOMY, wrong_goal, "pack", id="the trivial bound of a preference"),
    ],
)
def test_wrong_bound_from_any_method_is_fatal_in_tests_and_withdrawn_for_users(
    snapshot, inject, prefer, monkeypatch
):
    options = replace(OPTIONS, prefer=prefer, work_limit=20)
    plan = solve(snapshot, options)
    assert plan.status == "OPTIMAL"
    inject(monkeypatch)
    with pytest.raises(BoundContradiction, match="the plan attains") as caught:
        solve(snapshot, options)
    assert {"tiers", "bounds", "moves"} <= caught.value.dump.keys()

    monkeypatch.delenv("KUBESTOW_STRICT")
    lenient = solve(snapshot, options)
    assert any("were withdrawn" in note for note in lenient.notes)
    assert lenient.tiers[0].bound >= plan.tiers[0].value


TWO_COMPONENTS = side_by_side(CROWDED, ROOMY, name="beside")


@pytest.mark.parametrize(
    "conditional", [True, False], ids=["bound given the tiers above", "trivial bound of a tier"]
)
def test_wrong_component_bound_raises(conditional, monkeypatch):
    def wrong(*arguments):
        answer = search_part(*arguments)
        result, value = answer.result, answer.result.valuation.by_name()[SCHEDULED]
        bound = replace(result.bounds[SCHEDULED], value=value - 1 if conditional else value + 1)
        if not conditional:  # the first tier is open, so only trivial bounds of the second tier add up
            result = replace(result, trivial_bounds=dict.fromkeys(result.trivial_bounds, 1))
        return answer._replace(result=replace(result, bounds={**result.bounds, SCHEDULED: bound}))

    monkeypatch.setattr(decomposition, "search_part", wrong)
    with pytest.raises(BoundContradiction, match="the plan attains"):
        solve_in_components(TWO_COMPONENTS, ALWAYS_SPLIT)
    assert solve_in_components(TWO_COMPONENTS, NEVER_SPLIT).status == "OPTIMAL"


WITH_FALLBACK = cluster(
    [node(f"{zone}{k}", zone=zone, cpu="2") for zone in "ab" for k in (1, 2)],
    [pod(f"old{k}").on(f"b{k}").req(cpu="2").priority(50) for k in (1, 2)],
    pod("p")
    .label(app="p")
    .req(cpu="1")
    .spread("zone", fallback=["PreemptionFailed"])
    .unschedulable()
    .prefer_nodes(10, "hostname", "In", "a1")
    .times(4),
)
"""Pods that fit by breaking a constraint that fell back."""


class SkipsFirstTier(exact.WholeModel):
    """CP-SAT that works on the first tier only after it has worked on one below."""

    def applies(self, tier):
        return tier > 0 or bool(self.state.tally(self.name).turns)


class LowerTiersFirst(RoundSearch):
    """Has no plan to start from, and begins with the lower tiers."""

    def methods(self):
        return [SkipsFirstTier(self.state)]


def test_improving_higher_tier_reopens_lower_tiers():
    """A search of a lower tier may improve an open tier above and worsen those in between."""
    options = replace(OPTIONS, prefer="scores")
    best = {tier.name: tier.value for tier in solve(WITH_FALLBACK, options).tiers}
    assert best[SCHEDULED] == 4
    assert best["fallback"] > 0
    lower_first = LowerTiersFirst(build_problem(build_cluster(WITH_FALLBACK)), options)
    lower_first.run([])
    assert lower_first.bounds == lower_first.valuation.by_name() == best
