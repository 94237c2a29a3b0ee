"""Translate the steps of a drain, rebalance or consolidation into calls of the script's functions.

These operations cannot refer to pods by name, because the replacements do not exist yet. Instead, a pod and
its successive replacements share a *slot*, which is the pod's index in `execution.pods`.

A replacement is *steered* to its planned node, either with a scheduling gate or by temporarily closing
(*holding*) nodes to kube-scheduler.

Pods move in *batches*: a run of evictions, and the bindings that follow it. In a `MoveStep`, `mark` starts a
pod's eviction, `leave` means that it is gone, and `bind` places a pod. A binding's *blockers* are the evicted
pods that must be gone before it. MAINTAIN is the user's command that services an emptied node.

Each operation calls a function of this package's `.sh` files, with these arguments:

    evict SLOT NODE gate|hold|none DELAYED   DELAYED=1: the pod runs until its own blockers are gone
    place SLOT NODE HELD BLOCKER_SLOT...     bind a replacement; HELD=1: reopen the held node for it
    admit SLOT NODE HELD BLOCKER_SLOT...     the same for a pending pod that has no gate
    await_gone SLOT UID                      wait for a pod that is already terminating
    settle NAMESPACE...                      run the batch, which the four above only fill
    check_nodes BATCH NODE...                check that the steps from this batch on still fit
    gate WORKLOAD...                         gate the new pods of these workloads, and of no others
    hold NODE..., unhold NODE...             close or reopen nodes; all nodes if none is given
    cordon, uncordon, retire, maintain       each takes nodes
    stop_pod NAMESPACE/NAME UID              evict a pod that gets no replacement
    deallocate NAMESPACE CLAIM               release the devices of a ResourceClaim
    defer                                    only report the pods that are left to their queue
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

from ...models.kubernetes.workload_kinds import BUILT_IN_KINDS, UNKNOWN_KIND
from ...outcomes.applying.deferred import deferral
from .ordering import in_creation_order, one_at_a_time, pods_by_step_name, workload_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ...models.moves import MoveStep
    from ...models.results.execution import Execution, InvolvedPod

Steering = Literal["gates", "cordons"]

BATCH_ACTIONS: Final = frozenset(("evict", "place", "admit", "await_gone", "settle"))
"""Operations that fill a batch, and `settle`, which runs it."""


@dataclass(frozen=True)
class Moves:
    """The part of a drain, rebalance or consolidation answer that is applied.

    Attributes
    ----------
    deferred : frozenset of str
        The pods that stay pending until Kueue or Volcano admits them.
    exact : bool
        Whether the script fails if a pod lands on another node than planned. `move_script` passes it on.
    """

    instance: str
    steps: tuple[MoveStep, ...]
    execution: Execution
    steering: Steering = "gates"
    deferred: frozenset[str] = frozenset()
    exact: bool = False


class Operation(NamedTuple):
    """A call of a function of the script, and its description."""

    action: str
    description: str
    arguments: tuple[str, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return the operation as a JSON value."""
        return {"action": self.action, "about": self.description, "arguments": list(self.arguments)}


def _is_terminating(pod: InvolvedPod) -> bool:
    """Whether a pod is leaving by itself. Any other is pending (no `node`) or moves (has a `replacement`)."""
    return bool(pod.node) and not pod.replacement


def can_recreate_with_gate(pod: InvolvedPod) -> bool:
    """Whether a pod is pending, and can be deleted and recreated with a scheduling gate at no cost.

    That excludes the pods of a Job, which would count the deletion as a failure.
    """
    return not pod.node and BUILT_IN_KINDS.get(pod.owner.partition("/")[0], UNKNOWN_KIND).has_replicas


def gated_workloads(moves: Moves) -> list[str]:
    """Return the controllers whose new pods get the scheduling gate at some time."""
    pods = moves.execution.pods if moves.steering == "gates" else ()
    recreated = {workload_of(pod) for pod in pods if pod.replacement or can_recreate_with_gate(pod)}
    return sorted(recreated - moves.execution.unsteered.keys())


def operations_of(moves: Moves) -> list[Operation]:
    """Return the operations that follow the script's checks, in order."""
    return MoveOperations(moves).operations


