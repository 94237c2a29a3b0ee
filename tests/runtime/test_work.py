"""With a work limit, the plan does not depend on time."""

from itertools import count

import pytest
from support.runners.search_params import set_search_parameters

import kubestow as ks
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.runtime.deadline import use_clock
from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions


@pytest.mark.slow
def test_an_unfinished_search_gives_the_same_plan_at_any_speed():
    snapshot = snapshot_of(deployments(40, 1, demand=1.2))
    first = solve(snapshot, SolveOptions(work_limit=1))
    hours = count(step=3600)
    with use_clock(lambda: next(hours)):
        second = solve(
            snapshot, SolveOptions(work_limit=1, time_limit=0.001, workers=7), lambda progress: None
        )
    assert first.status == "FEASIBLE"
    assert first.vector() < ks.greedy(snapshot).plan.vector()
    assert (first.steps, first.tiers) == (second.steps, second.tiers)


def test_a_planner_refuses_a_work_limit():
    with pytest.raises(ks.KubestowError, match="work_limit: only solve"):
        ks.fit("zone-spread-dead-end", "shop/gateway", work_limit=1)


@pytest.mark.slow
def test_work_limit_and_seed_make_array_search_reproducible(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0, huge_model=0)
    snapshot = snapshot_of(deployments(20, 2, demand=1.2))
    first, second = (solve(snapshot, SolveOptions(work_limit=0.8, seed=5, workers=n)) for n in (1, 4))
    assert {"local search", "node relaxation"} <= {method.name for method in first.stats.methods}
    assert (first.steps, first.tiers, first.stats.methods) == (
        second.steps,
        second.tiers,
        second.stats.methods,
    )
