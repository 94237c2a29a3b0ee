"""Apply a scheduler's decision about a pod to the simulated cluster: bind, nominate or requeue it.

`item` is the pod that was popped from the queue for the attempt. An attempt that does not bind it is recorded
as *wasted*. While its victims are being removed, a preemptor is *gated*: its uid is in
`queue.preempting`, and it is not tried again.

Source: kube-scheduler 1.34.1 schedule_one.go (handleSchedulingFailure), framework/preemption/preemption.go
(prepareCandidateAsync); KEP-4664.
"""

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Final

from ..framework.cycle.cycle import find_node, run_post_filter
from ..framework.cycle.preemption import preempt
from ..framework.cycle.runtime import framework_for
from ..framework.definitions import names
from ..framework.definitions.status import Code
from ..framework.dra.allocation import Allocation
from ..framework.events.changes import identity
from ..framework.queue.queued_pod import QueuedPod
from ..framework.state.state import NO_ALLOCATIONS
from ..models.kubernetes.meta import Condition
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.policy import PodDisruptionBudget
from .claims import ClaimController
from .disruptions import Disruptions
from .reserve import Reservations
from .world import World

# `World.bind` copies this condition for each pod, and fills in the time. If the time is already in pydantic's
# `model_fields_set`, those copies can share that set, which saves memory.
_IS_SCHEDULED: Final = Condition(type="PodScheduled", status="True").model_copy(
    update={"last_transition_time": None}
)

#: Outcomes of attempts, as upstream's metric has them.
SCHEDULED, UNSCHEDULABLE, ERROR = "scheduled", "unschedulable", "error"


