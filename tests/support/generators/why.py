"""Tiny rounds for checking the infeasibility cores of `why` by exhaustive search.

A *reason* is one rule that can keep the queried pod or group from being placed. A *core* is a set of reasons
that does so even if all others are lifted, and from which no reason can be dropped. `why` first tries to
prove a core *by counting* capacity, which needs no solver.
"""

import random
from dataclasses import replace

from kubestow.diagnosis.why.core import CoreSearch
from kubestow.diagnosis.why.counting import core_by_counting, counting_proof
from kubestow.diagnosis.why.domains import counting_proof_of_group, domain_counts
from kubestow.diagnosis.why.placeable import Verdict, placeable
from kubestow.diagnosis.why.reasons import lifted, reasons_of
from kubestow.diagnosis.why.subjects import find_subject
from kubestow.framework.build import build_cluster
from kubestow.framework.rules.groups import groups
from kubestow.outcomes.default_limits import with_fixed_limits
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
    """Check the answer of `why` about the group `name`, or by default about the first queried pod.

    Returns
    -------
    errors : list of str
        Each way in which the answer contradicts the exhaustive search.
    kind : str
        "counted" if counting proves the core, and "searched" if that takes the solver. "placed" if no core
        was checked, because the subject can be placed or because an error was found first.
    """
    is_placeable = places_any(build_cluster(snapshot))
    verdict = placeable(snapshot, OPTIONS).verdict
    errors = []
    if (verdict is Verdict.YES) != is_placeable:
        errors.append(f"placeable is {verdict.value}, some plan: {is_placeable}")

    subject = find_subject(build_cluster(snapshot), name or snapshot.asked[0])
    reasons = reasons_of(subject)
    counting_core = core_by_counting(subject, reasons)
    if is_placeable:
        errors += _false_counting_claims(subject, reasons, counting_core)
    if is_placeable or errors:
        return errors, "placed"

    snapshot = with_fixed_limits(subject.cluster)  # as `why` does
    core = CoreSearch(snapshot, reasons, OPTIONS, None).find_core(counting_core)
    proof_for_pod = counting_proof(subject, core.reasons)
    proof = proof_for_pod or counting_proof_of_group(subject, core.reasons)
    return list(_core_errors(snapshot, reasons, core)), "counted" if proof else "searched"


def _false_counting_claims(subject, reasons, counting_core):
    """For a subject that can be placed, yield an error for each counting argument that denies it."""
    if counting_core is not None:
        yield f"counting excludes an existing plan: {[reason.text for reason in counting_core]}"
    # Each row is one domain of a gang's topology key. "short" is the number of members that do not fit it.
    rows = domain_counts(subject, reasons)
    for key in {row["key"] for row in rows}:
        if all(row["short"] > 0 for row in rows if row["key"] == key):
            yield f"no domain of {key!r} has capacity by counting, and some plan has one"


def _core_errors(snapshot, reasons, core):
    """Yield an error if a core is unproven, does not block the subject, or is not minimal."""

    def is_placeable_under(active):
        relaxed = [reason for reason in reasons if reason not in active]
        return places_any(build_cluster(lifted(snapshot, relaxed)))

    if not core.proven:
        yield "the core is not proven"
    if is_placeable_under(core.reasons):
        yield f"the core does not block the subject: {[reason.text for reason in core.reasons]}"
    for reason in core.reasons:
        if not is_placeable_under([other for other in core.reasons if other is not reason]):
            yield f"the core blocks the subject even without: {reason.text}"
