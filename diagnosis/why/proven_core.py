"""Find a set of rules that keeps a subject pending, without the evidence that `explain --why` prints."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...outcomes.default_limits import with_fixed_limits
from ...runtime.deadline import OutOfTime
from .core import CoreSearch
from .counting import EVICTION_KINDS, core_by_counting
from .domains import group_core_by_counting
from .placeable import Verdict, placeable
from .reasons import reasons_of

if TYPE_CHECKING:
    from ...runtime.deadline import Deadline
    from ...solver.options import SolveOptions
    from .reasons.base import Reason, Subject


def core_of(
    subject: Subject, options: SolveOptions, cutoff: Deadline, *, counting_only: bool
) -> tuple[Reason, ...]:
    """Return a proven core, or an empty tuple if none is found.

    With `counting_only`, only the quick proofs by counting capacity are tried, and no round is solved.
    """
    reasons, cluster = reasons_of(subject), subject.cluster
    if len(subject.pods) == 1 and (permanent := [each for each in reasons if each.permanent]):
        return (permanent[0],)
    counted = tuple(core_by_counting(subject, reasons) or group_core_by_counting(subject, reasons) or ())
    # Counting keeps all rules about evictions if it needs one.
    is_minimal = counted and sum(each.kind in EVICTION_KINDS for each in counted) < 2
    if is_minimal or counting_only or cutoff.expired:
        return counted
    # Ask whether any plan places one of the subject's pods. Only a proven "no" has a core.
    snapshot = replace(with_fixed_limits(cluster), asked=tuple(sorted(subject.keys)))
    if not counted and placeable(snapshot, options, cluster).verdict is not Verdict.NO:
        return ()
    search = CoreSearch(snapshot, reasons, options, cluster, cutoff, shows_witnesses=False)
    try:
        core = search.find_core(counted or None)
    except OutOfTime:
        return counted
    return core.reasons if core.proven else counted
