"""Plans and bounds of large rounds before a model is built."""

import pytest
from support.builders import budget, cluster, node
from support.proof import OPTIONS
from support.rows import high, low

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models import tiers
from kubestow.solver.plans.greedy_baseline import greedy_outcome
from kubestow.solver.search import phases, tier_search
from kubestow.solver.search.params import SearchParams
from kubestow.solver.search.tier_run import TierRun
from kubestow.solver.search.tier_search import Search

VIOLATIONS, LEAVING = tiers.violations(100), tiers.evicted(100, 0)


OBJECTS = (
    *(node(name, cpu="4") for name in "abcd"),
    *(low.named(f"{name}1").label(app="web").req(cpu="3").on(name) for name in "abcd"),
    *(low.named(f"{name}2").label(app="db").req(cpu="1").on(name) for name in "abcd"),
    high.named("large").req(cpu="3").times(2),
    high.named("small").req(cpu="1").times(2),
    budget("web", app="web", allowed=1),
    budget("db", app="db", allowed=2),
)
WASTEFUL = cluster(*OBJECTS)
"""Eight cores are wanted: two of the large victims must leave, and one disruption of them is allowed."""


def search_of(of=WASTEFUL, **changes):
    """A search of the round with greedy's plan: it evicts more than it must."""
    problem = build_problem(build_cluster(of))
    params = SearchParams(**{"small_model": 0, "local_share": 0} | changes)
    search = Search(problem, OPTIONS, params=params)
    greedy, _ = greedy_outcome(problem.cluster, "none")
    search.state.offer(greedy)
    return search


def run_of(search):
    state = search.state
    names = [tier.name for tier in state.incumbent.valuation.tiers]
    first = names.index(VIOLATIONS)
    for name in names[:first]:
        state.settle(name)
    return TierRun.of(state, names, first)


def test_the_phase_finds_the_plan_at_the_bound():
    run = run_of(search_of(local_share=0.5))
    phases.add_up(run)
    before = run.state.value(VIOLATIONS)
    phases.search_locally(run)
    assert run.state.value(VIOLATIONS) == run.state.bound(VIOLATIONS) == 1
    assert before > 1


def test_no_model_is_built_where_local_search_attains_every_bound():
    search = search_of(local_share=0.5)
    search.run([])
    assert all(proven for _, proven in search.proven().values())
    assert search.size == (0, 0)


def test_a_tier_that_no_phase_had_time_for_is_bounded_by_sums(monkeypatch):
    for phases_of in ("BEFORE_LARGE", "LARGE_MODEL"):
        monkeypatch.setattr(tier_search, phases_of, ())
    search = search_of()
    search.run([])
    assert search.state.value(VIOLATIONS) > search.bounds[VIOLATIONS] == 1


@pytest.mark.parametrize(
    "by, known, bound, leaving",
    [
        pytest.param("the clock", True, 1, 3, id="the clock, rows are there"),
        pytest.param("the clock", False, 1, 3, id="the clock, no rows yet"),
        pytest.param("Ctrl-C", True, 1, 3, id="Ctrl-C, rows are there"),
        pytest.param("Ctrl-C", False, 0, 0, id="Ctrl-C, no rows yet"),
    ],
)
def test_where_a_search_ends_early_open_tiers_get_the_bounds_that_cost_a_moment(by, known, bound, leaving):
    search = search_of(last_sums_limit=10.0, last_sums_share=1.0)
    state = search.state
    if known:
        state.sum_bounds.of(VIOLATIONS, (), 10.0)
    if by == "the clock":
        state.end()
    state.interrupted = by == "Ctrl-C"
    search.run([])
    assert state.value(VIOLATIONS) > 1
    assert state.bound(VIOLATIONS) == bound
    assert state.bound(LEAVING) == leaving
