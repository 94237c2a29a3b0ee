"""Count the runs that qualify a study's finding."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, get_args

from ..models.results.study import SIMULATED, SKIPPED
from ..models.results.study_report import Caveat, CaveatKind
from ..solver.unchecked_proofs import UNCHECKED_ROUND
from .measures import KNOWS_RUN_TIMES, UNPROVEN_ROUNDS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ..models.results.study_row import StudyRow

_EQUAL_RIGHTS: Final = "for equal rights, give a variant `rights: kube-scheduler`"
EXTRA_RIGHTS: Final = (
    f"the optimum places pods by preemptions that kube-scheduler does not make; {_EQUAL_RIGHTS}"
)
UNKNOWN_RIGHTS: Final = f"the optimum's preemptions were not compared with kube-scheduler's; {_EQUAL_RIGHTS}"
EXCEEDS_LIMITS: Final = "the plan exceeds the default limits, so the optimum's bounds do not apply to it"
SAME_JOBS: Final = "all seeds replay the same jobs, so they are no replicates; give the table a jitter"

_NOTES: Final[Mapping[str, CaveatKind]] = {
    EXTRA_RIGHTS: "extraRights",
    UNKNOWN_RIGHTS: "unknownRights",
    EXCEEDS_LIMITS: "exceedsLimits",
    UNCHECKED_ROUND: "uncheckedProof",
    KNOWS_RUN_TIMES: "knowsRunTimes",
    SAME_JOBS: "sameJobs",
}
"""Study folders store these notes, so their text must not change."""

_MEASURES: Final[Mapping[str | None, CaveatKind]] = {UNPROVEN_ROUNDS: "unproven", "pending": "jobsPending"}
"""The measures that are a caveat unless they are 0."""


def caveats_of(rows: Iterable[StudyRow]) -> tuple[Caveat, ...]:
    """Return the caveats of a study's rows, most important first."""
    runs: dict[str, StudyRow] = {}
    by_kind: dict[CaveatKind, list[StudyRow]] = {kind: [] for kind in get_args(CaveatKind)}
    for row in rows:
        for kind in set(_kinds(row)) if runs.setdefault(row.run, row) is row else ():
            by_kind[kind].append(row)
        if row.measurement and row.tier in _MEASURES:
            by_kind[_MEASURES[row.tier]].append(row)
    return tuple(_caveat(kind, affected, [*runs.values()]) for kind, affected in by_kind.items() if affected)


def _kinds(run: StudyRow) -> Iterator[CaveatKind]:
    yield from filter(None, map(_NOTES.get, (run.notes or "").splitlines()))
    if run.status == SKIPPED:
        yield "skipped"
    elif run.scheduler == "optimal" and run.status not in ("OPTIMAL", SIMULATED) and not run.error:
        yield "unproven"
    elif run.scheduler == "greedy" and run.status != SIMULATED and run.notes:  # only `baseline_notes`
        yield "otherSystems"
    elif run.scheduler == "hindsight" and run.status == SIMULATED:
        yield "knowsArrivals"


def _caveat(kind: CaveatKind, affected: list[StudyRow], runs: list[StudyRow]) -> Caveat:
    schedulers = tuple(dict.fromkeys(run.scheduler for run in affected))
    variants = tuple(dict.fromkeys(run.variant for run in affected))
    return Caveat(
        kind=kind,
        schedulers=schedulers,
        variants=variants if any(run.variant not in variants for run in runs) else (),
        runs=len(affected),
        n=sum(run.scheduler in schedulers and run.variant in variants for run in runs),
    )
