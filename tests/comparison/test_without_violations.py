"""The line of output that compares a plan with the best plan without PodDisruptionBudget violations."""

import pytest
from support.generators.devices import small_mixed
from support.generators.guards import tiny_guards
from support.generators.rounds import small
from support.generators.whole_groups import tiny_whole_trees, tiny_wholes
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.api.reporting import Report
from kubestow.comparison import without_violations
from kubestow.comparison.sparing import spare_violating_victims
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.replay import inadmissible, replay_moves
from kubestow.reports.html.reading import read_document
from kubestow.runtime.progress import ignore_progress
from kubestow.solver.api import solve_greedy_round

VIOLATING = "guard-at-the-value"
LINE = "the best plan places 0 pods in all, with 1 fewer of priority 1000."


def test_alternative_equals_a_solve_without_violations():
    other = ks.solve(VIOLATING, workers=1).plan.without_violations
    limited = ks.solve(VIOLATING, workers=1, limits=EvictionLimits(violations=0))
    assert (other.scheduled, other.evictions, other.proven) == (
        len(limited.placed),
        len(limited.evicted),
        True,
    )
    assert "withoutViolations" not in limited.to_dict()


def test_solve_compare_and_the_page_name_the_option():
    compared = ks.compare(VIOLATING, work_limit=5)
    assert LINE in " ".join(str(compared).split())
    assert LINE in str(compared.optimal).splitlines()[2]
    document = read_document("result", compared.to_dict())
    report = Report(document, snapshot=None, log=None, whys=(), watch=ignore_progress)
    assert LINE in report.page(topology_key=None)


def test_interrupted_second_search_keeps_the_plan(monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr(without_violations, "solve_round", interrupt)
    with pytest.raises(KeyboardInterrupt) as raised:
        ks.solve(VIOLATING, workers=1)
    plan = raised.value.result.plan
    assert (len(plan.placed()), plan.without_violations.proven, plan.stats.interrupted) == (1, False, True)


def test_after_timeout_line_is_estimated_without_second_search(monkeypatch):
    monkeypatch.delattr(without_violations, "solve_round")  # a second search would now raise NameError
    line = (
        "Without PDB violations (--max-violations 0), a plan places 0 pods in all, with 1 fewer of "
        "priority 1000; a search with that option may place more."
    )
    for command in (ks.solve, ks.compare):
        assert line in " ".join(str(command(VIOLATING, workers=1, time_limit=1e-6)).split())


def test_sparing_keeps_the_pods_that_need_no_violation():
    """*Sparing* undoes the evictions that violate a PDB, and drops the pods that needed them."""
    snapshot = ks.load("zone-spread-dead-end").snapshot
    solved = solve_greedy_round(snapshot)
    outcome, _ = spare_violating_victims(solved)
    placed = {solved.cluster.pods[i].key for i in outcome.placed}
    preemptors = {eviction.preemptor for eviction in solved.plan.evictions if eviction.violates}
    assert preemptors
    assert placed == solved.plan.placed().keys() - preemptors


@pytest.mark.slow
@pytest.mark.parametrize("generate", [tiny_guards, tiny_wholes, tiny_whole_trees, small, small_mixed])
def test_plan_with_spared_victims_replays_without_violations(generate):
    violating = 0
    for seed in range(few_or_all(40, 400)):
        solved = solve_greedy_round(generate(seed))
        if not any(eviction.violates for eviction in solved.plan.evictions):
            continue
        violating += 1
        outcome, value = spare_violating_victims(solved)
        assert replay_moves(solved.cluster, outcome.moves, outcome.allocations).error == "", seed
        assert list(inadmissible(solved.cluster, outcome.moves)) == [], seed
        assert value == evaluate_outcome(solved.cluster, outcome), seed
        assert (value.violates, value.within_limits) == ({}, True), seed
    assert violating
