"""`kubestow drain`: an order in which nodes become empty and no budget breaks, or a proof that none exists.

1. Obstacles that no order can change: unmovable pods, exhausted budgets, total capacity.
2. An order: greedy, by the round's best plan, or from the drain in name order.
3. If none was found: whether all pods can be placed, then all orders if there are few.
4. If a workload with several replicas has none ready at some step: an order that avoids this.

Every reported order has been replayed. Source: docs/model.md, "Moves"; docs/drain.md.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from ....framework.rules.movable import DESCRIPTIONS, WITH_NODE
from ....models.errors import is_interrupt
from ....models.progress import ignore_progress
from ....models.results.drain import Drain, DrainStats, InNameOrder, Refused, Staying, Stranded
from ....solver.backends.interrupts import run_to_the_end
from ....solver.deadline import Deadline, monotonic
from ....solver.options import SolveOptions
from . import in_name_order
from .assumptions import of_drain
from .drained import check_drained, faults_of_drain, stages_of
from .emptying import Emptying
from .proofs import certain_obstacles, searched_obstacles, tried_orders
from .replay import follow
from .steps import steps_of
from .task import DrainOptions, task_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ....framework.state.moves import Change
    from ....framework.state.state import State
    from ....models.progress import ProgressListener
    from ....models.results.drain import Obstacle, Verdict
    from ....models.snapshot import Snapshot
    from ....solver.options import ProgressCallback
    from .task import Task

__all__ = ["DrainOptions", "drain"]

# Seconds of a search for which no time is left.
_INSTANT: Final = 1e-6

# Movable pods up to which all orders are gone through.
_FEW: Final = 12


def drain(
    snapshot: Snapshot,
    nodes: Collection[str],
    wanted: DrainOptions,
    search: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> Drain:
    """Find an order in which nodes become empty, or prove that there is none.

    Parameters
    ----------
    nodes : collection of str
        Names of nodes of the snapshot.
    search : SolveOptions, optional
        `time_limit` covers all phases, but the greedy ones are not cut short.
    waited : float
        Seconds that it took to read the input.

    Returns
    -------
    Drain
        After Ctrl-C, the result so far: the drain in name order, if it is valid (`stats.interrupted`). If
        that drain has not finished, the interrupt is raised.

    Raises
    ------
    KubestowError
        If the cluster needs a feature that this release does not support.
    """
    start = monotonic()
    search = search or SolveOptions()
    task = task_of(snapshot, nodes, wanted, watch)
    decision = _Decision(snapshot, task, search, progress, watch, start)
    named = in_name_order.InNameOrder(task)
    watch("draining in name order")
    by_name = named.run()
    interrupted = not _until_interrupted(decision, by_name)
    original, task = task, decision.task
    if decision.changes is not None:
        order = decision.changes
        _, again = run_to_the_end(lambda: check_drained(task, order, watch))
        interrupted |= again
    changes = decision.changes or ()
    stages = stages_of(task, changes)
    once_open = None
    if not interrupted and decision.obstacles and all(each.kind == "budget" for each in decision.obstacles):
        closed = frozenset(each.budget for each in decision.obstacles)
        left = max(search.time_limit - (monotonic() - start), _INSTANT)
        easier = replace(search, time_limit=left)
        opened = drain(_opened(snapshot, closed), nodes, wanted, easier, progress, watch=watch)
        interrupted = opened.stats.interrupted
        once_open = None if interrupted else opened.verdict
    moves = [move for stage in stages for batch in stage.batches for move in batch.moves]
    staying = tuple(_staying(task))
    return Drain(
        instance=snapshot.name,
        nodes=tuple(map(task.name, task.nodes)),
        rolling=wanted.rolling,
        verdict=decision.verdict,
        moves=len(moves),
        waits=sum(move.waits for move in moves),
        stages=stages,
        steps=steps_of(task.moving.cluster, changes),
        staying=staying,
        obstacles=decision.obstacles,
        once_open=once_open,
        uncordoned=tuple(map(task.name, sorted(task.shut))) if decision.changes is not None else (),
        in_name_order=_document(
            original, named, by_name, [each for each in _staying(original) if each.blocks]
        ),
        assumptions=tuple(of_drain(snapshot, task, possible=decision.changes is not None)),
        stats=DrainStats(
            wall_seconds=round(waited + monotonic() - start, 3),
            verified=decision.changes is not None,
            interrupted=interrupted,
        ),
    )


def _until_interrupted(decision: _Decision, by_name: in_name_order.NamedRun) -> bool:
    """Decide; on Ctrl-C, take the drain in name order if it is valid, and return False."""
    try:
        decision.decide(by_name)
    except BaseException as error:
        if not is_interrupt(error):
            raise
        decision.take(by_name)
        return False
    return True


def _opened(snapshot: Snapshot, budgets: Collection[str | None]) -> Snapshot:
    """Return a cluster in which some budgets allow one disruption each."""
    return replace(
        snapshot,
        pod_disruption_budgets=tuple(
            item.model_copy(update={"status": item.status.model_copy(update={"disruptions_allowed": 1})})
            if item.key in budgets
            else item
            for item in snapshot.pod_disruption_budgets
        ),
    )


class _Decision:
    """The way to the verdict.

    Attributes
    ----------
    changes : sequence or None
        An order; None for none found.
    obstacles : tuple
        The proof that there is none; empty for none found.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        task: Task,
        search: SolveOptions,
        progress: ProgressCallback | None,
        watch: ProgressListener,
        start: float,
    ) -> None:
        self.task = task
        self._snapshot = snapshot
        self._search = search
        self._progress = progress
        self._watch = watch
        self._deadline = Deadline(start + search.time_limit)
        self.changes: Sequence[Change] | None = None
        self.obstacles: tuple[Obstacle, ...] = ()
        self._reordered = False

    @property
    def verdict(self) -> Verdict:
        """The final verdict."""
        if self.changes is not None:
            return "possible"
        return "impossible" if any(not each.operator for each in self.obstacles) else "undecided"

    def decide(self, by_name: in_name_order.NamedRun) -> None:
        """Find an order or a proof."""
        self._decide(by_name)
        if self.changes is None and not self.task.rolling:
            self._move_whole_gangs()
        if self.changes is not None:
            ready = self.task.moving.rules.allowances.ready
            self.changes = ready.with_fewest_outages(self.changes, self._reorder)

    def _reorder(self) -> Sequence[Change] | None:
        """Search again for an order; after the first time, only while there is time."""
        task = self.task
        if self._reordered and self._deadline.expired:
            return None
        self._reordered = True
        emptied = Emptying(task, partial(self._places, task), self._deadline, self._watch).run()
        changes = None if emptied.left else emptied.changes
        if changes is None and len(task.pods) <= _FEW:
            changes, _ = tried_orders(task)
        recount = task.rolling and task.moving.rules.allowances.jobs
        if changes is None or (recount and not self._holds(changes)):
            return None
        return (*task.first_steps, *changes)

    def _move_whole_gangs(self) -> None:
        """Try again with the members on other nodes moving too: of one gang, then of all."""
        task = self.task
        gangs = [frozenset(task.moving.cluster.pods[i].key for i in pods) for pods in task.gangs_elsewhere()]
        if not gangs or any(each.shortage or each.kind == "budget" for each in self.obstacles):
            return
        for companions in dict.fromkeys((*gangs[:_FEW], frozenset[str]().union(*gangs))):
            if self._deadline.expired:
                return
            wider = task_of(
                self._snapshot, list(map(task.name, task.nodes)), task.options, self._watch, companions
            )
            if not certain_obstacles(wider):
                emptied = Emptying(wider, partial(self._places, wider), self._deadline, self._watch).run()
                if not emptied.left:
                    self.task, self.changes, self.obstacles = (
                        wider,
                        (*wider.first_steps, *emptied.changes),
                        (),
                    )
                    return

    def _decide(self, by_name: in_name_order.NamedRun) -> None:
        task = self.task
        self.obstacles = certain_obstacles(task)
        if self.obstacles:
            return
        emptied = Emptying(task, partial(self._places, task), self._deadline, self._watch).run()
        # A rolling drain can evict a Job's pod twice, which only the replay counts.
        recount = task.rolling and task.moving.rules.allowances.jobs
        if not emptied.left and (not recount or self._holds(emptied.changes)):
            self.changes = (*task.first_steps, *emptied.changes)
        elif not self.take(by_name):
            self.obstacles = searched_obstacles(task, self._most_places)
            if not self.obstacles and len(task.pods) <= _FEW:
                found, self.obstacles = tried_orders(task)
                if found is not None and (not recount or self._holds(found)):
                    self.changes = (*task.first_steps, *found)

    def take(self, by_name: in_name_order.NamedRun) -> bool:
        """Take the drain in name order as the answer if it is valid; return whether it is."""
        if by_name.finished and self._holds(by_name.changes):
            self.changes = (*self.task.first_steps, *by_name.changes)
        return self.changes is not None

    def _holds(self, changes: Sequence[Change]) -> bool:
        """Whether some steps are a drain in the sense of docs/model.md."""
        task = self.task
        fault = follow(task.moving, (*task.first_steps, *changes), task.shut).fault
        return not fault and not any(faults_of_drain(task, changes))

    def _left(self) -> SolveOptions | None:
        """Return the search that there is time for; None for no more."""
        left = self._deadline.remaining
        return replace(self._search, time_limit=left) if left > 0 else None

    def _places(
        self, task: Task, state: State, pods: Collection[int], closed: Collection[int]
    ) -> dict[int, int]:
        from .rounds import places

        search = self._left()
        if search is None:
            return {}
        return places(task.moving, state, pods, closed, search, self._progress)

    def _most_places(self, state: State, pods: Collection[int], closed: Collection[int]) -> int:
        from .rounds import most_places

        search = self._left()
        if search is None:
            return len(pods)
        return most_places(
            self.task.moving,
            state,
            pods,
            closed,
            search,
            self._progress,
            others_stand=(self.task.rolling or 1) == 1,
        )


def _staying(task: Task) -> Iterator[Staying]:
    cluster, nodes = task.moving.cluster, frozenset(task.nodes)
    for i, reason in task.moving.movable.reasons.items():
        info = cluster.pods[i]
        if info.initial_node in nodes:
            yield Staying(
                pod=info.key,
                node=task.name(info.initial_node),
                reason=reason,
                words=DESCRIPTIONS[reason],
                blocks=reason not in WITH_NODE and not task.options.leave_unmovable,
            )


def _document(
    task: Task, named: in_name_order.InNameOrder, run: in_name_order.NamedRun, blocking: Sequence[Staying]
) -> InNameOrder:
    never = {each.node for each in blocking}
    keys = [info.key for info in task.moving.cluster.pods]
    return InNameOrder(
        finished=run.finished and not blocking,
        emptied=tuple(name for name in map(task.name, run.emptied) if name not in never),
        moves=run.moves,
        stranded=tuple(
            Stranded(pod=keys[i], node=task.name(n), message=named.message(i))
            for i, n in run.stranded.items()
        ),
        refused=tuple(
            Refused(pod=keys[i], node=task.name(n), budget=budget) for i, (n, budget) in run.refused.items()
        ),
        blocked=len(blocking),
    )
