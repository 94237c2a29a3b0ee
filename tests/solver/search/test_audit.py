"""A wrong bound costs a proof: the verifier or a second opinion withdraws it, and the search goes on."""

import pytest
from support.runners.rendering import rendered
from support.runners.search_params import add_first_method, only_methods, set_search_parameters

import kubestow as ks
from kubestow.certificates.knapsacks import verifier
from kubestow.framework.build import build_cluster
from kubestow.models.errors import BoundContradiction
from kubestow.outcomes.bound import Source
from kubestow.reports.terminal.view import View
from kubestow.runtime.deadline import Deadline, OutOfTime
from kubestow.solver import api
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation import relaxation
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.options import SolveOptions
from kubestow.solver.proofs import prover
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.audit import Audit
from kubestow.solver.search.exact import WholeModel
from kubestow.solver.search.relaxation_methods import ColumnGeneration

# Greedy places 4 pods. The optimum of 5 fills both nodes exactly.
CROWDED = ks.cluster(
    [ks.node(name, cpu="3") for name in "ab"],
    ks.pod("large").req(cpu="2").created(9).times(2),
    ks.pod("small").req(cpu="1").created(1).times(4),
)


def first_tier(plan):
    return plan.tiers[0].value, plan.tiers[0].bound


@pytest.fixture
def wrong_capacity(monkeypatch):
    """Make the relaxation close the first tier at greedy's 4 pods, before any method finds 5."""

    def build(model):
        program = build_program(model)
        program.capacity[:] -= 1
        return program

    monkeypatch.setattr(relaxation, "build_program", build)
    for method in ("construct", "improve", "load"):
        monkeypatch.setattr(LocalSearch, method, lambda *_, **__: False)
    set_search_parameters(monkeypatch, small_model=0)
    only_methods(monkeypatch, LocalSearchMethod, ColumnGeneration, WholeModel)


def test_rejection_is_fatal_in_tests(wrong_capacity):
    with pytest.raises(BoundContradiction, match="the verifier rejects the bound 4"):
        ks.solve(CROWDED, work_limit=5)


def test_rejected_bound_is_withdrawn_and_the_search_continues(wrong_capacity, monkeypatch):
    monkeypatch.delenv("KUBESTOW_STRICT")
    plan = ks.solve(CROWDED, work_limit=5).plan
    assert first_tier(plan) == (5, 5)
    assert "the verifier rejects the bound 4" in plan.notes[0]


def test_undecided_bound_gets_a_second_opinion(wrong_capacity, monkeypatch):
    monkeypatch.delenv("KUBESTOW_STRICT")
    monkeypatch.setattr(prover, "uses_unknown_rule", lambda *_: True)
    plan = ks.solve(CROWDED, work_limit=5).plan
    assert first_tier(plan) == (5, 5)
    assert "the plan attains 5, the bound is 4" in plan.notes[0]


def test_second_opinion_leaves_a_valid_plan_unproven_if_no_other_bound_exists(monkeypatch):
    def close_tier(state):
        state.add_bound("scheduled[priority=0]", 4, (), Source.GROUP_DOMAINS)

    monkeypatch.delenv("KUBESTOW_STRICT")
    add_first_method(monkeypatch, close_tier, is_alone=True)
    result = ks.solve(CROWDED, work_limit=5)
    assert first_tier(result.plan) == (5, 6)
    assert ks.check(result).holds


def test_late_search_leaves_a_long_verification_to_the_final_bounds(monkeypatch):
    check, judge, allowances = Audit.check_closed_tiers, prover.Prover.judge, []

    def check_late(self, state, **options):
        with monkeypatch.context() as patch:
            patch.setattr(state, "deadline", Deadline.after(0))
            check(self, state, **options)

    def judge_slowly(self, tier, above, relaxation, deadline):
        allowances.append(deadline.remaining)
        if deadline.remaining < 1:
            raise OutOfTime
        return judge(self, tier, above, relaxation, deadline)

    monkeypatch.setattr(Audit, "check_closed_tiers", check_late)
    monkeypatch.setattr(prover.Prover, "judge", judge_slowly)
    set_search_parameters(monkeypatch, small_model=0)
    only_methods(monkeypatch, LocalSearchMethod, ColumnGeneration)
    plan = ks.solve(CROWDED, time_limit=100, workers=1).plan
    assert allowances[0] < 1
    assert plan.tiers[0].proof == "certified"