class Effects:
    """Applies a scheduler's decisions to the simulated cluster.

    Parameters
    ----------
    world : World
    disruptions : Disruptions
    claims : ClaimController
    """

    def __init__(self, world: World, disruptions: Disruptions, claims: ClaimController) -> None:
        self.world = world
        self.disruptions = disruptions
        self.claims = claims
        self._reservations = Reservations(world)

    # -- a pod's attempt ends ------------------------------------------------------------

    def reserve(self, bindings: Sequence[tuple[QueuedPod, str]]) -> bool:
        """Run Reserve for pods that bind together; if a plugin refuses, requeue all and return False."""
        refusals = self._reservations.refusals([(item.key, node) for item, node in bindings])
        if not refusals:
            return True
        awaited = {status.plugin for status in refusals.values() if status.code is not Code.ERROR}
        for item, _ in bindings:
            status = refusals.get(item.key)
            if status is None:
                self.reject(
                    item, (), "another pod of its group was not reserved", error=False, awaited=awaited
                )
            elif status.code is Code.PENDING:
                self.reject(item, (), status.message, pending=(status.plugin,))
            else:
                self.reject(item, () if status.code is Code.ERROR else (status.plugin,), status.message)
        return False

    def bind(
        self, item: QueuedPod, node: str, allocations: Mapping[str, Allocation] = NO_ALLOCATIONS
    ) -> bool:
        """Bind a pod; return whether that was still possible."""
        world = self.world
        pod = world.pod(item.key, item.uid)
        if pod is None or pod.spec.node_name:
            world.queue.done(item)
            return False
        if world.node(node) is None:
            self.reject(item, (), f'binding rejected: node "{node}" is gone')
            return False
        fallback_keys = world.index.fallback_keys(pod)
        metrics = world.record.metrics
        metrics.attempts[SCHEDULED] += 1
        metrics.scheduled_after_flush += item.was_flushed
        started = item.initial_attempt if item.initial_attempt is not None else world.clock.now
        seconds_to_bind = (world.clock.now - started) / 1e9
        metrics.observe_binding(item.attempts, seconds_to_bind)
        if world.record.sink is not None:
            world.record.write("Attempt", pod=pod.key, attempt=item.attempts, result=SCHEDULED, node=node)
        if fallback_keys:
            world.record.fallbacks += 1
            metrics.fallbacks.update(world.index.shapes.criteria_met(pod))
            world.record.write(
                "Fallback",
                pod=pod.key,
                node=node,
                topologyKeys=fallback_keys,
                criteria=sorted(world.index.shapes.criteria_met(pod)),
            )
        if (pod.spec.resource_claims or allocations) and world.index.reserves_claims(pod):
            self.claims.reserve(pod, allocations)
        # It does not return to the queue, so the events of its binding need not be kept for it.
        world.queue.done(item)
        world.bind(pod, node, _IS_SCHEDULED)
        return True

    def wait_for_driver(self, item: QueuedPod, allocations: Mapping[str, Allocation]) -> None:
        """Requeue a pod until a driver allocates its claims: Reserve returned Pending (KEP-4247)."""
        world = self.world
        message = "waiting for the driver to allocate the claims"
        self.reject(item, (), message, pending=(names.DYNAMIC_RESOURCES,))
        for key, allocation in allocations.items():
            world.agenda.after(world.delays.driver, partial(self.claims.prepare, key, allocation))

    def reject(
        self,
        item: QueuedPod,
        plugins: Collection[str],
        message: str,
        *,
        keeps_nomination: bool = False,
        nominated: str | None = None,
        pending: Collection[str] = (),
        error: bool | None = None,
        awaited: Collection[str] = (),
        is_guarded: bool | None = None,
    ) -> None:
        """Requeue a pod that was not bound.

        `plugins` are the plugins that rejected it, and `pending` those that returned Pending. If both are
        empty, the attempt counts as an error, unless `error` is False, as for a pod that waits for its group.
        The events of the `awaited` plugins retry it too, although they did not reject it.
        `is_guarded` is the flag of its cycle. A round runs none, so by default it is computed.
        """
        world = self.world
        if is_guarded is None:
            is_guarded = bool(plugins) and not (nominated or keeps_nomination) and self._is_guarded(item)
        world.record.metrics.guarded_preemptions += is_guarded
        error = not (plugins or pending) if error is None else error
        result = ERROR if error else UNSCHEDULABLE
        world.record.metrics.attempts[result] += 1
        world.record.wasted += 1
        world.record.write(
            "Attempt",
            pod=item.key,
            attempt=item.attempts,
            result=result,
            plugins=sorted({*plugins, *pending}),
            message=message,
        )
        self._requeue(
            item,
            plugins,
            message,
            nominated,
            keeps_nomination=keeps_nomination,
            pending=pending,
            error=error,
            awaited=awaited,
        )

    def nominate(
        self,
        item: QueuedPod,
        node: str,
        victims: Sequence[Pod],
        plugins: Collection[str],
        message: str,
        awaited: Collection[str] = (),
    ) -> None:
        """Nominate a pod to a node and have the victims removed there; `awaited` is as in `reject`."""
        world = self.world
        world.record.metrics.attempts[UNSCHEDULABLE] += 1
        world.record.wasted += 1
        world.record.write(
            "Attempt",
            pod=item.key,
            attempt=item.attempts,
            result="nominated",
            node=node,
            victims=[victim.key for victim in victims],
            plugins=sorted(plugins),
        )
        world.queue.preempting.add(item.uid)
        self._clear_lower_nominations(node, item.pod)
        self._requeue(item, plugins, message, node, awaited=awaited)
        uid, key = item.uid, item.key
        world.agenda.after(
            world.delays.preemption, lambda: self._evict_victims(key, uid, node, victims, {node})
        )

    def _requeue(
        self,
        item: QueuedPod,
        plugins: Collection[str],
        message: str,
        node: str | None,
        *,
        keeps_nomination: bool = False,
        pending: Collection[str] = (),
        error: bool = False,
        awaited: Collection[str] = (),
    ) -> None:
        """Return a pod to the queue, and write its PodScheduled condition and its nominated `node`."""
        world = self.world
        world.record.metrics.rejections.update({*plugins, *pending})
        world.queue.fail(item, (*plugins, *awaited), pending)
        pod = world.pod(item.key, item.uid)
        if pod is None or pod.spec.node_name:
            return
        reason = "SchedulerError" if error else "Unschedulable"
        condition = Condition(type="PodScheduled", status="False", reason=reason, message=message)
        if keeps_nomination:
            node = pod.status.nominated_node_name
        world.edit(pod, conditions=[condition], nominated_node_name=node)

    # -- preemption ------------------------------------------------------------

    def _is_guarded(self, item: QueuedPod) -> bool:
        """Whether a guard would stop a pod's preemption now (KEP-4664)."""
        world = self.world
        if not world.objects.by_key(PodDisruptionBudget):
            return False
        cluster, state = world.index.current()
        if item.priority <= cluster.lowest_priority or not world.index.is_indexed(item.key):
            return False
        i = world.index.index_of(item.key)
        framework = framework_for(cluster, i)
        cycle = find_node(framework, state, i)
        if cycle.outcome != "bound" and not cycle.error:
            run_post_filter(framework, state, cycle, self.disruptions.pdb_tracker(cluster))
            cycle.message(cluster.n_nodes)  # it makes the remaining dry runs
        return cycle.is_guarded

    def _clear_lower_nominations(self, node: str, preemptor: Pod) -> None:
        """Withdraw the nominations of lower-priority pods to a node."""
        for other in self.world.queue.nominator.pods_on(node):
            if other.priority < preemptor.priority:
                current = self.world.pod(other.key, identity(other))
                if current is not None and current.status.nominated_node_name:
                    self.world.edit(current, nominated_node_name=None)

    def _evict_victims(
        self, key: str, uid: str, node: str, victims: Sequence[Pod], tried_nodes: set[str]
    ) -> None:
        """Remove the victims of the preemptor with this key and uid, and ungate it.

        It is ungated just before the last removal, so that the event of that removal can requeue it.
        If an eviction is refused, preempt on a node outside `tried_nodes` instead.
        """
        world = self.world
        preemptor = world.pod(key, uid)
        if preemptor is None or preemptor.spec.node_name:
            world.queue.preempting.discard(uid)
            return
        remaining = [
            v for v in victims if (current := world.pod(v.key, v.metadata.uid)) and not current.is_terminating
        ]
        for k, victim in enumerate(remaining):
            if k == len(remaining) - 1:
                world.queue.preempting.discard(uid)
            if not self.disruptions.preempt(
                victim, preemptor, guarded=self.may_not_violate_pdbs(victim, preemptor)
            ):
                world.record.metrics.guarded_preemptions += self.may_not_violate_pdbs(victim, preemptor)
                world.queue.preempting.add(uid)  # in case it was just ungated: its preemption goes on
                self._preempt_elsewhere(key, uid, tried_nodes)
                return
        world.queue.preempting.discard(uid)  # in case no victim was left to remove
        victims_remain = any(world.pod(v.key, v.metadata.uid) is not None for v in victims)
        if not victims_remain:  # no further deletion will requeue it
            world.queue.activate([preemptor])

    def may_not_violate_pdbs(self, victim: Pod, preemptor: Pod) -> bool:
        """Whether a preemptor may not break a victim's budgets (KEP-4664)."""
        guard = victim.spec.allow_disruption_by_priority_greater_than_or_equal
        return (
            guard is not None
            and self.world.gates.enabled("DisruptionPolicyInPriorityClass")
            and preemptor.priority < guard
        )

    def _preempt_elsewhere(self, key: str, uid: str, tried_nodes: set[str]) -> None:
        """Choose another node after the eviction API refused a guarded victim; else the pod backs off."""
        world = self.world
        preemptor = world.pod(key, uid)
        assert preemptor is not None
        cluster, state = world.index.current()
        i = world.index.index_of(key)
        framework = framework_for(cluster, i)
        result = framework.filter_all(state, i, nominated=True)
        skipped = {cluster.node_index[name] for name in tried_nodes if name in cluster.node_index}
        preemption = preempt(framework, state, i, result, self.disruptions.pdb_tracker(cluster), skipped)
        if preemption.best is None:
            world.record.write("PreemptionGivenUp", pod=key)
            world.queue.preempting.discard(uid)
            preemptor = world.edit(preemptor, nominated_node_name=None)
            # The next attempt may find the same victims, and the API may refuse them again, so back off.
            world.queue.retry_after_error(preemptor)
            return
        node = cluster.node_names[preemption.best.node]
        victims = [cluster.pods[j].pod for j in preemption.best.victims]
        self._clear_lower_nominations(node, preemptor)
        world.edit(preemptor, nominated_node_name=node)
        self._evict_victims(key, uid, node, victims, {*tried_nodes, node})
