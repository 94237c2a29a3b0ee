"""Checks of a document of `compare`: its plans, and the tables that compare them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.lifecycle.pod_removal import without_pods
from .answers import Finding
from .plans import check_plan

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.plan import Comparison, WithoutEvictions
    from ...models.snapshot import Snapshot


def check_comparison(snapshot: Snapshot, comparison: Comparison) -> list[Finding]:
    """Check both plans, the table of tiers, the first difference and the table of pods."""
    if comparison.hindsight is not None:
        snapshot = without_pods(snapshot, (), frozenset(comparison.hindsight.rescheduled))
    findings = [
        *check_plan(snapshot, comparison.optimal),
        *check_plan(snapshot, comparison.greedy),
        *_tables(comparison),
    ]
    if comparison.without_evictions is not None:
        findings += _without_evictions(snapshot, comparison, comparison.without_evictions)
    if comparison.given is not None:
        findings += check_plan(snapshot, comparison.given)
    if comparison.hindsight is not None:
        findings.append(Finding("hindsight: its lists of pods and counts of nodes", None, "not examined"))
    return findings


def _tables(comparison: Comparison) -> Iterator[Finding]:
    schedulers = (comparison.optimal.scheduler, comparison.greedy.scheduler)
    yield _same("the plans are from optimal and greedy", schedulers, ("optimal", "greedy"))
    greedy = {tier.name: tier.value for tier in comparison.greedy.tiers}
    tiers = [
        (t.name, t.sense, t.value, t.bound, t.proven, greedy.get(t.name)) for t in comparison.optimal.tiers
    ]
    stated = [(t.name, t.sense, t.optimal, t.bound, t.proven, t.greedy) for t in comparison.tiers]
    yield _same("the tier table matches the plans", stated, tiers)
    first = next((name for name, _, in_optimal, _, _, in_greedy in tiers if in_optimal != in_greedy), None)
    yield _same(
        "firstDifference is the first tier in which the plans differ", comparison.first_difference, first
    )
    in_optimal, in_greedy = comparison.optimal.placed(), comparison.greedy.placed()
    differing = {
        (pod, in_greedy.get(pod), in_optimal.get(pod)) for pod in in_optimal.keys() | in_greedy.keys()
    }
    pods = sorted(
        (pod, greedy_node, optimal_node)
        for pod, greedy_node, optimal_node in differing
        if optimal_node != greedy_node
    )
    listed = sorted((item.pod, item.greedy, item.optimal) for item in comparison.pods)
    yield _same("the pod table lists the pods that the plans place differently", listed, pods)


def _same(claim: str, stated: object, actual: object) -> Finding:
    return Finding(claim, stated == actual, "compared with the plans")


def _without_evictions(
    snapshot: Snapshot, comparison: Comparison, without: WithoutEvictions
) -> Iterator[Finding]:
    if comparison.optimal.evictions:
        snapshot = replace(snapshot, limits=replace(snapshot.limits, evictions=0))
    yield from check_plan(snapshot, without.plan)
    yield Finding("the plan without evictions evicts no pod", not without.plan.evictions, "its evictions")
    placed = without.plan.placed()
    reliant = [(item.pod, item.node, placed.get(item.pod)) for item in comparison.optimal.nominations]
    stated = [(item.pod, item.optimal, item.without_evictions) for item in without.pods]
    yield _same("the pods that rely on evictions match the plans", stated, reliant)
