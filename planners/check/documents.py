"""Select the check for a document written by an earlier command.

Each kind of document is recognised by its fields. The second half of the module checks the output of
`compare`, which holds the solver's plan (`optimal`) and kube-scheduler's (`greedy`).
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from pydantic import ValidationError

from ...certificates.node_choice.round import with_new_nodes
from ...framework.build import build_cluster
from ...models.errors import KubestowError
from ...models.eviction_limits import EvictionLimits
from ...models.lifecycle.pod_removal import without_pods
from ...models.plan import Comparison, Limits, Plan
from ...models.plan_model import FormerRule
from ...models.results.provision import Provision
from ...outcomes.measures.running_pods import running_pods
from ..moves.move_answers import move_answer
from .answers import Finding, check_answer
from .moves import check_moves
from .planner_bounds import PlannerBounds
from .plans import check_plan
from .purchases import check_provision_totals, pending_pods
from .recounted import other_fields

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...models.plan import WithoutEvictions
    from ...models.snapshot import Snapshot


_SUPPORTED: Final = "`kubestow solve`, `compare`, `explain --why`, `drain`, `rebalance` or `provision`"

_UNSUPPORTED: Final = {
    "suggest": {"answers", "othersMayWait"},
    "fit": {"podsPerCopy", "tried"},
    "what-if": {"before", "scenarios"},
    "explain": {"causes", "message", "queue"},
}
"""The commands whose output cannot be checked, with the fields that identify it."""


def instance_of(document: Mapping[str, Any]) -> str | None:
    """Return the name of the input that a document or its optimal plan refers to, or None."""
    plan = document.get("optimal")
    inside = plan.get("instance") if isinstance(plan, dict) else None
    name = document.get("instance") or inside
    return name if isinstance(name, str) else None


def check_document(snapshot: Snapshot, document: Mapping[str, Any]) -> list[Finding]:
    """Check the claims in the output of a supported command (`_SUPPORTED`).

    Raises
    ------
    KubestowError
        If the document is of another command, or invalid.
    """
    if "answer" in document:
        return check_answer(_with_answer_limits(snapshot, document), document)
    for command, fields in _UNSUPPORTED.items():
        if fields <= document.keys():
            raise KubestowError(
                f"output of `kubestow {command}` cannot be checked; `kubestow check` supports {_SUPPORTED}"
            )
    try:
        if answer := move_answer(document):
            return check_moves(snapshot, answer)
        if {"purchase", "heuristics"} <= document.keys():
            return _check_provision(snapshot, Provision.model_validate(document))
        if "optimal" in document:
            comparison = Comparison.model_validate(document)
            return check_comparison(_with_plan_settings(snapshot, comparison.optimal), comparison)
        plan = Plan.model_validate(document)
        return check_plan(_with_plan_settings(snapshot, plan), plan)
    except ValidationError as error:
        first_error = error.errors()[0]
        field = ".".join(map(str, first_error["loc"]))
        raise KubestowError(f"not valid output of {_SUPPORTED}: {field}: {first_error['msg']}") from None


def _check_provision(snapshot: Snapshot, answer: Provision) -> list[Finding]:
    """Check the round after a purchase, adding its nodes unless they exist, and the purchase's bounds."""
    bought = {name for group in answer.purchase.bought for name in group.nodes}
    is_bought = bought <= {node.name for node in snapshot.nodes}
    expanded = snapshot if is_bought else with_new_nodes(snapshot, answer.changes)
    of_round = check_plan(_with_plan_settings(expanded, answer.plan), answer.plan)
    cluster, bounds = build_cluster(expanded), PlannerBounds(snapshot, answer)
    pending = pending_pods(snapshot, cluster, daemons=True)
    checked = (
        "instance",
        "status",
        "purchase",
        "tiers",
        "saved",
        "waiting",
        "changes",
        "plan",
        "certificates",
        "premises",
    )
    return [
        *(each._replace(claim=f"after the purchase: {each.claim}") for each in of_round),
        *check_provision_totals(snapshot, answer, cluster, input_changed=bounds.input_changed),
        *bounds.check(pending),
        other_fields(
            answer,
            (*checked, "max_price") if answer.premises else checked,
            "group names",
            "the round's limits, soft constraints and kinds of proof",
        ),
    ]


def _with_answer_limits(snapshot: Snapshot, document: Mapping[str, Any]) -> Snapshot:
    """Return the snapshot with the eviction limits that an answer of `explain --why` records."""
    try:
        limits = Limits.model_validate(document.get("limits", {}))
        return replace(snapshot, limits=EvictionLimits.from_document(limits))
    except ValueError as error:
        raise KubestowError(
            f"not valid output of `kubestow explain --why -o json`: limits: {error}"
        ) from None


