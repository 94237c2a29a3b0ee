"""Skip the cycles of pods and groups that cannot have a new outcome.

Every deletion wakes all pods that lack resources, so in a full cluster nearly all attempts are repeats. A
`Rejection` is what the last attempt of equivalent pods or groups recorded. It is confirmed once for each
state of the cluster, by a real cycle or by counting resources (`shortages`), and then holds for all of them.
The queue repeats their attempts (`framework.queue.repeats`), with the same bindings, times, counts and log.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple
from weakref import WeakValueDictionary

from ..framework.definitions import names
from ..framework.hints.registry import CUSTOM_HINTS
from ..framework.queue.repeats import Attempts, Repeater
from ..framework.rules.budgets import budgets
from ..framework.workload.interfaces import CUSTOM_PLACEMENT_PLUGINS
from ..framework.workload.v1_36.outcome import GroupCycleResult
from .effects import UNSCHEDULABLE
from .rejections import Failure, GangShortage, Rejection, lacks_resources
from .shortages import Shortages, lowest_running_priority

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ..framework.cycle.cycle import Cycle
    from ..framework.definitions.arrays import Ints
    from ..framework.queue.queued_pod import QueuedPod, Verdict
    from ..models.kubernetes.pod import Pod
    from .effects import Effects
    from .groups import GroupDecision
    from .live_cluster import LiveCluster, LiveState


class Attempt(NamedTuple):
    """An attempt that is going to fail, with the versions of its pods and of the groups when it began."""

    rejection: Rejection
    items: Sequence[QueuedPod]
    pods: Sequence[Pod]
    group_revision: int


class Retries:
    """Remembers rejections, and repeats them."""

    def __init__(self, effects: Effects) -> None:
        self._world = world = effects.world
        self._disruptions = effects.disruptions
        self._repeater = Repeater(
            world.queue, Attempts(self._n_repeatable, self.count, self.log), world.delays.cycle
        )
        # Users' plugins may read any field, so no two pods are equivalent, and counting proves nothing.
        self._is_opaque = bool(world.index.has_custom_plugins or CUSTOM_HINTS or CUSTOM_PLACEMENT_PLUGINS)
        self._hints_read_clock = bool(CUSTOM_HINTS) and world.queue.has_time_hints
        self._rejections: WeakValueDictionary[Hashable, Rejection] = WeakValueDictionary()
        self._state_key: tuple[object, ...] = (None,)
        self._state_number = 0
        self._live: tuple[LiveCluster, LiveState, Shortages] | None = None
        self._is_current = False

    # -- real cycles ------------------------------------------------------------

    def of_pod(self, item: QueuedPod, cycle: Cycle, plugins: frozenset[str], message: str) -> Attempt | None:
        """Describe a pod's cycle that has just failed; None if the next one has to run in full."""
        if not plugins or cycle.deallocated or not self._may_repeat(item.pod):
            return None
        cluster, state, shortages = self._refresh()
        tries_preemption = cycle.preemption is not None and not cycle.preemption.ineligible
        failures = (Failure(plugins, message),)
        rejection = Rejection(
            (plugins,), False, tries_preemption, cycle.is_guarded, failures, dict.fromkeys(plugins, 1), {}
        )
        if self._is_opaque:
            return self._confirmed(rejection, [item], item.uid)
        rejection.demand = shortages.demand(cluster, state, self._world.index.index_of(item.key))
        return self._confirmed(rejection, [item], self._world.index.shape_of(item.key))

    def of_group(self, decision: GroupDecision) -> Attempt | None:
        """Describe a group's cycle as `of_pod` does."""
        members, index = decision.members, self._world.index
        if self._is_opaque:  # the cycle has run on an index of its own, whose clock is not watched
            return None
        if decision.victims or len(members) != len(decision.items) or not decision.awaited:
            return None
        for member in members:
            if member.outcome != "unschedulable" or member.error or member.deallocated:
                return None
            if not self._may_repeat(member.item.pod):
                return None
        cluster, state, shortages = self._refresh()
        items = [member.item for member in members]
        rejection = Rejection(
            rejectors=tuple(member.plugins | decision.awaited for member in members),
            is_group=True,
            tries_preemption=0,
            n_guarded=sum(member.is_guarded for member in members),
            failures=tuple(Failure(member.plugins, member.message) for member in members),
            rejections=Counter(plugin for member in members for plugin in member.plugins),
            placements=decision.placement_counts,
        )
        assert decision.cycle is not None
        cycle, group = decision.cycle, decision.cycle.info.group
        shapes = {index.shape_of(item.key) for item in items}
        identity: Hashable = decision.name
        if (
            len(shapes) == 1
            and len(group.members) == len(items)
            and not index.has_groups
            and not group.parent
            and not index.shapes.may_fall_back(items[0].pod)
        ):
            identity = (
                *shapes,
                group.min_count,
                group.desired_count,
                group.topology_keys,
                group.preferred_keys,
            )
            demand = shortages.demand(cluster, state, index.index_of(items[0].key))
            is_uniform = set(rejection.rejectors) == {decision.awaited} and items[0].pod.spec.queueing is None
            has_victims = lowest_running_priority(cluster, state) < items[0].priority
            if (
                isinstance(cycle, GroupCycleResult)
                and is_uniform
                and names.NODE_RESOURCES_FIT in decision.awaited
                and (cycle.variant.preempts_as_one or not has_victims)
                and cycle.tried
            ):
                domains = [each.placement.indices for each in cycle.tried] if group.topology_keys else []
                rejection.demand = demand
                rejection.gang = GangShortage(group.quorum, domains, items[0].priority, has_victims)
        assert decision.condition is not None
        return self._confirmed(rejection, items, (identity, decision.condition.message))

    def _may_repeat(self, pod: Pod) -> bool:
        index = self._world.index
        depends_on_time = (
            self._hints_read_clock or index.plugins_read_clock or index.shapes.awaits_fallback(pod)
        )
        return not (depends_on_time or pod.status.nominated_node_name or pod.is_terminating)

    def _confirmed(self, new: Rejection, items: Sequence[QueuedPod], identity: Hashable) -> Attempt:
        """Confirm the rejection that equivalent units have, if it is the same as that of a new cycle."""
        world = self._world
        cluster, _, _ = self._refresh()
        # A new message changes the pod, which makes its controller, its budgets and some hints act.
        is_read = (
            self._is_opaque
            or bool(budgets(cluster))
            or any(
                item.pod.metadata.owner_references or world.queue.heeds_own_status(item, plugins)
                for item, plugins in zip(items, new.rejectors, strict=True)
            )
        )
        key = identity, new.rejectors, new.tries_preemption, new.n_guarded, new.failures if is_read else None
        rejection = self._rejections.setdefault(key, new)
        vars(rejection).update(vars(new))
        if is_read or new.n_guarded or world.record.sink is not None:
            rejection.demand = None  # only a cycle gives the message
        rejection.state, rejection.is_confirmed = self._state_number, True
        rejection.revision = world.index.revision
        return self._attempt(rejection, items)

    def _attempt(self, rejection: Rejection, items: Sequence[QueuedPod]) -> Attempt:
        return Attempt(rejection, items, [item.pod for item in items], self._world.index.group_revision)

    def if_unchanged(self, attempt: Attempt | None) -> Attempt | None:
        """Return an attempt that is about to end, unless its pods or any group have changed meanwhile."""
        world = self._world
        if attempt is None or any(world.pod(pod.key) is not pod for pod in attempt.pods):
            return None
        if attempt.rejection.is_group and attempt.group_revision != world.index.group_revision:
            return None
        return attempt

    def remember(self, attempt: Attempt | None) -> None:
        """Let the queue repeat an attempt that has ended."""
        if attempt is not None:
            self._world.queue.remember(attempt.items, attempt.rejection, is_group=attempt.rejection.is_group)

    # -- repeats ------------------------------------------------------------

    def repeat_until_next_event(self) -> Attempt | None:
        """Repeat attempts, and advance the clock, for as long as nothing else happens.

        If the next attempt is a repeat during which something may happen, return it; the caller pops it.
        """
        world = self._world
        if not world.queue.backlog.items:
            return None
        self._is_current = False
        next_time = world.agenda.next_time
        row = self._repeater.repeat_until(
            world.horizon if next_time is None else min(next_time, world.horizon)
        )
        if row is None:
            return None
        rejection = world.queue.backlog.verdict(row)
        assert isinstance(rejection, Rejection)
        self._count_start(rejection, 1)
        return self._attempt(rejection, world.queue.backlog.items[row])

    def reject(self, attempt: Attempt) -> None:
        """End an attempt that `repeat_until_next_event` has returned."""
        rejection, unchanged = attempt.rejection, self.if_unchanged(attempt)
        self._count_end(rejection, 1)
        self._write(rejection, attempt.items, self._world.clock.now, 0)
        for item, plugins in zip(attempt.items, rejection.rejectors, strict=True):
            self._world.queue.fail(item, plugins)
        self.remember(unchanged)

    def _n_repeatable(self, rows: Ints) -> int:
        backlog = self._world.queue.backlog
        if len(rows) == 1:
            return self.holds(backlog.verdict(rows.item(0)))
        changed = [kind for kind, _ in backlog.count_kinds(rows) if not self.holds(kind.verdict)]
        return backlog.n_before_kinds(rows, changed) if changed else len(rows)

    def holds(self, verdict: Verdict) -> bool:
        """Whether a rejection is confirmed in the current state."""
        assert isinstance(verdict, Rejection)
        if not self._is_current:
            self._refresh()
        if verdict.state != self._state_number:
            assert self._live is not None
            is_in_index = verdict.revision == self._world.index.revision
            verdict.state = self._state_number
            verdict.is_confirmed = is_in_index and lacks_resources(verdict, *self._live[1:])
        return verdict.is_confirmed

    def count(self, verdict: Verdict, n_attempts: int) -> None:
        """Count repeats."""
        assert isinstance(verdict, Rejection)
        self._count_start(verdict, n_attempts)
        self._count_end(verdict, n_attempts)

    def _count_start(self, rejection: Rejection, n_attempts: int) -> None:
        metrics = self._world.record.metrics
        metrics.preemption_attempts += n_attempts * rejection.tries_preemption
        for kind, n_placements in rejection.placements.items():
            metrics.placements[kind] += n_attempts * n_placements

    def _count_end(self, rejection: Rejection, n_attempts: int) -> None:
        record, n_pods = self._world.record, n_attempts * len(rejection.rejectors)
        record.wasted += n_pods
        record.metrics.attempts[UNSCHEDULABLE] += n_pods
        record.metrics.guarded_preemptions += n_attempts * rejection.n_guarded
        for plugin, n_rejected in rejection.rejections.items():
            record.metrics.rejections[plugin] += n_attempts * n_rejected

    def log(self, rows: Ints, ends: Ints, n_periods: int, period: int) -> None:
        """Log the next attempt of some rows of the backlog, or those in several periods."""
        backlog = self._world.queue.backlog
        for k in range(n_periods if self._world.record.sink is not None else 0):
            for row, end in zip(rows.tolist(), ends.tolist(), strict=True):
                items, rejection = backlog.items[row], backlog.verdict(row)
                assert isinstance(rejection, Rejection)
                n_repeats = backlog.failures.item(row) - items[0].unschedulable_count + 1 + k
                self._write(rejection, items, end + k * period, n_repeats)

    def _write(self, rejection: Rejection, items: Sequence[QueuedPod], time: int, n_repeats: int) -> None:
        for item, (plugins, message) in zip(items, rejection.failures, strict=True):
            details = {"result": UNSCHEDULABLE, "plugins": sorted(plugins), "message": message}
            self._world.record.write_at(
                time, "Attempt", pod=item.key, attempt=item.attempts + n_repeats, **details
            )

    def _refresh(self) -> tuple[LiveCluster, LiveState, Shortages]:
        """Return the current cluster and state, and number that state."""
        index = self._world.index
        cluster, state = index.current()
        allowed = self._disruptions.allowed(cluster)
        key = index.revision, index.group_revision, state.version, state.nominations_version, allowed
        if self._live is None or index.revision != self._state_key[0]:
            self._live = cluster, state, Shortages(cluster)
        if key != self._state_key:
            self._state_key = key
            self._state_number += 1
        self._is_current = True
        return self._live
