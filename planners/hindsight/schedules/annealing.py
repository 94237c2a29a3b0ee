"""Improve a schedule by reinserting some jobs in another order.

`reorder` carries single jobs across a whole backlog. `improve` anneals with moves of neighbouring jobs, and
of a job that blocks many together with those that wait for it.
"""

from __future__ import annotations

from collections import deque
from random import Random
from typing import TYPE_CHECKING, Final

import numpy as np

from ....runtime import work
from ....solver.kernel import schedule_insertion as insertion
from ....solver.kernel.schedule_insertion import ARRIVAL, END_STEP, FIRST_STEP, MAX_STEP, NEVER, START
from .problem import Schedule

if TYPE_CHECKING:
    from collections.abc import Callable

    from numpy.typing import NDArray

    from ....framework.definitions.arrays import Ints
    from ....runtime.deadline import Deadline
    from .problem import JobProblem

_MAX_CELLS: Final = 2**25  # of all profiles; a node whose share is used up takes no further job
_MAX_MOVED: Final = 80
_MAX_BACKLOG: Final = 3_000  # the jobs of one move, which cannot be interrupted
_POSTPONING_SHARE: Final = 0.7
_PATIENCE: Final = 250  # moves, in which `reorder` must gain `_MIN_GAIN` to go on
_MIN_GAIN: Final = 0.02
_UNBLOCKING_SHARE: Final = 0.1  # of the annealing's moves, if the jobs are too many for one move
_MAX_UNBLOCKED: Final = 1_000
_JOBS_PER_CALL: Final = 128
_FIRST_TEMPERATURE: Final = 0.3  # as a share of the median wait; less for many jobs, which have fewer moves
_SAME_NODES: Final = 2**20