def _with_plan_settings(snapshot: Snapshot, plan: Plan) -> Snapshot:
    """Return the snapshot with the eviction limits and the weights that a plan records."""
    return replace(snapshot, limits=EvictionLimits.of(plan), weight_by=plan.weight_by)


# -- comparisons --


def check_comparison(snapshot: Snapshot, comparison: Comparison) -> list[Finding]:
    """Check a document of `compare`: its plans, its tables of tiers and pods, and its first difference."""
    if comparison.hindsight is not None:  # `compare --reschedule` made these running pods pending
        snapshot = without_pods(snapshot, (), frozenset(comparison.hindsight.rescheduled))
    findings = [
        *check_plan(snapshot, comparison.optimal),
        *check_plan(snapshot, comparison.greedy),
        *_check_tables(comparison),
    ]
    if comparison.running:
        inputs = build_cluster(snapshot), comparison.optimal, comparison.greedy, comparison.equal_rights
        running = running_pods(*inputs)
        if running != comparison.running and FormerRule.RUNNING_BY_POD_PRIORITY in comparison.former_rules:
            running = running_pods(*inputs, by_job=False)
        findings.append(
            _check_equal("the counts of running pods match the plans", comparison.running, running)
        )
    if comparison.without_evictions is not None:
        findings += _check_plan_without_evictions(snapshot, comparison, comparison.without_evictions)
    if comparison.equal_rights is not None and comparison.equal_rights.steps != comparison.greedy.steps:
        held = replace(snapshot, limits=replace(snapshot.limits, rights="kube-scheduler"))
        findings += check_plan(held, comparison.equal_rights)
    elif comparison.equal_rights is not None:
        findings += check_plan(snapshot, comparison.equal_rights)
    if comparison.given is not None:
        findings += check_plan(snapshot, comparison.given)
    if comparison.greedy_variants is not None:
        findings.append(Finding("the values of greedy's other runs", None, "not examined"))
    if comparison.hindsight is not None:
        findings.append(Finding("hindsight: its lists of pods and counts of nodes", None, "not examined"))
    return findings


def _check_tables(comparison: Comparison) -> Iterator[Finding]:
    """Check that a comparison's tables of tiers and pods match its two plans."""
    schedulers = (comparison.optimal.scheduler, comparison.greedy.scheduler)
    yield _check_equal("the plans are from optimal and greedy", schedulers, ("optimal", "greedy"))
    greedy = {tier.name: tier.value for tier in comparison.greedy.tiers}
    tiers = [
        (t.name, t.sense, t.value, t.bound, t.proven, greedy.get(t.name)) for t in comparison.optimal.tiers
    ]
    stated = [(t.name, t.sense, t.optimal, t.bound, t.proven, t.greedy) for t in comparison.tiers]
    yield _check_equal("the tier table matches the plans", stated, tiers)
    first = next((t.name for t in comparison.optimal.tiers if t.value != greedy.get(t.name)), None)
    yield _check_equal(
        "firstDifference is the first tier in which the plans differ", comparison.first_difference, first
    )
    in_optimal, in_greedy = comparison.optimal.placed(), comparison.greedy.placed()
    pods = [
        (pod, in_greedy.get(pod), in_optimal.get(pod))
        for pod in sorted(in_optimal.keys() | in_greedy.keys())
        if in_greedy.get(pod) != in_optimal.get(pod)
    ]
    listed = sorted((item.pod, item.greedy, item.optimal) for item in comparison.pods)
    yield _check_equal("the pod table lists the pods that the plans place differently", listed, pods)


def _check_equal(claim: str, stated: object, actual: object) -> Finding:
    return Finding(claim, stated == actual, "compared with the plans")


def _check_plan_without_evictions(
    snapshot: Snapshot, comparison: Comparison, without: WithoutEvictions
) -> Iterator[Finding]:
    """Check the plan that a comparison gives for evicting no pod, and its table of the preemptors."""
    if comparison.optimal.evictions:
        snapshot = replace(snapshot, limits=replace(snapshot.limits, evictions=0))
    yield from check_plan(snapshot, without.plan)
    yield Finding("the plan without evictions evicts no pod", not without.plan.evictions, "its evictions")
    placed = without.plan.placed()
    preemptors = [(item.pod, item.node, placed.get(item.pod)) for item in comparison.optimal.nominations]
    stated = [(item.pod, item.optimal, item.without_evictions) for item in without.pods]
    yield _check_equal("the pods that rely on evictions match the plans", stated, preemptors)
