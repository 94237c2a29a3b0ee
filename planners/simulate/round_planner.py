"""Plan a simulated round by the cheapest means that gives its result.

1. On the live index, if counting proves greedy's plan optimal, or if a user's scheduler evicts no pod.
2. With the solver, on the jobs that fit and the nodes that can take them, if no eviction is possible.
3. On an index of the whole cluster.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...framework.index.queue_order import queue_key
from ...framework.workload.interfaces import CUSTOM_PLACEMENT_PLUGINS
from ...models.errors import KubestowError
from ...models.extensions import ACTIVE
from ...models.inputs.placements import Placements
from ...models.inputs.scenario import SECOND
from ...models.notes import Note
from ...runtime.memory import collect_young
from ...simulation.job_kinds import JobKinds
from ...simulation.live_round import LiveRound
from ...simulation.randomness import derived_seed
from ...simulation.round_snapshots import RoundSnapshots
from ...solver.api import solve_round
from .live_plan import LivePlan
from .own_rounds import replay_own_round
from .round_plan import RoundPlan

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...framework.queue.queued_pod import Unit
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from ...simulation.effects import Effects
    from ...simulation.groups import GroupScheduler
    from ...simulation.live_round import Job, Targets
    from ...solver.options import SolveOptions

_INDEXES_PER_COLLECTION: Final = 16
"""Cluster indexes have reference cycles, so only a garbage collection frees them."""


class RoundPlanner:
    """Plans and records the rounds of one run. The arguments are those of `OptimalScheduler`."""

    def __init__(
        self, effects: Effects, groups: GroupScheduler, options: SolveOptions, *, in_turns: bool, warm: bool
    ) -> None:
        self._effects = effects
        self._world = world = effects.world
        self._groups = groups
        self._in_turns = in_turns
        self._warm = warm
        seed = derived_seed(world.scenario.seed, "search", options.seed)
        self._options = replace(options, time_limit=world.delays.time_limit_seconds, workers=1, seed=seed)
        self._snapshots = RoundSnapshots(effects, in_turns=in_turns)
        self._kinds: JobKinds | None = None
        self._previous_round: SolvedRound | None = None
        self._n_indexes = 0

    def optimal(self, units: Sequence[Unit]) -> LivePlan | RoundPlan:
        """Return the best plan."""
        live = self._live_round(units)
        if live and (best := self._without_evictions(live)) and (plan := self._live_plan(live, *best)):
            return plan
        return self._round_plan(units, self._solve(self._snapshots.take(unit.items for unit in units)))

    def _without_evictions(self, live: LiveRound) -> tuple[Targets, str] | None:
        """Return the best bindings and their status, unless that takes an index of the whole cluster."""
        if self._options.prefer != "none" and live.candidates:
            return None
        targets = live.greedy()
        if len(live.candidates) == len(live.jobs) and all(items[0].key in targets for items, _ in live.jobs):
            return targets, "OPTIMAL"
        if live.may_evict():
            return None
        if live.places_most_pods(targets):
            return targets, "OPTIMAL"
        if self._world.index.has_groups or not all(kind.has_local_scores for _, kind in live.candidates):
            return None
        nodes = [live.cluster.nodes[n] for n in live.useful_nodes()]
        plan = self._solve(self._snapshots.take((items for items, _ in live.candidates), nodes)).plan
        if plan.evictions or plan.nominations:
            return None
        return {binding.pod: binding.node for binding in plan.bindings}, plan.status

    def _solve(self, snapshot: Snapshot) -> SolvedRound:
        solved = solve_round(snapshot, self._options, after=self._previous_round)
        if solved.plan.stats.interrupted:
            raise KeyboardInterrupt  # it ends the run, not this round alone
        self._previous_round = solved if self._warm else None
        self._count_index()
        return solved

    def given(
        self, units: Sequence[Unit], decide: Callable[[Snapshot], Placements | Plan]
    ) -> tuple[LivePlan | RoundPlan, float | None]:
        """Return a user's plan and its `wake_after`; raise KubestowError, with the time, if it is invalid."""
        world, live = self._world, self._live_round(units)
        snapshot = self._snapshots.take(unit.items for unit in units)
        snapshot.live_round = live
        self._count_index()
        try:
            decisions = decide(snapshot)
            wake_after = decisions.wake_after if isinstance(decisions, Placements) else None
            plan: LivePlan | RoundPlan | None = None
            if (
                live
                and isinstance(decisions, Placements)
                and not (decisions.evicted or decisions.allocations)
            ):
                plan, notes = self._live_plan(live, decisions.nodes, "FEASIBLE"), decisions.notes
            if plan is None:
                solved, notes = replay_own_round(world.scenario, snapshot, decisions, self._options)
                plan = self._round_plan(units, solved)
        except KubestowError as error:
            raise KubestowError(
                f"{world.scenario.name} at {world.clock.now / SECOND:.12g} s: {error}"
            ) from error
        finally:
            snapshot.live_round = None
        for note in notes:
            world.record.note(Note.of(note).uncounted)  # so that it appears once
        return plan, wake_after

    def _count_index(self) -> None:
        self._n_indexes += 1
        if self._n_indexes % _INDEXES_PER_COLLECTION == 0:
            collect_young()

    def _live_round(self, units: Sequence[Unit]) -> LiveRound | None:
        world, index = self._world, self._world.index
        if ACTIVE or CUSTOM_PLACEMENT_PLUGINS or index.has_custom_plugins or world.scenario.snapshot.quotas:
            return None
        cluster, state = index.current()
        if state.nominated or state.claims is not None or state.volumes is not None or not cluster.n_nodes:
            return None
        if self._kinds is None or self._kinds.revision != index.revision:
            self._kinds = JobKinds(world, self._groups)
        jobs: list[Job] = []
        for unit in units:
            if (kind := self._kinds.of(unit)) is None:
                return None
            jobs.append((unit.items, kind))
        if not self._in_turns:
            position_of, pods = world.objects.position_of, cluster.pods
            jobs.sort(
                key=lambda j: min((queue_key(pods[index.index_of(i.key)]), position_of(i.key)) for i in j[0])
            )
        return LiveRound(self._effects, self._kinds, jobs)

    def _live_plan(self, live: LiveRound, targets: Targets, status: str) -> LivePlan | None:
        if (end := live.replayed(targets)) is None:
            return None
        self._record(sum([kind.size for _, kind in live.jobs]), status, len(targets), 0, 0)
        return LivePlan(live, targets, end)

    def _round_plan(self, units: Sequence[Unit], solved: SolvedRound) -> RoundPlan:
        plan, items = solved.plan, [item for unit in units for item in unit.items]
        self._record(len(items), plan.status, len(plan.bindings), len(plan.nominations), len(plan.evictions))
        return RoundPlan(solved, self._groups.names(items), in_turns=self._in_turns)

    def _record(self, pods: int, status: str, bindings: int, nominations: int, evictions: int) -> None:
        record = self._world.record
        record.rounds += 1
        if record.proven_rounds is not None:
            record.proven_rounds += status == "OPTIMAL"
        record.write(
            "Round", pods=pods, status=status, bindings=bindings, nominations=nominations, evictions=evictions
        )
