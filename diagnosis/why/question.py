"""The entry point of `explain --why`: prove why a pod or pod group is pending.

1. Try to exclude every node by counting, which is quick in a round of any size.
2. Otherwise, decide whether any plan places the pod. If none does, find a minimal core of blocking rules.
3. If one does, report that at once, and use the remaining time to compute the cost to other pods.

The pod or group is the *subject*, and each rule that applies to it is a *reason*. A *core* is a set of
reasons that together keep it pending.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...framework.build import build_cluster
from ...framework.rules.supported import require_supported
from ...models.eviction_limits import EvictionLimits
from ...outcomes.default_limits import limits_of, with_fixed_limits
from ...runtime.deadline import Deadline
from ...runtime.interruption import SPENT_SHARE
from ...solver.options import SolveOptions
from .core import CoreSearch, other_cores
from .counting import core_by_counting, counting_proof
from .domains import counting_proof_of_group, domain_counts, group_core_by_counting
from .evidence import placement_fields, witness_fields
from .placeable import Verdict, options_for_step, placeable
from .pod_dependencies import with_group_members
from .price import cost_of_placing
from .reasons import reasons_of
from .reasons.origins import origin_of
from .spread_counts import spread_counts_field
from .subjects import cause_of, find_subject, group_subject

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...models.snapshot import Snapshot
    from ...solver.options import ProgressCallback
    from ..causes.facts import RootCause
    from .core import Core
    from .reasons.base import Subject


def why(
    snapshot: Snapshot,
    name: str,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    on_placeable: Callable[[dict[str, Any]], None] | None = None,
    headline: bool = False,
    cores: int = 1,
    describe: Callable[[RootCause], dict[str, str]] | None = None,
) -> dict[str, Any]:
    """Explain why a pod or a group is pending.

    Parameters
    ----------
    name : str
        `namespace/name` of a pending pod or of a pod group, or the name alone if it is unique.
    options : SolveOptions, optional
        `time_limit` is that of the whole answer.
    on_placeable : callable, optional
        Called with a preliminary answer once the pod is known to be placeable, before its cost is known.
    headline : bool
        Whether to return that preliminary answer, without computing the cost.
    cores : int
        How many minimal sets of rules to report if no plan places it.
    describe : callable, optional
        Returns the `rootCause` of such an answer.

    Returns
    -------
    dict
        A JSON value (docs/explain.md): `answer` is `placed`, `atACost`, `placeable`, `impossible` or `open`.

    Raises
    ------
    KubestowError
        If nothing of that name is pending.
    """
    options = options or SolveOptions()
    deadline = Deadline.after(options.time_limit)
    if options.limits:
        snapshot = replace(snapshot, limits=options.limits)
    cluster = build_cluster(snapshot)
    require_supported(cluster)
    subject = find_subject(cluster, name)
    # Lifting a rule must not change the default limits, or a core would prove nothing about this round.
    query = replace(with_fixed_limits(cluster), asked=tuple(sorted(subject.keys)))
    options = replace(options, limits=EvictionLimits())
    document: dict[str, Any] = {
        "instance": snapshot.name,
        **_subject_fields(subject),
        **({"limits": limits.model_dump(by_alias=True)} if (limits := limits_of(cluster)) else {}),
    }

    def timing() -> dict[str, bool]:
        return {"timedOut": deadline.remaining <= SPENT_SHARE * options.time_limit}

    reasons = reasons_of(subject)
    counting_core = core_by_counting(subject, reasons) or group_core_by_counting(subject, reasons)
    if counting_core is None:
        answer = placeable(query, options_for_step(options, deadline), cluster)
        if answer.verdict is Verdict.YES:
            preliminary = {"answer": "placeable", **placement_fields(answer)}
            if on_placeable is not None:
                on_placeable({**document, **preliminary})
            if headline:
                return {**document, **preliminary}
            return {**document, **cost_of_placing(query, answer, options, deadline, progress)}
        if answer.verdict is Verdict.OPEN:
            return {**document, **_without_other_pending(query, subject, options, deadline), **timing()}
    # No plan places it. A core found by counting still needs to be minimised, and to get its witnesses.
    search = CoreSearch(query, reasons, options_for_step(options, deadline), cluster)
    core = search.find_core(counting_core)
    # The rules of a pod omit those of the other members, which may be what keeps its gang from starting.
    if not subject.whole and subject.group and not all(each.only_this_lifted for each in core.witnesses):
        gang = group_subject(cluster, subject.group)
        gang_reasons = reasons_of(gang)
        if not deadline.expired and (counted := group_core_by_counting(gang, gang_reasons)):
            gang_query = replace(query, asked=tuple(sorted(gang.keys)))
            gang_search = CoreSearch(gang_query, gang_reasons, options_for_step(options, deadline), cluster)
            gang_core = gang_search.find_core(counted)
            if gang_core.proven and all(each.only_this_lifted for each in gang_core.witnesses):
                subject, search, core = gang, gang_search, gang_core
                document |= _subject_fields(gang)
    document |= _impossible(subject, core) | ({} if core.proven else timing())
    if describe and (cause := cause_of(subject, with_guards=True)):
        document["rootCause"] = describe(cause)
    if cores > 1 and core.proven:
        further, is_complete = other_cores(search, core, cores - 1)
        document |= {"otherCores": [_core(subject, other) for other in further], "allCores": is_complete}
    return document


def _subject_fields(subject: Subject) -> dict[str, Any]:
    return {
        "subject": subject.name,
        "priority": max(info.priority for info in subject.infos),
        "pods": [info.key for info in subject.infos],
    }


# -- it cannot be placed --


def _impossible(subject: Subject, core: Core) -> dict[str, Any]:
    domains = domain_counts(subject, core.reasons)
    return {
        "answer": "impossible" if core.proven else "open",
        **_core(subject, core),
        "roundsAsked": core.n_rounds,
        **({"domains": domains} if domains else {}),
    }


def _core(subject: Subject, core: Core) -> dict[str, Any]:
    """Return a core's proof and reasons, each with its *witness*: a plan that works without that reason."""
    proof = counting_proof(subject, core.reasons) or counting_proof_of_group(subject, core.reasons)
    rows = [
        {**reason.document(), **spread_counts_field(subject, reason), "without": witness_fields(witness)}
        for reason, witness in zip(core.reasons, core.witnesses, strict=True)
    ]
    for reason, row in zip(core.reasons, rows, strict=True):
        if reason.translated_rule is None and (origin := origin_of(subject, reason)):
            row["origin"] = origin
    return {"core": rows, "proof": proof or {"kind": "search"}}


