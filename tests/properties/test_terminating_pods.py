"""A preemptor may wait for a terminating pod of any priority, unless that pod is stuck."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import budget, cluster, node, pod
from support.generators.why import OPTIONS

import kubestow as ks
from kubestow.certificates.pools.verifier import certifiable
from kubestow.diagnosis.why.question import why
from kubestow.framework.state.moves import Bind, Leave
from kubestow.framework.state.state import State
from kubestow.instances.parsing.timestamps import NewestTimestamp
from kubestow.models.kubernetes.meta import Condition
from kubestow.outcomes.nominations import derive_nominations
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.planners.check.documents import check_document
from kubestow.planners.check.plans import check_plan
from kubestow.reports.diagnosis.why import why_report
from kubestow.runtime.deadline import Deadline
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions
from kubestow.solver.polish.candidate import EditablePlan
from kubestow.solver.polish.reprieve import drop_needless_waits
from kubestow.solver.proofs.pool_search import certificates_of

NODE = node("a", cpu="4")
NEW = pod("new").req(cpu="1").priority(900).tolerate("")
OLD = pod("old").req(cpu="1").priority(900).on("a")
DATABASE = [pod("db").label(app="db").req(cpu="3").on("a"), budget("db", app="db", allowed=0)]
ROLLOUT = cluster(NODE, OLD.terminating(), NEW, DATABASE)
FULL_NODE = [node("a", cpu="1"), NEW]


def with_ready_condition(snapshot, status):
    [only] = snapshot.nodes
    conditions = (Condition(type="Ready", status=status),)
    changed = only.model_copy(update={"status": only.status.model_copy(update={"conditions": conditions})})
    return replace(snapshot, nodes=(changed,))


STUCK = {
    "overdue": cluster(NODE, OLD.terminating(minutes_ago=6), NEW, DATABASE),
    "unreachable": cluster(NODE.taint("node.kubernetes.io/unreachable"), OLD.terminating(), NEW, DATABASE),
    "not-ready": cluster(NODE.taint("node.kubernetes.io/not-ready"), OLD.terminating(), NEW, DATABASE),
    "Ready=Unknown": with_ready_condition(ROLLOUT, "Unknown"),
    "Ready=False": with_ready_condition(ROLLOUT, "False"),
}


@pytest.mark.parametrize("priority, minutes_ago", [(900, 0), (2000, 0), (900, 5)])
def test_preemptor_waits_for_terminating_pod_instead_of_evicting(priority, minutes_ago):
    old = OLD.priority(priority).terminating(minutes_ago=minutes_ago)
    optimal, greedy = check_optimal(with_ready_condition(cluster(NODE, old, NEW, DATABASE), "True"))
    assert [(item.pod, item.victims) for item in optimal.nominations] == [("default/new", ("default/old",))]
    assert optimal.evictions == ()
    assert [item.pod for item in greedy.evictions] == ["default/db"]


@pytest.mark.parametrize("snapshot", STUCK.values(), ids=STUCK)
def test_stuck_pod_of_equal_priority_is_not_awaited(snapshot):
    optimal, _ = check_optimal(snapshot)
    assert [item.pod for item in optimal.evictions] == ["default/db"]


def test_stuck_pod_of_lower_priority_is_awaited_as_by_greedy():
    optimal, greedy = check_optimal(cluster(FULL_NODE, OLD.priority(0).terminating(minutes_ago=60)))
    assert optimal.placed() == greedy.placed() == {"default/new": "a"}


def test_pod_that_never_preempts_does_not_wait():
    optimal, _ = check_optimal(cluster(node("a", cpu="1"), OLD.terminating(), NEW.never()))
    assert optimal.placed() == {}


def test_replay_rejects_waiting_for_stuck_pod():
    optimal, _ = check_optimal(ROLLOUT)
    [refuted] = (finding for finding in check_plan(STUCK["overdue"], optimal) if finding.holds is False)
    assert "no preemptor" in refuted.explanation


def test_grace_period_does_not_advance_the_time_of_the_round():
    clock = NewestTimestamp()
    clock.scan({"deletionTimestamp": "2026-03-01T09:00:00Z", "deletionGracePeriodSeconds": 3600})
    assert clock.newest == datetime(2026, 3, 1, 8, tzinfo=UTC)


def verified_answer(snapshot):
    answer = json.loads(json.dumps(why(snapshot, "default/new", OPTIONS)))
    assert all(finding.holds is not False for finding in check_document(snapshot, answer))
    return answer


def test_why_reports_awaited_pod_as_terminating():
    answer = verified_answer(ROLLOUT)
    assert answer["terminating"] == ["default/old"]
    lines = [str(line) for line in why_report(answer).renderables]
    assert lines[1:] == ["It waits for default/old to finish terminating.", "kube-scheduler also places it."]


def test_why_names_stuck_pod_and_its_proof_fails_for_leaving_pod():
    answer = verified_answer(cluster(FULL_NODE, OLD.terminating(minutes_ago=60)))
    assert "terminating" in {reason["kind"] for reason in answer["core"]}
    findings = check_document(cluster(FULL_NODE, OLD.terminating()), answer)
    assert any(finding.holds is False for finding in findings)


def test_why_names_preemption_policy_that_prevents_waiting():
    answer = verified_answer(cluster(node("a", cpu="1"), OLD.terminating(), NEW.never()))
    assert "preemptionPolicy" in {reason["kind"] for reason in answer["core"]}


@pytest.mark.parametrize("minutes_ago, conditional", [(60, False), (0, True)])
def test_version_1_certificate_is_conditional_if_a_pod_may_be_awaited(minutes_ago, conditional):
    """Certificates of version 1 assume that no pod waits for a terminating pod of equal or higher priority.

    If the round has a pod to wait for, `check` adds that condition to the bound. A pod that has been
    terminating for an hour is stuck, so nothing waits for it.
    """
    # With a stuck pod both versions have the same rows, so these are the multipliers of version 1.
    solved = solve_round(STUCK["overdue"], SolveOptions(workers=1, work_limit=60))
    plan = solved.plan
    certifiable_tiers = [tier for tier in plan.tiers if certifiable(solved.cluster, tier)]
    current_certificates = certificates_of(solved.cluster, plan, certifiable_tiers, Deadline.after(600))
    as_version_1 = {"relaxation": 1}
    certificates = tuple(item.model_copy(update=as_version_1) for item in current_certificates)
    snapshot = cluster(NODE, OLD.terminating(minutes_ago=minutes_ago), NEW, DATABASE)
    findings = check_plan(snapshot, plan.model_copy(update={"certificates": certificates}))
    verified = [
        finding for finding in findings if finding.explanation.startswith("verified by its certificate")
    ]
    assert len(verified) == len(certificates) > 0
    assert all(("if no pod waits" in finding.claim) == conditional for finding in verified)


@pytest.mark.slow
def test_current_certificate_fails_if_a_pod_may_be_awaited():
    plan = ks.solve(STUCK["overdue"], workers=1, work_limit=60).plan
    assert any(finding.holds is False for finding in check_plan(ROLLOUT, plan))


def test_plan_waits_only_for_terminating_pods_that_are_in_the_way():
    unrelated = pod("unrelated").req(cpu="100m").priority(900).on("a").terminating()
    solved = solve_round(cluster(node("a", cpu="1100m"), unrelated, OLD.terminating(), NEW), OPTIONS)
    index, state = solved.cluster.pod_index, State.initial(solved.cluster)
    needed = [Leave(index["default/old"]), Bind(index["default/new"], 0)]
    outcome = derive_nominations(solved.cluster, state, [Leave(index["default/unrelated"]), *needed], {})
    plan = EditablePlan(solved.cluster, outcome, evaluate_outcome(solved.cluster, outcome), "none")
    drop_needless_waits(plan)
    assert list(plan.outcome.moves) == list(solved.outcome.moves) == needed