class Annealing:
    """A current schedule, and the `best` one so far with its `best_wait`. At first no job starts."""

    def __init__(
        self, problem: JobProblem, seed: int, kernel: Callable[..., int] = insertion.reinsert
    ) -> None:
        self._problem, self._kernel = problem, kernel
        self._random, self._generator = Random(seed), np.random.default_rng(seed)
        kinds, (n_nodes, n_resources) = problem.kinds, problem.capacities.shape
        never = np.full(len(kinds), problem.horizon)
        columns = (
            problem.arrivals,
            problem.durations.clip(1),
            problem.sizes[kinds],
            kinds,
            problem.first_pods[:-1],
        )
        self._jobs = np.column_stack((*columns, never, never))
        self._starts = self._jobs[:, START]
        self._pods = np.zeros((problem.first_pods[-1], 2), np.int64)
        self._kinds = np.ascontiguousarray(problem.demands), np.where(problem.copies > 0, problem.domains, -1)
        n_rows = 4 + min(2 * len(kinds), _MAX_CELLS // (n_nodes * (n_resources + 2)))
        self._nodes = np.zeros((n_nodes, insertion.DOMAIN_SLACK + 1), np.int64)
        self._nodes[:, FIRST_STEP] = np.arange(n_nodes) * n_rows
        self._nodes[:, MAX_STEP] = self._nodes[:, FIRST_STEP] + n_rows
        self._steps = np.zeros((n_nodes * n_rows, n_resources + 2), np.int64)
        shares = (problem.demands / problem.capacities.sum(axis=0).clip(1)).max(axis=1) * problem.sizes
        self._shares = shares[kinds]
        self.areas: NDArray[np.float64] = self._shares * problem.durations  # in time of the whole cluster
        self.best, self.best_wait = Schedule(never, self._pods[:, 0].copy()), problem.total_wait(never)
        self._best_list = problem.arrivals.argsort(kind="stable")
        self._clear()

    def _clear(self) -> None:
        first = self._nodes[:, FIRST_STEP]
        self._nodes[:, END_STEP] = first + 2
        self._steps[first, 0], self._steps[first + 1, 0] = -1, NEVER
        self._steps[first, 1:-1] = self._problem.capacities
        self._starts[:] = self._problem.horizon

    def construct(
        self, keys: NDArray[np.float64] | Ints, deadline: Deadline, nodes: Ints | None = None
    ) -> bool:
        """Build a new schedule, in which jobs choose in the order of some keys, and prefer some nodes.

        Return whether it was finished in time.
        """
        self._clear()
        if nodes is not None:
            self._pods[:, 0] = nodes
        order = keys.argsort(kind="stable")
        for first in range(0, len(order), _JOBS_PER_CALL):
            if first and deadline.expired:
                return False
            self._reinsert(
                order[first : first + _JOBS_PER_CALL], NEVER, 0 if nodes is None else _SAME_NODES, 0
            )
        self._record_list(order)
        return True

    def construct_quickly(self, keys: NDArray[np.float64] | Ints) -> None:
        """Build a schedule of all jobs, in time that does not grow with the backlog.

        As in `construct`, but a job does not look for gaps long before the recent starts of jobs of its size.
        """
        self._clear()
        order, arrivals = keys.argsort(kind="stable"), self._problem.arrivals
        sizes = np.unique(np.frexp(self._shares)[1], return_inverse=True)[1]  # by powers of two
        earliest = np.zeros(sizes.max() + 1, np.int64)
        for first in range(0, len(order), _JOBS_PER_CALL):
            jobs = order[first : first + _JOBS_PER_CALL]
            self._jobs[jobs, ARRIVAL] = np.maximum(arrivals[jobs], earliest[sizes[jobs]])
            self._reinsert(jobs, NEVER, 0, 0)
            self._jobs[jobs, ARRIVAL] = arrivals[jobs]
            for size in np.unique(sizes[jobs]):
                earliest[size] = np.median(self._starts[jobs[sizes[jobs] == size]])
        self._record_list(order)

    def _record_list(self, order: Ints) -> None:
        if self._problem.total_wait(self._starts) < self.best_wait:
            self._best_list = order
        self._record()

    def reorder(self, deadline: Deadline, target: int) -> None:
        """Improve the best list by moving single jobs far ahead or behind; the later jobs choose again."""
        self._restore_best()
        n_jobs, arrivals = len(self._starts), self._problem.arrivals
        jobs, n_tries = self._best_list, np.zeros((2, n_jobs))
        first_ranks = jobs.argsort()
        ranks = first_ranks.astype(np.float64)
        waits: deque[int] = deque(maxlen=_PATIENCE)
        while not deadline.expired and self.best_wait > max(target, 0):
            waits.append(self.best_wait)
            if len(waits) == _PATIENCE and self.best_wait > (1 - _MIN_GAIN) * waits[0]:
                return
            job, distance = self._far_move(n_tries)
            # A job that moves ahead loses any earlier postponement, which may have become needless.
            changed = ranks.copy()
            changed[job] = (min if distance <= 0 else max)(ranks[job], first_ranks[job]) + distance
            new_jobs, best_wait = changed.argsort(kind="stable"), self.best_wait
            order = new_jobs[(new_jobs != jobs).argmax() :][:_MAX_BACKLOG]
            if (new_jobs != jobs).any() and (wait := int((self._starts[order] - arrivals[order]).sum())):
                self._reinsert(order, wait - 1, 0, 0)
                self._record()
            if self.best_wait < best_wait:
                jobs, ranks = new_jobs, changed

    def _far_move(self, n_tries: NDArray[np.float64]) -> tuple[int, float]:
        """Choose a job that blocks many or waits long, and by how many places it moves; count the try."""
        random, n_jobs = self._random, len(self._starts)
        is_postponed = random.random() < _POSTPONING_SHARE
        waits = self._blocked_waits() if is_postponed else self._starts - self._problem.arrivals
        tries = n_tries[int(is_postponed)]
        job = int((waits * self._generator.uniform(0.5, 1, n_jobs) / (1 + tries) ** 2).argmax())
        tries[job] += 1
        farthest = min(n_jobs, _MAX_BACKLOG // 2)
        return job, farthest * random.random() ** 2 if is_postponed else 1 - farthest ** random.random() ** 2

    def _reinsert(self, order: Ints, max_wait: int, loyalty: int, seed: int) -> None:
        settings = self._problem.horizon, max_wait, loyalty, seed
        n_scans = self._kernel(
            order, self._jobs, self._pods, self._kinds, (self._nodes, self._steps), settings
        )
        work.charge(50 * work.OPERATION * n_scans)

    def _record(self) -> None:
        self.offer(Schedule(self._starts, self._pods[:, 0]))

    def offer(self, schedule: Schedule) -> None:
        """Keep a feasible schedule if it is the best."""
        if (wait := self._problem.total_wait(schedule.starts)) < self.best_wait:
            self.best, self.best_wait = Schedule(schedule.starts.copy(), schedule.nodes.copy()), wait

    def _restore_best(self) -> None:
        """Load the best schedule, through a move that is undone."""
        self._clear()
        self._jobs[:, insertion.OLD_START], self._pods[:, 1] = self.best
        self._reinsert(self.best.starts.argsort(), -1, 0, 0)

    def improve(self, deadline: Deadline, max_moves: int, target: int) -> None:
        """Cool down from the best schedule, until its total wait is at most `target`."""
        self._restore_best()
        random, arrivals, seconds = self._random, self._problem.arrivals, max(deadline.remaining, 1e-9)
        waits = self._starts - arrivals
        hottest = (
            _FIRST_TEMPERATURE * float(np.median(waits[waits > 0])) * min(1, 60 / len(waits))
            if waits.any()
            else 0
        )
        for move in range(max_moves):
            progress = max(move / max_moves, 1 - deadline.remaining / seconds)
            if progress >= 1 or self.best_wait <= max(target, 0):
                return
            is_unblocking = len(waits) > _MAX_MOVED and random.random() < _UNBLOCKING_SHARE
            order = self._unblocking_order() if is_unblocking else self._next_order()
            wait = int((self._starts[order] - arrivals[order]).sum())
            allowance = int(hottest * 0.02**progress * random.expovariate(1))
            self._reinsert(
                order, wait + allowance, random.choice((0, 1, _SAME_NODES)), random.choice((0, move))
            )
            self._record()

    def _blocked_waits(self) -> NDArray[np.float64]:
        """Return for each job its share of the cluster, times the total wait of others while it runs."""
        problem, starts = self._problem, self._starts
        times = np.concatenate((problem.arrivals, starts))
        order = times.argsort(kind="stable")
        times, n_waiting = times[order], np.where(order < len(starts), 1.0, -1.0).cumsum()
        waited = np.append(0, (n_waiting[:-1] * np.diff(times)).cumsum())
        during = np.interp(starts + problem.durations, times, waited) - np.interp(starts, times, waited)
        return np.asarray(during * self.areas / problem.durations.clip(1), np.float64)

    def _unblocking_order(self) -> Ints:
        """Choose a job that blocks many, and order it behind some or all of those that wait while it runs."""
        random, problem, starts = self._random, self._problem, self._starts
        weights = np.sqrt(self._blocked_waits().clip(0)).cumsum()
        job = int(weights.searchsorted(random.random() * weights[-1]))
        end = starts[job] + problem.durations[job] * random.uniform(0.2, 2)
        is_moved = (starts > starts[job]) & (problem.arrivals < end)
        if random.random() < 0.7:
            is_moved &= starts > problem.arrivals
        others = np.flatnonzero(is_moved)
        if random.random() < 0.6:
            keys = starts[others].astype(np.float64)
        else:
            keys = problem.arrivals[others] + self.areas[others] * 10 ** random.uniform(0, 2.5)
        others = others[keys.argsort(kind="stable")][:_MAX_UNBLOCKED]
        return np.insert(others, random.choice((len(others), random.randint(0, len(others)))), job)

    def _next_order(self) -> Ints:
        """Choose a waiting job and others that are present during its wait, and order them."""
        random, problem, starts = self._random, self._problem, self._starts
        job = random.choice(np.flatnonzero(starts > problem.arrivals).tolist())
        time = random.choice(
            (problem.arrivals[job], starts[job], random.uniform(problem.arrivals[job], starts[job]))
        )
        n_moved = int(3 * (_MAX_MOVED / 3) ** random.random())
        others = np.flatnonzero(starts + problem.durations >= time)
        if len(others) > n_moved:
            distances = np.maximum(
                random.choice((starts, problem.arrivals))[others] - time, 0
            ) + self._generator.random(len(others))
            if random.random() < 0.5:  # those near one node make room for each other
                nodes = self._pods[problem.first_pods[others], 0]
                distances += problem.horizon * (
                    abs(nodes - nodes[distances.argmin()]) > problem.sizes[problem.kinds[job]]
                )
            others = others[distances.argpartition(n_moved)[:n_moved]]
        jobs = np.append(job, others[others != job])
        keys, choice = starts[jobs] + self._generator.random(len(jobs)), random.random()
        if choice < 0.35:
            keys[0] = random.choice((-1, time - 1))
        elif choice < 0.7:
            keys[random.randrange(len(jobs))] = keys[random.randrange(len(jobs))] + random.choice((-1, 1))
        elif choice < 0.85:
            keys += problem.durations[jobs] * self._generator.uniform(0, random.random(), len(jobs))
        else:
            keys = self.areas[jobs] * self._generator.lognormal(0, 0.5, len(jobs))
        order: Ints = jobs[keys.argsort()]
        return order