def _shell_flag(value: bool) -> str:
    return "1" if value else "0"


class MoveOperations:
    """Translates moves into operations when it is constructed.

    Attributes
    ----------
    operations : list of Operation
    step_records : list of tuple
        The records from which the script checks that the remaining batches fit (`stale.awk`). Each has one of
        the forms `step|BATCH|leave|SLOT`, `step|BATCH|bind|SLOT|NODE` and `step|BATCH|clear|NODE`.
    """

    def __init__(self, moves: Moves) -> None:
        self._execution = execution = moves.execution
        pods = execution.pods
        self._gated = frozenset(gated_workloads(moves))
        self._holds_all = moves.steering == "cordons"  # every node is held while pods move
        self._by_name = pods_by_step_name(pods)
        self._slots = {pod: str(slot) for slot, pod in enumerate(pods)}
        self._location = {pod: pod.node for pod in pods}
        # For each binding, as (pod, node): the pods that must be gone first.
        self._blockers: dict[tuple[str, str], set[str]] = defaultdict(set)
        for binding in execution.blocked or ():
            self._blockers[binding.pod, binding.node].update(binding.by)
        self._draining = set(execution.emptied)
        self._held: set[str] = set()  # Nodes that are closed to keep pending pods off their freed capacity.
        self._in_transit: set[InvolvedPod] = set()  # Pods that are evicted and not yet placed.
        self._batch_pods: list[InvolvedPod] = []  # The pods with an operation in the current batch.
        self._batch_number = 0  # Batch 0 is that of `_prepare`.
        self.operations: list[Operation] = []
        self.step_records: list[tuple[str, ...]] = []
        self._translate(moves)

    def _translate(self, moves: Moves) -> None:
        """Add all operations: cordon the nodes to empty, move the pods batch by batch, and verify."""
        execution = self._execution
        pods = execution.pods
        self._add_for_names("cordon", "cordon {}", execution.emptied)
        self._prepare()
        steps = one_at_a_time(moves.steps, pods) if self._holds_all else moves.steps
        # `_prepare` has already waited for these pods. Their steps would only split a run of bindings.
        terminating = {pod.pod for pod in pods if _is_terminating(pod)}
        steps = (step for step in in_creation_order(steps, pods) if step.leave not in terminating)
        vacating: list[MoveStep] = []  # the steps since the last binding
        for is_binding, run in groupby(steps, lambda step: bool(step.bind)):
            if is_binding:
                self._translate_run(vacating, list(run))
                vacating = []
            else:
                vacating = list(run)
        self._translate_run(vacating, [])
        self._stop_pods_on(execution.emptied)
        self._add_for_names("retire", "verify that {} ended empty, and keep the cordon", execution.emptied)
        if moves.deferred:
            self._add("defer", deferral(moves.deferred))

    def _add(self, action: str, description: str, *arguments: str) -> None:
        self.operations.append(Operation(action, description, arguments))

    def _add_for_names(
        self, action: str, description: str, names: Iterable[str | None], *, leading: Sequence[str] = ()
    ) -> None:
        """Add one operation on some nodes or workloads, unless there are none.

        Its arguments are `leading` and then the names, which also replace `{}` in the description.
        """
        if distinct := sorted(set(filter(None, names))):
            self._add(action, description.format(", ".join(distinct)), *leading, *distinct)

    def _add_to_batch(self, action: str, description: str, pod: InvolvedPod, *more: str) -> None:
        """Add an operation on a pod's slot to the current batch."""
        self._batch_pods.append(pod)
        self._add(action, description, self._slots[pod], *more)

    def _record_step(self, *fields: str) -> None:
        """Add a record to `step_records`."""
        self.step_records.append(("step", str(self._batch_number), *fields))

    def _steering(self, pod: InvolvedPod) -> str:
        """Return how the script steers a pod's replacement: "hold", "gate" or "none"."""
        if self._holds_all:
            return "hold"
        return "gate" if workload_of(pod) in self._gated else "none"

    def _prepare(self) -> None:
        """Add batch 0, which recreates pending pods with a gate and waits for terminating pods."""
        # With cordons, `_steering` is "hold", and no pod is recreated. With gates, it is "gate" for each pod
        # that can be recreated, since an answer that binds a pending pod has no unsteered workloads.
        to_recreate = [
            pod
            for pod in self._execution.pods
            if can_recreate_with_gate(pod) and self._steering(pod) == "gate"
        ]
        self._gate(to_recreate)
        for pod in to_recreate:
            self._in_transit.add(pod)
            description = f"evict pending pod {pod.pod}, so that it is recreated gated"
            self._add_to_batch("evict", description, pod, "", "gate", "0")  # no node, not delayed
        for pod in self._execution.pods:
            if _is_terminating(pod):
                self._record_step("leave", self._slots[pod])
                self._add_to_batch("await_gone", f"wait until {pod.pod} is gone", pod, pod.uid)
        self._settle()

    def _gate(self, pods: Iterable[InvolvedPod]) -> None:
        """Add the operation that gives the new pods of these pods' workloads a scheduling gate."""
        if workloads := self._gated.intersection(map(workload_of, pods)):
            # This operation replaces the previous `gate`. A StatefulSet that creates its pods in order (they
            # have an `ordinal`) may not have replaced a pod of an earlier batch yet, so it must stay gated.
            workloads |= {workload_of(pod) for pod in self._in_transit if pod.ordinal is not None}
            self._add_for_names("gate", "gate the new pods of {}", workloads & self._gated)

    def _settle(self) -> None:
        """End the current batch, unless it is empty."""
        if self._batch_pods:
            namespaces = sorted({pod.pod.partition("/")[0] for pod in self._batch_pods})
            self._add("settle", "wait until these pods are gone and the placed ones are ready", *namespaces)
            self._batch_pods.clear()

    def _translate_run(self, vacating: Sequence[MoveStep], bindings: Sequence[MoveStep]) -> None:
        """Translate a run of steps without bindings, and the bindings that follow."""
        evicted: list[InvolvedPod] = []
        for step in vacating:
            if step.mark:
                evicted.append(self._by_name[step.mark])
            elif step.cordon and step.cordon not in self._draining:
                self._draining.add(step.cordon)
                self._add_for_names("cordon", "cordon {}", [step.cordon])
            elif step.uncordon or step.deallocate:  # both need the evicted pods to be gone
                self._translate_batch(evicted, [])
                evicted = []
                if step.uncordon:
                    self._maintain(step.uncordon)
                elif step.deallocate:
                    self._add(
                        "deallocate",
                        f"deallocate ResourceClaim {step.deallocate}",
                        *step.deallocate.split("/"),
                    )
        self._translate_batch(evicted, bindings)

    def _stop_pods_on(self, nodes: Collection[str]) -> None:
        """Evict the pods that serve only one of these nodes, and so get no replacement."""
        for pod in (pod for pod in self._execution.stopped if pod.node in nodes):
            self._add(
                "stop_pod", f"evict {pod.pod} from {pod.node} once its operator allows it", pod.pod, pod.uid
            )

    def _maintain(self, node: str) -> None:
        """Add the operations that service an emptied node of a rolling drain, and return it to use."""
        self._draining.discard(node)
        self._record_step("clear", node)
        if self._holds_all and not self._in_transit:
            self._add("unhold", "reopen every node")
        self._stop_pods_on([node])
        self._add_for_names("maintain", "verify that {} is empty, and run MAINTAIN", [node])
        self._add_for_names("uncordon", "uncordon {}", [node])
        if node in self._held:
            self._held.remove(node)
            self._add_for_names("unhold", "reopen {}", [node])

    def _translate_batch(self, evicted: Sequence[InvolvedPod], bindings: Sequence[MoveStep]) -> None:
        """Add the operations of one batch: check, hold nodes, gate workloads, evict, place and settle."""
        if not evicted and not bindings:
            return
        self._batch_number += 1
        targets = {self._by_name[step.bind]: step.node for step in bindings if step.bind and step.node}
        leaving = set(evicted)
        blockers = {
            self._by_name[step.bind]: self._blockers_of(step, leaving) for step in bindings if step.bind
        }
        if evicted:
            self._add_for_names(
                "check_nodes",
                "check {} again, and that the remaining steps fit",
                targets.values(),
                leading=[str(self._batch_number)],
            )
        if self._holds_all:
            self._add("hold", "close every node to kube-scheduler")
        elif self._execution.contested:  # pending pods without a gate would take the freed capacity
            sources = {self._location[pod] for pod in evicted} - self._draining - self._held
            self._held |= sources
            self._add_for_names("hold", "close {} to keep pending pods away", sources)
        self._gate(evicted)
        self._add_evictions(self._in_binding_order(evicted, targets), self._delayable_pods(blockers))
        self._add_placements(targets, blockers)
        self._in_transit -= targets.keys()
        self._held.difference_update(targets.values())  # `place` and `admit` reopen their node
        self._location.update(targets)
        self._settle()

    def _add_evictions(self, pods: Iterable[InvolvedPod], delayed: Collection[InvolvedPod]) -> None:
        """Add an eviction for each pod. The `delayed` ones keep running until their blockers are gone."""
        for pod in pods:
            source = self._location[pod]
            self._in_transit.add(pod)
            self._record_step("leave", self._slots[pod])
            self._add_to_batch(
                "evict",
                f"evict {pod.pod} from {source}",
                pod,
                source,
                self._steering(pod),
                _shell_flag(pod in delayed),
            )

    def _add_placements(
        self, targets: Mapping[InvolvedPod, str], blockers: Mapping[InvolvedPod, set[InvolvedPod]]
    ) -> None:
        """Add the operation that puts each pod on its target node once its blockers are gone.

        That is "place" for the replacement of an evicted pod, and "admit" for a pod that is pending already.
        """
        for pod, node in targets.items():
            self._record_step("bind", self._slots[pod], node)
            is_unsteered = pod.replacement and self._steering(pod) == "none"
            description = (
                f"let kube-scheduler place the new {pod.pod}"
                if is_unsteered
                else f"steer {pod.pod} to {node}"
            )
            is_held = self._holds_all or node in self._held
            blocker_slots = sorted((self._slots[other] for other in blockers[pod]), key=int)
            action = "place" if pod in self._in_transit else "admit"
            self._add_to_batch(action, description, pod, node, _shell_flag(is_held), *blocker_slots)

    def _blockers_of(self, binding: MoveStep, evicted: set[InvolvedPod]) -> set[InvolvedPod]:
        """Return the evicted pods that must be gone before a binding; all, if the answer does not say."""
        if self._execution.blocked is None:
            return evicted
        keys = self._blockers[binding.bind or "", binding.node or ""]
        return {self._by_name[key] for key in keys if key in self._by_name} & evicted

    def _delayable_pods(self, blockers: Mapping[InvolvedPod, set[InvolvedPod]]) -> set[InvolvedPod]:
        """Return the pods that can keep running until their blockers are gone.

        Pods that wait for each other in a cycle cannot. Neither can members of groups, nor pods of workloads
        that must be bound in the planned order (`Execution.related`). `blockers` has the blockers of each pod
        that the batch binds.
        """
        waiting = {
            pod: others - {pod}
            for pod, others in blockers.items()
            if others - {pod} and not pod.grouped and workload_of(pod) not in self._execution.related
        }
        delayed: set[InvolvedPod] = set()
        # Repeatedly take the pods that wait for no other waiting pod. Those on or behind a cycle remain.
        while resolved := [pod for pod, others in waiting.items() if others.isdisjoint(waiting)]:
            delayed.update(resolved)
            waiting = {pod: others for pod, others in waiting.items() if pod not in delayed}
        return delayed

    @staticmethod
    def _in_binding_order(
        evicted: Sequence[InvolvedPod], targets: Iterable[InvolvedPod]
    ) -> Iterator[InvolvedPod]:
        """Yield the pods by workload, starting with the workload that is bound first."""
        workloads: dict[str, list[InvolvedPod]] = {workload_of(pod): [] for pod in (*targets, *evicted)}
        for pod in evicted:
            workloads[workload_of(pod)].append(pod)
        return (pod for pods in workloads.values() for pod in pods)
