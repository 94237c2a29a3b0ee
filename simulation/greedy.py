"""Simulate kube-scheduler's main loop, which schedules one pod or group per cycle of fixed duration."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from ..framework.cycle.cycle import Cycle, find_node, run_post_filter
from ..framework.cycle.runtime import framework_for
from ..framework.queue.queued_pod import QueuedPod
from ..models.inputs.scenario import Delays
from .agenda import NORMAL
from .effects import Effects
from .groups import GroupDecision, GroupScheduler
from .live_cluster import LiveCluster, LiveState
from .retries import Attempt, Retries

if TYPE_CHECKING:
    from collections.abc import Hashable


class GreedyScheduler:
    """Pops pods from the queue and runs their scheduling cycles.

    A decision uses the cluster's state when the pod is popped, and takes effect when the cycle ends. The
    queue records the events in between, as it does for any pod in flight.

    Parameters
    ----------
    effects : Effects
    repeats : bool
        Whether to skip the cycles that cannot have a new outcome (`retries`), which changes no result.
    """

    def __init__(self, effects: Effects, *, repeats: bool = True) -> None:
        self._world = effects.world
        self._disruptions = effects.disruptions
        self._effects = effects
        self._groups = GroupScheduler(effects)
        self._retries = Retries(effects)
        self._repeats = repeats
        self._busy = False
        # Failed cycles are cached by pod class, and their (message, rejecting plugins) by the cycle's `id`.
        # Both are valid as long as `_cache_key` equals `_failure_key`.
        self._failure_key: Hashable = None
        self._failed: dict[int, Cycle] = {}
        self._failure_messages: dict[int, tuple[str, frozenset[str]]] = {}

    def wake(self) -> None:
        """Start a cycle if none is running and a pod is to be tried."""
        if self._busy:
            return
        repeat = self._retries.repeat_until_next_event()
        popped = self._world.queue.pop()
        if popped is None:
            return
        self._busy = True
        if repeat is not None:
            self._groups.pop_members(popped.item)
            self._end_cycle(self._retries.reject, repeat)
        elif self._groups.name(popped.item.pod) is None:
            self._schedule_pod(popped.item)
        else:
            self._schedule_group(popped.item)

    def _schedule_group(self, item: QueuedPod) -> None:
        decision = self._groups.decide(item)
        if decision is None:
            self._schedule_pod(item)
        else:
            # A group that awaits its victims is retried at once, so time must pass or they never go.
            preempts = any(member.outcome == "nominated" for member in decision.members)
            delay = self._world.delays.cycle or (Delays().cycle if preempts else 0)
            attempt = self._retries.of_group(decision) if self._repeats else None
            self._world.agenda.after(delay, self._apply, NORMAL, self._end_group_cycle, (decision, attempt))

    def _schedule_pod(self, item: QueuedPod) -> None:
        """Run a pod's cycle now, and schedule the effect of its outcome for the end of the cycle."""
        world = self._world
        if world.index.shapes.may_fall_back(item.pod):
            world.index.touch(item.key)  # the timeout of a spread constraint's fallback may have passed
        cluster, state = world.index.current()
        try:
            i = world.index.index_of(item.key)
        except KeyError:  # the pod no longer affects scheduling
            self._end_cycle(world.queue.done, item)
            return
        cycle = self._cycle(cluster, state, i)
        if cycle.outcome == "bound":
            self._end_cycle(self._bind, item, cluster.node_names[cycle.node], cycle)
            return
        message, plugins = self._describe_failure(cluster, i, cycle)
        if cycle.preemption is not None and not cycle.preemption.ineligible:
            world.record.metrics.preemption_attempts += 1
        if cycle.outcome == "nominated":
            node = cluster.node_names[cycle.node]
            victims = [cluster.pods[j].pod for j in cycle.victims]
            world.record.metrics.victims.observe(len(victims))
            self._end_cycle(self._effects.nominate, item, node, victims, plugins, message)
        else:
            may_repeat = self._repeats and self._groups.name(item.pod) is None
            attempt = self._retries.of_pod(item, cycle, plugins, message) if may_repeat else None
            self._end_cycle(self._reject, item, plugins, message, cycle, attempt)

    def _describe_failure(self, cluster: LiveCluster, i: int, cycle: Cycle) -> tuple[str, frozenset[str]]:
        """Return the message and the rejecting plugins of pod i's failed cycle, cached if the cycle is."""
        failure = self._failure_messages.get(id(cycle))
        if failure is None:
            plugins = frozenset() if cycle.error or cycle.result is None else cycle.result.plugins
            failure = cycle.message(cluster.n_nodes), plugins
            if self._failed.get(cluster.pods[i].cls) is cycle:
                self._failure_messages[id(cycle)] = failure
        return failure

    def _cycle(self, cluster: LiveCluster, state: LiveState, i: int) -> Cycle:
        """Run pod i's cycle, reusing an equivalent pod's failure if nothing has changed since."""
        cls = cluster.pods[i].cls
        not_nominated = i not in state.nominated
        allowed = self._disruptions.allowed(cluster)
        if self._failed and self._failure_key != self._cache_key(state, allowed):
            self._failed.clear()
            self._failure_messages.clear()
        if not_nominated and cls in self._failed:
            return self._failed[cls]
        framework = framework_for(cluster, i)
        cycle = find_node(framework, state, i)
        if cycle.outcome != "bound" and not cycle.error:
            run_post_filter(framework, state, cycle, self._disruptions.pdb_tracker(cluster))
        if not_nominated and cycle.outcome == "unschedulable" and not cycle.deallocated:
            if not self._failed:
                self._failure_key = self._cache_key(state, allowed)
            self._failed[cls] = cycle
        return cycle

    def _cache_key(self, state: LiveState, allowed: tuple[int, ...]) -> Hashable:
        """Return the cache key of a failed cycle, given each budget's remaining allowance."""
        return self._world.index.revision, state.version, state.nominations_version, allowed

    # -- callbacks that end a cycle ------------------------------------------------------------

    def _end_cycle(self, effect: Callable[..., object], *arguments: object) -> None:
        """Apply a decision once the cycle's time has passed."""
        self._world.agenda.after(self._world.delays.cycle, self._apply, NORMAL, effect, arguments)

    def _apply(self, effect: Callable[..., object], arguments: tuple[object, ...]) -> None:
        self._busy = False
        effect(*arguments)

    def _bind(self, item: QueuedPod, node: str, cycle: Cycle) -> None:
        if cycle.allocations and self._world.delays.driver:
            self._effects.wait_for_driver(item, cycle.allocations)
        elif self._effects.reserve([(item, node)]):
            self._effects.bind(item, node, cycle.allocations)

    def _end_group_cycle(self, decision: GroupDecision, attempt: Attempt | None) -> None:
        attempt = self._retries.if_unchanged(attempt)
        self._groups.apply(decision)
        self._retries.remember(attempt)

    def _reject(
        self,
        item: QueuedPod,
        plugins: frozenset[str],
        message: str,
        cycle: Cycle,
        attempt: Attempt | None,
    ) -> None:
        attempt = self._retries.if_unchanged(attempt)
        if cycle.deallocated:
            self._effects.claims.deallocate(cycle.deallocated)
        self._effects.reject(
            item, plugins, message, keeps_nomination=cycle.keeps_nomination, is_guarded=cycle.is_guarded
        )
        self._retries.remember(attempt)