def test_each_kind_of_proof_is_shown():
    result = ks.solve(CROWDED, prefer="pack", work_limit=5)
    proofs = {tier["name"]: tier["proof"] for tier in result.to_dict()["tiers"]}
    assert [proofs[name] for name in ("scheduled[priority=0]", "fallback", "pack")] == [
        "certified",
        "counted",
        "solver only",
    ]
    text = rendered(result.report(View(show_all=True)))
    assert "proven (certified)" in text
    assert "proven (solver only)" in text


def test_a_stopped_verification_resumes_without_rebuilding_its_knapsacks(monkeypatch):
    plan, checker = (
        ks.solve(CROWDED, work_limit=5).plan,
        verifier.NodeVerifier(build_cluster(CROWDED.snapshot)),
    )
    [certificate], tier, work = plan.certificates, plan.tiers[0], []
    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):  # noqa: PT012
        patch.setattr(verifier, "_excess_profit", lambda *_: 1 / 0)
        checker.verify(tier, certificate, [])
    with pytest.raises(verifier.InvalidCertificate):
        checker.verify(tier.model_copy(update={"bound": 4}), certificate, [])
    checker.verify(tier, certificate, [], work.append)
    assert work == []


def test_verifier_does_not_start_on_more_knapsack_items_than_it_has_time_for(monkeypatch):
    assert ks.solve(CROWDED, work_limit=5).plan.certificates
    monkeypatch.setattr(prover, "_SECONDS_PER_ITEM", 100)
    monkeypatch.setattr(prover, "PriceTranslator", None)  # it would be the first step
    plan = ks.solve(CROWDED, work_limit=5).plan
    assert first_tier(plan) == (5, 5)
    assert not plan.notes


def test_proof_is_unchecked_if_the_verifier_is_skipped_for_lack_of_time(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0, huge_model=0)  # too large for a second opinion
    monkeypatch.setattr(prover, "_SECONDS_PER_ITEM", 100)
    tier = api.solve(CROWDED.snapshot, SolveOptions(work_limit=5)).tiers[0]
    assert (tier.proven, tier.proof, tier.checked) == (True, "solver only", False)


@pytest.mark.parametrize("has_time", [True, False])
def test_proof_without_a_certificate_is_unchecked_until_the_limits_are_tested(has_time, monkeypatch):
    def refuted_limit(*_):
        if not has_time:
            raise OutOfTime

    monkeypatch.setattr(prover.Prover, "judge", lambda *_: prover.UNDECIDED)
    monkeypatch.setattr(prover.Prover, "refuted_limit", refuted_limit)
    tier = api.solve(CROWDED.snapshot, SolveOptions(work_limit=5, certifier=lambda *_: ())).tiers[0]
    assert (tier.proven, tier.proof, tier.checked) == (True, "solver only", None if has_time else False)


def test_verifier_is_not_built_if_its_table_of_classes_and_nodes_takes_too_long():
    nodes = [ks.node(f"n{k}") for k in range(1000)]
    equal_pods = ks.pod("p").req(cpu="1").times(1000)
    distinct_pods = [ks.pod(f"p{k}").req(cpu=f"{k + 1}m") for k in range(1000)]
    audits = (
        Audit(build_cluster(ks.cluster(nodes, pods).snapshot), SolveOptions(time_limit=0.25))
        for pods in (equal_pods, distinct_pods)
    )
    assert [audit.has_time for audit in audits] == [True, False]
