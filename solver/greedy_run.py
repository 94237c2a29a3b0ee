"""Greedy's run of one round: before the search or, on a large round, in a process beside it.

That run sets the default limits. Until it has ended, the round assumes the strictest ones, so that the
search's plans stay valid whatever greedy does. Its bounds are valid only if the assumption holds.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, Self

from ..framework.state.state import State
from ..models.plan import Plan, Stats
from ..outcomes.default_limits import NO_HARM, greedy_harm, may_do_harm, set_greedy_harm
from ..outcomes.measures.soft_constraints import unmet_soft_constraints
from ..outcomes.objective import end_state
from ..outcomes.outcome import SolvedRound
from ..outcomes.replay import replay_moves
from ..outcomes.rights.obstacles import may_preempt_under_rights
from ..runtime.deadline import Deadline, monotonic
from ..runtime.greedy_pace import GreedyPace
from ..runtime.held_interrupts import allowing_interrupts
from ..runtime.progress import ignore_progress
from .baseline import GreedyResult, greedy_outcome
from .cycle_loops import prepare_greedy
from .engines.engine import BackgroundTask, has_spare_core
from .engines.shared_round import SharedRound
from .failures import containing_errors
from .greedy_variants import run_variants
from .replayed_plan import replayed_plan
from .round_clock import RoundClock
from .spare_core import ExpectedEnd, SpareCoreTask

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..framework.index.cluster import Cluster
    from ..runtime.progress import ProgressListener

#: The wait for greedy's process, as named in the progress line and in the note about a late run.
WAITING_PHASE: Final = "waiting for greedy"

# With at least this many pending pods, greedy is slow enough that it runs beside the search.
_LATE_BASELINE_PODS: Final = 1_000


def _greedy_task(
    shared: SharedRound,
    task: tuple[bool, Deadline | None],
    send: Callable[[GreedyResult | ExpectedEnd], None],
) -> tuple[Plan, float] | None:
    """From a child process, send when greedy may end, then its run. Given a deadline, finish its plan."""
    with_variants, end = task
    clock = RoundClock(shared.options)
    greedy = Baseline(shared.cluster, clock, ignore_progress)
    greedy.with_variants, greedy.task.on_estimate = with_variants, lambda at: send(ExpectedEnd(at))
    send(greedy.result())
    return None if end is None else (_with_unmet(greedy.replayed(end)).plan, clock.finish_seconds)


def _with_unmet(solved: SolvedRound) -> SolvedRound:
    unmet = unmet_soft_constraints(solved.cluster, solved.end, solved.outcome.placed)
    return replace(solved, plan=solved.plan.model_copy(update={"unmet_soft_constraints": unmet}))


class Baseline:
    """Greedy's run. It may start a process, so use it as a context manager.

    Attributes
    ----------
    task : SpareCoreTask
        Gives its result.
    expected_end : float
        The latest estimate of when it ends.
    has_plan, with_variants, has_assumed_limits : bool
        Whether its `plan` is needed, whether variants follow it, and whether the limits are not yet its own.
    """

    def __init__(self, cluster: Cluster, clock: RoundClock, listener: ProgressListener) -> None:
        self._cluster = self._own_cluster = cluster
        self._clock, self._listener = clock, listener
        self._plan: SolvedRound | None = None
        self.task = SpareCoreTask(self._run)
        self.task.on_estimate = self._expect_end_at
        self.expected_end = clock.start
        self.has_plan = self.with_variants = self.has_assumed_limits = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.task.close()
        del self.task  # it refers back to this object

    def start(self, *, with_plan: bool, with_variants: bool) -> None:
        """Run greedy now or, on a large round, start its process."""
        cluster, clock, options = self._cluster, self._clock, self._clock.options
        if options.methods is not None:
            from .search.exact import require_usable_methods

            require_usable_methods(cluster, options)
        # Under kube-scheduler's rights, the search may not find a plan that a variant of greedy does.
        self.with_variants = with_variants or (options.methods is None and may_preempt_under_rights(cluster))
        self.has_plan = with_plan
        is_large = len(cluster.pending) >= _LATE_BASELINE_PODS
        if is_large and not options.work_limit:
            from .kernel.compiler import prepare_search

            prepare_search(clock.end)
        if not (is_large and has_spare_core(options)):
            self.result()
            return
        prepare_greedy(cluster)
        State.initial(cluster)  # it indexes the devices, which both processes then share
        shared = SharedRound(cluster.snapshot, options, [cluster])
        task = self.with_variants, clock.end_of_finish if with_plan else None
        self.task.delegate_to(BackgroundTask(_greedy_task, shared, task))
        if cluster.greedy_harm is None:
            self._own_cluster = cluster.with_queue(cluster.pending)  # for the case that its process is lost
            self.has_assumed_limits = may_do_harm(cluster)
            set_greedy_harm(cluster, NO_HARM)

    @property
    def is_forked(self) -> bool:
        """Whether it has, or had, a process of its own."""
        return self.task.process is not None

    @property
    def is_running(self) -> bool:
        """Whether its process has yet to send the result."""
        return self.task.is_running

    def result(self) -> GreedyResult:
        """Return greedy's result, after waiting for its process or running it here."""
        if not self.is_running:
            return self.task.result()
        self._listener(WAITING_PHASE)
        with self._clock.charging(WAITING_PHASE), allowing_interrupts():
            return self.task.result()

    @property
    def has_wider_limits(self) -> bool:
        """Whether it has finished, and allows more harm than was assumed."""
        return self.has_assumed_limits and not self.is_running and self.result().harm != NO_HARM

    def settle_limits(self, *, waits: bool) -> bool:
        """Replace the assumed limits with greedy's; return whether those are wider."""
        if self.has_assumed_limits and waits:
            self.result()
        if is_wider := self.has_wider_limits:
            set_greedy_harm(self._cluster, self.result().harm)
        self.has_assumed_limits &= self.is_running
        return is_wider

    def measure_replay(self) -> None:
        """Time one pass of its steps through the filters."""
        clock, outcome, start = self._clock, self.result().outcome, monotonic()
        if not (clock.options.work_limit or clock.end.expired):
            clock.to_the_end(lambda: replay_moves(self._cluster, outcome.moves, outcome.allocations))
            clock.replay_seconds = monotonic() - start

    def replayed(self, end_of_diagnosis: Deadline) -> SolvedRound:
        """Return its outcome as a plan, replayed by its own steps."""
        clock, greedy = self._clock, self.result()
        begin = monotonic() - greedy.seconds  # so that the plan's time includes greedy's run
        stats = Stats(verified=True, admissible=greedy.outcome.admissible)
        solved, _ = replayed_plan(
            self._cluster,
            lambda: (greedy.outcome, greedy.value),
            "greedy",
            stats,
            end_of_diagnosis,
            clock,
            self._listener,
        )
        return replace(solved, plan=solved.plan.model_copy(update={"stats": clock.timed(stats, begin)}))

    def plan(self) -> SolvedRound:
        """Return its plan for a comparison, from its process if it has one. This measures a finish."""
        clock, cluster, outcome = self._clock, self._cluster, self.result().outcome
        if self._plan is None and (process := self.task.process):
            if process.is_busy:
                self._listener(WAITING_PHASE)
            with clock.charging(WAITING_PHASE):
                message = clock.to_the_end(process.receive)
            if message:
                plan, seconds = message
                clock.measured_finish = clock.measured_finish or seconds
                stats = clock.timed(
                    plan.stats, monotonic() - clock.indexing_seconds - plan.stats.wall_seconds
                )
                plan = plan.model_copy(update={"stats": stats})
                self._plan = SolvedRound(plan, outcome, cluster, end_state(cluster, outcome))
        self._plan = self._plan or _with_unmet(self.replayed(clock.end_of_finish))
        return self._plan

    def receive_plan(self) -> None:
        """Take in its plan if that is needed, and its process has sent it."""
        process = self.task.process
        if self.has_plan and process and not (self.is_running or process.is_busy):
            self.plan()

    def _run(self) -> GreedyResult:
        cluster, clock = self._own_cluster, self._clock
        with clock.charging("greedy"):
            listener = GreedyPace(self._listener, self.task.on_estimate)
            outcome, value = greedy_outcome(cluster, clock.options.prefer, listener)
            result = GreedyResult(outcome, value, clock.elapsed, greedy_harm(cluster))
            try:
                with containing_errors():
                    result = run_variants(clock.options, cluster, result) if self.with_variants else result
            except KeyboardInterrupt:
                clock.interrupted = True
        return result

    def _expect_end_at(self, end: float) -> None:
        self.expected_end = end
        self._clock.expect_answer_after(end - self._clock.start + self._clock.reserved_seconds)
