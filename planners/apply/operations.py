"""Turn the steps of a move answer into operations, each a function of `moves.sh`.

Unlike the requests of a `solve` plan, they cannot name their objects: replacements do not exist yet. A pod
and its successive replacements share a *slot*, the pod's index in `execution.pods`.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from .deferred import deferral
from .ordering import by_step_name, in_creation_order, one_at_a_time, workload_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...models.moves import MoveStep
    from ...models.results.execution import Execution, InvolvedPod

Steering = Literal["gates", "cordons"]


@dataclass(frozen=True)
class Moves:
    """The part of a drain, rebalance or consolidation answer that is applied."""

    instance: str
    steps: tuple[MoveStep, ...]
    execution: Execution
    steering: Steering = "gates"
    deferred: frozenset[str] = frozenset()


class Operation(NamedTuple):
    """A call of a function of the script, and its description."""

    action: str
    about: str
    arguments: tuple[str, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return the operation as a JSON value."""
        return {"action": self.action, "about": self.about, "arguments": list(self.arguments)}


def is_disposable(pod: InvolvedPod) -> bool:
    """Whether a pod is pending and can be recreated with a gate for free. A Job would count a failure."""
    kind = pod.owner.partition("/")[0]
    return not pod.node and kind in ("ReplicaSet", "StatefulSet", "ReplicationController")


def gated_workloads(moves: Moves) -> list[str]:
    """Return the controllers whose new pods get the scheduling gate."""
    pods = moves.execution.pods if moves.steering == "gates" else ()
    return sorted({workload_of(pod) for pod in pods if pod.replacement or is_disposable(pod)})


def operations_of(moves: Moves) -> list[Operation]:
    """Return the operations that follow the script's checks, in order."""
    return list(_Translation(moves).operations())


def _on_nodes(action: str, about: str, nodes: Iterable[str | None]) -> Iterator[Operation]:
    if names := tuple(sorted(set(filter(None, nodes)))):
        yield Operation(action, about.format(", ".join(names)), names)


class _Translation:
    def __init__(self, moves: Moves) -> None:
        self._moves, self._execution = moves, moves.execution
        pods = moves.execution.pods
        self._gates = moves.steering == "gates"
        self._named = by_step_name(pods)
        self._slots = {pod: str(slot) for slot, pod in enumerate(pods)}
        self._location = {pod: pod.node for pod in pods}
        self._draining = set(moves.execution.emptied)
        self._reserved: set[str] = set()  # cordoned to keep pending pods away from freed capacity

    def operations(self) -> Iterator[Operation]:
        pods, emptied = self._execution.pods, self._execution.emptied
        if workloads := gated_workloads(self._moves):
            yield Operation("install_policy", f"gate the new pods of {', '.join(workloads)}")
        yield from _on_nodes("cordon", "cordon {}", emptied)
        if self._gates:
            for pod in filter(is_disposable, pods):
                yield self._on_pod("recreate", "evict pending pod {}, so that it is recreated gated", pod)
        else:
            yield Operation("cordon", "cordon every node: no other pod is scheduled until the end")
        steps = self._moves.steps if self._gates else one_at_a_time(self._moves.steps, pods)
        runs = [list(run) for _, run in groupby(in_creation_order(steps, pods), lambda s: bool(s.bind))]
        for run, following in zip(runs, [*runs[1:], []], strict=False):
            yield from self._place(run) if run[0].bind else self._vacate(run, following)
        yield from _on_nodes("retire", "verify that {} ended empty, and keep the cordon", emptied)
        if self._moves.deferred:
            yield Operation("defer", deferral(self._moves.deferred))

    def _on_pod(self, action: str, about: str, pod: InvolvedPod, *more: str) -> Operation:
        return Operation(action, about.format(pod.pod, *more), (self._slots[pod], *more))

    def _vacate(self, run: Sequence[MoveStep], following: Sequence[MoveStep]) -> Iterator[Operation]:
        if any(step.mark for step in run):
            yield from _on_nodes("check_nodes", "check {} again", (step.node for step in following))
        for step in run:
            if step.cordon and step.cordon not in self._draining:
                self._draining.add(step.cordon)
                self._reserved.discard(step.cordon)
                yield from _on_nodes("cordon", "cordon {}", [step.cordon])
            elif step.uncordon:
                self._draining.discard(step.uncordon)
                yield from _on_nodes("maintain", "verify that {} is empty, and run MAINTAIN", [step.uncordon])
                self._reserved.discard(step.uncordon)
                if self._gates:
                    yield from _on_nodes("uncordon", "uncordon {}", [step.uncordon])
            elif step.mark:
                pod = self._named[step.mark]
                source = self._location[pod]
                if (
                    self._gates
                    and self._execution.contested
                    and source not in self._draining | self._reserved
                ):
                    self._reserved.add(source)
                    yield from _on_nodes("cordon", "cordon {} to keep pending pods away", [source])
                yield self._on_pod("evict", "evict {} from {}", pod, source)
            elif step.leave:
                pod = self._named[step.leave]
                yield self._on_pod("await_gone", "wait until {} is gone", pod)
                if pod.devices:
                    yield self._on_pod("await_devices", "wait until the devices of {} are released", pod)
            elif step.deallocate:
                about = f"deallocate ResourceClaim {step.deallocate}"
                yield Operation("deallocate", about, tuple(step.deallocate.split("/")))

    def _place(self, run: Sequence[MoveStep]) -> Iterator[Operation]:
        """Nominate the whole batch, which reserves its capacity, then release the pods in order."""
        targets = {self._named[step.bind]: step.node for step in run if step.bind and step.node}
        self._location.update(targets)
        for pod, node in targets.items():
            if pod.ordinal is None:
                yield from self._nominate(pod, node)
        together = []
        for pod, node in targets.items():
            if pod.ordinal is not None:  # created only once its predecessor is ready
                yield from self._nominate(pod, node)
            if node in self._reserved or not self._gates:
                self._reserved.discard(node)
                yield from _on_nodes("uncordon", "uncordon {}", [node])
            if self._gates and self._is_recreated(pod):
                yield self._on_pod("release", "lift the gate of the new {}", pod)
            landing = self._on_pod("await_landing", "verify that {} lands on {}", pod, node)
            if pod.grouped:
                together.append(landing)
            else:
                yield landing
            if not self._gates:
                yield from _on_nodes("cordon", "cordon {}", [node])
        yield from together
        for pod in targets:
            yield self._on_pod("await_ready", "wait until {} is ready", pod)

    def _is_recreated(self, pod: InvolvedPod) -> bool:
        return bool(pod.replacement) or (self._gates and is_disposable(pod))

    def _nominate(self, pod: InvolvedPod, node: str) -> Iterator[Operation]:
        if self._is_recreated(pod):
            yield self._on_pod("await_replacement", "wait for the replacement of {}", pod)
        yield self._on_pod("nominate", "nominate {} to {}", pod, node)