def _without_other_pending(
    query: Snapshot, subject: Subject, options: SolveOptions, deadline: Deadline
) -> dict[str, Any]:
    """Look for a core as if no other pod were pending, when the whole round is undecided.

    The answer remains `open` either way. A proven core holds only for this smaller round: another pending pod
    may still enable the subject, for example by matching its affinity. The field `beside` marks such a core
    with the value "what runs", meaning that only the running pods were considered.
    """
    subject_and_group = subject.keys.union(
        subject.cluster.pods[i].key for i in with_group_members(subject.cluster, subject.pods)
    )
    pods = tuple(pod for pod in query.pods if pod.spec.node_name or pod.key in subject_and_group)
    smaller_round = replace(query, pods=pods)
    cluster = build_cluster(smaller_round, like=subject.cluster)
    _kind, _, key = subject.name.partition(" ")  # such as "Pod shop/web-0"
    reindexed_subject = find_subject(cluster, key)
    reasons = reasons_of(reindexed_subject)
    search = CoreSearch(smaller_round, reasons, options_for_step(options, deadline), cluster)
    core = search.find_core(core_by_counting(reindexed_subject, reasons))
    return {
        **_impossible(reindexed_subject, core),
        "answer": "open",
        "beside": "what runs" if core.proven else None,
    }
