"""Build an outcome's plan document and replay it. Both always run to their end."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

from ..models.errors import InternalError, Unreplayed
from ..models.extensions import blamed
from ..outcomes.document import build_plan
from ..outcomes.outcome import SolvedRound
from ..outcomes.replay import ReplayFailure, replay
from ..runtime.deadline import Deadline, monotonic

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..framework.index.cluster import Cluster
    from ..models.plan import Stats
    from ..outcomes.objective import ObjectiveVector
    from ..outcomes.outcome import Outcome
    from ..runtime.progress import ProgressListener
    from .round_clock import RoundClock

#: The phase that builds the plan document, before the replay.
PLAN_DOCUMENT_PHASE: Final = "building the plan: pods"


def replayed_plan(
    cluster: Cluster,
    final_steps: Callable[[], tuple[Outcome, ObjectiveVector]],
    scheduler: Literal["optimal", "greedy"],
    stats: Stats,
    end_of_diagnosis: Deadline,
    clock: RoundClock,
    listener: ProgressListener,
) -> tuple[SolvedRound, ObjectiveVector]:
    """Return the plan of some `final_steps`, without bounds, and its value. This defers the first Ctrl-C.

    Only the messages of unscheduled pods are omitted after `end_of_diagnosis`.
    """
    begin = monotonic()

    def finish() -> tuple[SolvedRound, ObjectiveVector]:
        listener(PLAN_DOCUMENT_PHASE)
        outcome, value = final_steps()
        plan = build_plan(cluster, outcome, value, None, scheduler, stats, end_of_diagnosis)
        end = replay(cluster, plan, clock.options.prefer, listener)
        return SolvedRound(plan, outcome, cluster, end), value

    try:
        finished = clock.to_the_end(finish)
    except KeyboardInterrupt:
        raise Unreplayed from None
    except ReplayFailure as error:
        cause = blamed(InternalError(str(error)))
        raise (error if isinstance(cause, InternalError) else cause) from None
    clock.measured_finish = monotonic() - begin
    return finished
