"""A scheduler for simulations that solves optimal rounds, in place of kube-scheduler's loop.

A round takes every pod that the queue would pop: those in activeQ, and those in backoffQ, which an idle
scheduler pops too. The solver plans them together. The plan's pods are bound, its victims are
evicted, and the pods that need the victims' capacity are nominated. The other pods return to the queue, as
after any failed attempt. A previously nominated pod is bound if its node accepts it, and is otherwise
planned like any other.

`Turns` decides when a round happens, and applies its plan one pod or group per cycle. With an interval,
`PeriodicRounds` does, and the plan is applied at once. The *world* holds the simulated cluster, queue and
clock, and `Effects` changes it, for example by binding or rejecting a pod.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ...framework.cycle.cycle import find_node
from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...models.kubernetes.meta import Condition
from ...simulation.groups import GroupScheduler
from ...simulation.periodic_rounds import PeriodicRounds
from ...simulation.rejectors import CAPACITY_PLUGINS, possible_rejectors
from ...simulation.turns import Turns
from ...solver.options import SolveOptions
from .live_plan import LivePlan
from .round_planner import RoundPlanner

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ...framework.cycle.filter_result import FilterResult
    from ...framework.dra.allocation import Allocation
    from ...framework.index.group_names import UnitName
    from ...framework.queue.queued_pod import QueuedPod, Unit, Verdict
    from ...models.inputs.placements import Placements
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot
    from ...simulation.effects import Effects
    from ...simulation.round_timer import RoundTimer
    from .awaited_victims import AwaitedVictims
    from .round_plan import RoundPlan


class OptimalScheduler:
    """A simulated scheduler that solves optimal rounds.

    Parameters
    ----------
    effects : Effects
    warm : bool
        Whether a round is warm-started from the previous one (`solver.warm`).
    options : SolveOptions, optional
        Its work limit and preference apply to each round, and its seed is combined with the scenario's.
    decide : callable, optional
        A user's scheduler, which decides each round in place of the solver.
    """

    def __init__(
        self,
        effects: Effects,
        *,
        warm: bool = True,
        options: SolveOptions | None = None,
        decide: Callable[[Snapshot], Placements | Plan] | None = None,
    ) -> None:
        self._decide = decide
        self._world = effects.world
        self._effects = effects
        self._groups = groups = GroupScheduler(effects)
        timer = PeriodicRounds if self._world.delays.optimal_interval else Turns
        self._timer: RoundTimer = timer(effects, groups, self, plans_all_pods=decide is not None)
        self._planner = RoundPlanner(
            effects, groups, options or SolveOptions(), in_turns=timer.in_turns, warm=warm
        )
        self._plan: LivePlan | RoundPlan  # of the last round
        if decide is None:
            self._world.record.proven_rounds = 0

    def wake(self) -> None:
        """Schedule a round if it may have a new outcome."""
        self._timer.wake()

    def _await_victims(self, item: QueuedPod) -> None:
        plugins = self._filter(item).plugins
        reason = "preemption for its group is in progress"
        self._effects.reject(
            item, plugins, reason, keeps_nomination=True, error=False, awaited=CAPACITY_PLUGINS
        )

    def _is_pending(self, item: QueuedPod) -> bool:
        pod = self._world.pod(item.key, item.uid)
        return pod is not None and not (pod.spec.node_name or pod.is_terminal)

    def decide_without_round(self, item: QueuedPod) -> Callable[[], None] | None:
        """Return the end of a pod's attempt if it needs no plan, as when its nominated node accepts it."""
        world = self._world
        if not self._is_pending(item):
            return partial(world.queue.done, item)
        if self._groups.awaits_victims(item.pod):
            return partial(self._await_victims, item)
        if world.index.shapes.may_fall_back(item.pod):
            world.index.touch(item.key)  # the timeout of a spread constraint's fallback may have passed
        cluster, state = world.index.current()
        i = world.index.index_of(item.key)
        if i not in state.nominated or self._groups.name(item.pod) is not None:
            return None
        framework = framework_for(cluster, i)
        fits = framework.filter_nominated(state, i, state.nominated[i]).ok
        if not fits or framework.binding_error(state, i):
            return None
        cycle = find_node(framework, state, i)
        node = cluster.node_names[cycle.node]

        def bind() -> None:
            if self._effects.reserve([(item, node)]):
                self._bind(item, node, cycle.allocations)

        return bind

    def _filter(self, item: QueuedPod) -> FilterResult:
        """Filter a pod in the current state, to record which plugins reject it."""
        cluster, state = self._world.index.current()
        i = self._world.index.index_of(item.key)
        return framework_for(cluster, i).filter_all(state, i, nominated=True)

    def _bind(self, item: QueuedPod, node: str, allocations: Mapping[str, Allocation]) -> None:
        """Bind a pod, or first have a driver allocate its claims if that takes time."""
        unallocated = {
            claim.key for claim in self._effects.claims.of(item.pod) if claim.status.allocation is None
        }
        to_allocate = {key: allocation for key, allocation in allocations.items() if key in unallocated}
        if to_allocate and self._world.delays.driver:
            self._effects.wait_for_driver(item, to_allocate)
        else:
            self._effects.bind(item, node, allocations)

    def plan(self, units: Sequence[Unit]) -> LivePlan | RoundPlan:
        """Plan a round."""
        if self._decide is None:
            self._plan = self._planner.optimal(units)
        else:
            self._plan, wake_after = self._planner.given(units, self._decide)
            self._timer.set_alarm(wake_after)
        return self._plan

    def count(self, verdict: Verdict, n_attempts: int) -> None:
        """Count the attempts that the queue has ended with a verdict of the plan."""
        assert isinstance(self._plan, LivePlan)
        self._plan.count(verdict, n_attempts)

    def apply(self, popped: Sequence[QueuedPod]) -> bool:
        """Apply the plan to some pods, and return whether that has any effect.

        Evictions and nominations come first, so that no other pod is given their capacity.
        """
        items: dict[str, QueuedPod] = {}
        for item in popped:
            if self._is_pending(item):
                items[item.key] = item
            else:
                self._world.queue.done(item)
        groups, plan_victims = self._groups.names(items.values()), self._plan.victims
        targets = self._plan.take_targets(items)
        delayed_groups = self._preempt_for_groups(targets, plan_victims, items, groups)
        # The members of delayed groups are nominated by now, so the next steps skip them.
        remaining = {key: node for key, node in targets.items() if groups.get(key) not in delayed_groups}
        self._nominate_waiting_pods(remaining, plan_victims, items)
        bindings = {key: node for key, node in remaining.items() if key not in plan_victims.awaited_by_pod}
        refused = self._reserve(bindings, items, groups)
        self._bind_pods({key: node for key, node in bindings.items() if key not in refused}, items)
        self._reject_unscheduled(items, groups)
        delayed_groups.update(groups[key] for key in refused if key in groups)
        self._write_group_conditions(bindings, items, groups, delayed_groups)
        return len(targets) > len(refused)

    def _nominate_waiting_pods(
        self, targets: Mapping[str, str], plan_victims: AwaitedVictims, items: Mapping[str, QueuedPod]
    ) -> None:
        """Nominate each pod that must wait for victims, and evict them. `targets` has each pod's node."""
        waiting = [key for key in targets if key in plan_victims.awaited_by_pod]
        # Preemptors come first, since the other pods wait for victims that are terminating by then.
        preemptors = [key for key in waiting if key in plan_victims.preempted_by_pod]
        others = [key for key in waiting if key not in plan_victims.preempted_by_pod]
        for key in (*preemptors, *others):
            victims = [
                pod for each in plan_victims.awaited_by_pod[key] if (pod := self._world.pod(each)) is not None
            ]
            is_preemptor = key in plan_victims.preempted_by_pod
            if is_preemptor and not all(victim.is_terminating for victim in victims):
                self._count_preemption(len(victims))
            reason = "the round preempts pods for it" if is_preemptor else "preemption for it is in progress"
            cluster, state = self._world.index.current()
            awaited = possible_rejectors(cluster, state, [self._world.index.index_of(key)])
            plugins = self._filter(items[key]).plugins
            self._effects.nominate(items[key], targets[key], victims, plugins, reason, awaited)

    def _count_preemption(self, n_victims: int) -> None:
        self._world.record.metrics.preemption_attempts += 1
        self._world.record.metrics.victims.observe(n_victims)

    def _reserve(
        self, bindings: Mapping[str, str], items: Mapping[str, QueuedPod], groups: Mapping[str, UnitName]
    ) -> set[str]:
        """Run Reserve for each pod or group; return the pods that were requeued instead."""
        units: dict[UnitName | str, list[tuple[QueuedPod, str]]] = {}
        for key, node in bindings.items():
            units.setdefault(groups.get(key, key), []).append((items[key], node))
        return {item.key for unit in units.values() if not self._effects.reserve(unit) for item, _ in unit}

    def _bind_pods(self, bindings: Mapping[str, str], items: Mapping[str, QueuedPod]) -> None:
        """Release the ResourceClaims that the plan deallocates, then bind some pods."""
        while self._plan.claims_to_release:
            self._effects.claims.deallocate(self._plan.claims_to_release.pop(0))
        allocations = self._plan.allocations
        for key, node in bindings.items():
            claims = (claim.key for claim in self._effects.claims.of(items[key].pod))
            self._bind(
                items[key], node, {claim: allocations[claim] for claim in claims if claim in allocations}
            )

    def _reject_unscheduled(self, items: Mapping[str, QueuedPod], groups: Mapping[str, UnitName]) -> None:
        """Return the pods that the plan leaves unscheduled to the queue."""
        unscheduled = {key: entry for key, item in items.items() if (entry := self._plan.diagnosis(item))}
        members: dict[UnitName, list[str]] = {}
        for key in unscheduled.keys() & groups.keys():
            members.setdefault(groups[key], []).append(key)
        awaited = {name: self._plan.awaited(keys) for name, keys in members.items()}
        for key, item in items.items():
            if (entry := unscheduled.get(key)) is not None:
                rejectors = [plugin for plugin in entry.blocked_by if plugin not in _GROUP_PLUGINS]
                # Without a rejector, the plan may just have had no use for a pod that fits.
                error = not entry.blocked_by and (
                    not self._world.index.current()[0].n_nodes or bool(self._filter(item).error())
                )
                awaits: Collection[str] = awaited[groups[key]] if key in groups and not error else ()
                if not (rejectors or awaits or error) and self._timer.in_turns:
                    awaits = CAPACITY_PLUGINS
                self._effects.reject(item, rejectors, entry.message, error=error, awaited=awaits)

    def _write_group_conditions(
        self,
        bound: Collection[str],
        items: Mapping[str, QueuedPod],
        groups: Mapping[str, UnitName],
        delayed_groups: set[UnitName],
    ) -> None:
        """Record whether each group is scheduled. The `delayed_groups` still wait for their victims."""
        placed = {groups[key] for key in bound if key in groups} - delayed_groups
        # In a tree of groups, only the groups that have a member among `bound_pods` count as scheduled.
        bound_pods = [items[key].pod for key in bound]
        for name in dict.fromkeys(groups.values()):
            status, reason = ("True", "Scheduled") if name in placed else ("False", "Unschedulable")
            condition = Condition(type="PodGroupScheduled", status=status, reason=reason)
            self._groups.write_condition(name, condition, bound_pods)

    def _preempt_for_groups(
        self,
        targets: Mapping[str, str],
        plan_victims: AwaitedVictims,
        items: Mapping[str, QueuedPod],
        groups: Mapping[str, UnitName],
    ) -> set[UnitName]:
        """Evict the victims of pod groups, and nominate the members; return the groups that have victims.

        Such a group is *delayed*: its members are bound together, once its last victim has left. `targets`
        has the planned node of each pod, `items` its queue entry, and `groups` its group.
        """
        delayed_groups: set[UnitName] = set()
        for name in dict.fromkeys(groups[key] for key in targets if key in groups):
            member_nodes = {key: node for key, node in targets.items() if groups.get(key) == name}
            preemptor_of = {
                victim: key
                for key in member_nodes
                for victim in (
                    *plan_victims.awaited_by_pod.get(key, ()),
                    *plan_victims.preempted_by_pod.get(key, ()),
                )
            }
            victims = [
                (pod, items[preemptor].pod)
                for key, preemptor in preemptor_of.items()
                if (pod := self._world.pod(key)) is not None
            ]
            if not victims:
                continue
            delayed_groups.add(name)
            members = [
                (items[key], node, self._filter(items[key]).plugins) for key, node in member_nodes.items()
            ]
            if any(key in plan_victims.preempted_by_pod for key in member_nodes):
                self._count_preemption(len(victims))
            self._groups.nominate_and_preempt(name, members, victims, "the round preempts pods for its group")
        return delayed_groups


_GROUP_PLUGINS: Final = (names.GANG_SCHEDULING, names.TOPOLOGY_PLACEMENT_GENERATOR)
"""Plugins that reject a group as a whole; `group_rejectors` gives the events that it waits for instead."""
