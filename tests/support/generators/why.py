"""Tiny rounds for checking the infeasibility cores of `why` by exhaustive search."""

import random
from dataclasses import replace

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.groups import groups
from kubestow.planners.diagnosis.why.core import find_core
from kubestow.planners.diagnosis.why.counting import core_by_counting, counting_proof
from kubestow.planners.diagnosis.why.domains import counting_proof_of_group, domain_counts
from kubestow.planners.diagnosis.why.placeable import Verdict, placeable
from kubestow.planners.diagnosis.why.reasons import lifted, reasons_of
from kubestow.planners.diagnosis.why.subjects import find_subject
from kubestow.solver.options import SolveOptions
from support.generators.devices import tiny_mixed
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes
from support.oracle.placing import places_any

FAMILIES = (tiny, tiny_guards, tiny_groups, tiny_mixed, tiny_volumes)
OPTIONS = SolveOptions(workers=1, time_limit=600)


def round_with_queried_pod(seed):
    """Return a tiny round in which one pending pod is queried, or None if no pod is pending."""
    rng = random.Random(seed)
    snapshot = FAMILIES[seed % len(FAMILIES)](seed)
    cluster = build_cluster(snapshot)
    pending = (*cluster.pending, *cluster.gated)
    if not pending:
        return None
    key = cluster.pods[rng.choice(pending)].key
    return replace(snapshot, asked=(key,))


def round_with_queried_group(seed):
    """Return a tiny round and the name of a queried group with pending members, or None."""
    snapshot = (tiny_groups, tiny_mixed, tiny_trees)[seed % 3](seed)
    cluster = build_cluster(snapshot)
    pending = [group for group in groups(cluster) if group.pending or group.gated]
    if not pending:
        return None
    name = random.Random(seed).choice(pending).key
    keys = tuple(sorted(find_subject(cluster, name).keys))
    return replace(snapshot, asked=keys), name


def answer_errors(snapshot, name=None):
    """Return the errors that an exhaustive search finds in the answer, and the answer's kind.

    The subject is the group `name`, or by default the first queried pod.
    """
    answer = placeable(snapshot, OPTIONS).verdict
    is_placeable = places_any(build_cluster(snapshot))
    errors = []
    if (answer is Verdict.YES) != is_placeable:
        errors.append(f"placeable is {answer.value}, some plan: {is_placeable}")
    cluster = build_cluster(snapshot)
    subject = find_subject(cluster, name or snapshot.asked[0])
    reasons = reasons_of(subject)
    counting_core = core_by_counting(subject, reasons)
    if counting_core is not None and is_placeable:
        errors.append(f"counting excludes an existing plan: {[reason.text for reason in counting_core]}")
    rows = domain_counts(subject, reasons)
    for key in {row["key"] for row in rows}:
        if is_placeable and all(row["short"] for row in rows if row["key"] == key):
            errors.append(f"no domain of {key!r} has capacity by counting, and some plan has one")
    if is_placeable or errors:
        return errors, "placed"
    core = find_core(snapshot, reasons, OPTIONS, counting_core)
    if not core.proven:
        errors.append("the core is not proven")

    def placeable_under(active):
        relaxed = [reason for reason in reasons if reason not in active]
        return places_any(build_cluster(lifted(snapshot, relaxed)))

    if placeable_under(core.reasons):
        errors.append(f"no core: {[reason.text for reason in core.reasons]}")
    for reason in core.reasons:
        if not placeable_under([item for item in core.reasons if item is not reason]):
            errors.append(f"needless: {reason.text}")
    by_counting = counting_proof(subject, core.reasons) or counting_proof_of_group(subject, core.reasons)
    return errors, "counted" if by_counting else "searched"
