"""Reorder the steps of a drain, rebalance or consolidation so that a script can apply them.

A StatefulSet recreates its pods in the order of their ordinals. If cordons instead of scheduling gates direct
the recreated pods to their nodes, only one pod can move at a time.

In a step, `mark` starts a pod's eviction, `leave` waits until it is gone, and `bind` places its replacement.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.moves import MoveStep

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...models.results.execution import InvolvedPod


def pods_by_step_name(pods: Iterable[InvolvedPod]) -> dict[str, InvolvedPod]:
    """Index pods by their own names and by those of their replacements."""
    return {key: pod for pod in pods for key in (pod.pod, pod.replacement) if key}


def workload_of(pod: InvolvedPod) -> str:
    """Return the pod's controller as `namespace/Kind/name`."""
    return f"{pod.pod.partition('/')[0]}/{pod.owner}"


def in_creation_order(steps: Iterable[MoveStep], pods: Iterable[InvolvedPod]) -> Iterator[MoveStep]:
    """Yield the steps, delaying a StatefulSet pod's binding until all lower ordinals are bound.

    The controller does not recreate the pod before that.
    """
    by_name = pods_by_step_name(pods)
    awaiting_recreation: set[InvolvedPod] = set()
    delayed: dict[InvolvedPod, MoveStep] = {}
    for step in steps:
        if step.mark and by_name[step.mark].ordinal is not None:
            awaiting_recreation.add(by_name[step.mark])
        if not step.bind or by_name[step.bind] not in awaiting_recreation:
            yield step
            continue
        pod = by_name[step.bind]
        delayed[pod] = step
        siblings = (other for other in awaiting_recreation if workload_of(other) == workload_of(pod))
        for sibling in sorted(siblings, key=lambda other: other.ordinal or 0):
            if sibling not in delayed:
                break
            awaiting_recreation.remove(sibling)
            yield delayed.pop(sibling)


def one_at_a_time(steps: Sequence[MoveStep], pods: Iterable[InvolvedPod]) -> Iterator[MoveStep]:
    """Yield the steps with each eviction delayed as far as possible.

    An eviction comes just before its replacement's binding, or before its node is uncordoned. The new order
    may be invalid, so the caller must replay it.
    """
    by_name = pods_by_step_name(pods)
    node_of = {pod: pod.node for pod in by_name.values()}
    delayed: dict[InvolvedPod, str] = {}  # pods whose eviction is held back, with their names in the steps

    def eviction_of(pod: InvolvedPod) -> tuple[MoveStep, MoveStep]:
        name = delayed.pop(pod)
        return MoveStep(mark=name), MoveStep(leave=name)

    for step in steps:
        if step.mark:
            delayed[by_name[step.mark]] = step.mark
            continue
        if step.leave and by_name[step.leave] in delayed:
            continue  # `eviction_of` yields it later, together with its mark
        if step.bind and step.node:
            pod = by_name[step.bind]
            if pod in delayed:
                yield from eviction_of(pod)
            node_of[pod] = step.node  # a rolling drain may evict it again from there
        elif step.uncordon:
            for pod in [pod for pod in delayed if node_of[pod] == step.uncordon]:
                yield from eviction_of(pod)
        yield step
