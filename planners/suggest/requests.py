"""Build the steps of `suggest` that lower a resource request, and estimate the largest request that fits.

Each step starts at the smallest allowed request. If it gets the pending pod placed, the search raises the
amount again as far as it can. The estimate is only the starting point of that search, and does not affect the
result. `Step` explains the fields of a step.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from dataclasses import replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...diagnosis.edits import Edit, at, in_turn, on_pods
from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.index.shortfalls import format_rounded_amount
from ...framework.state.state import State
from ...models.fix_ranking import OVERCOMMIT
from ...models.inputs import step_costs
from ...models.kubernetes.requests import pod_requests
from ...models.lifecycle.limit_ranges import range_violations
from .step import RequestRange, Step
from .templates import after_resuming, injected_containers

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...framework.index.podinfo import PodInfo
    from ...models.kubernetes.pod import Pod, PodTemplateSpec
    from ...models.snapshot import Snapshot
    from .step import StepInputs


_UNITS: Final = {"cpu": Fraction(1, 1000), "memory": Fraction(2**20), "ephemeral-storage": Fraction(2**20)}
"""The resources whose requests may be lowered. Suggested amounts are multiples of their units.

Amounts in this module are in cores or bytes, as in manifests.
"""


def _scale(resource: str) -> int:
    """Return the factor from an amount to the integers of `Cluster`, which counts millicores."""
    return 1000 if resource == "cpu" else 1


def request_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield one step for each resource that the pods of a class request."""
    for info in inputs.subject.representatives:
        yield from _lowering_steps(inputs, info)


def _lowering_steps(inputs: StepInputs, info: PodInfo) -> Iterator[Step]:
    # A request may fall to this fraction of its value. Its fixed part (see `_amounts`) is not lowered.
    min_share = inputs.costs.request
    resumed = after_resuming(inputs.snapshot, info.pod).get(info.key)
    for resource, unit in _UNITS.items():
        requested, fixed_part = _amounts(inputs, info, resource)
        min_amount = fixed_part + (requested - fixed_part) * min_share
        min_units = math.ceil(min_amount / unit)
        max_units = math.ceil(requested / unit) - 1  # the largest multiple below the current request
        if resumed:  # the step edits a newer template, whose request it must not raise
            newer = Fraction(pod_requests(resumed).get(resource, 0), _scale(resource))
            max_units = min(max_units, math.ceil(newer / unit) - 1)
        if units := _admitted(inputs, info, resource, range(min_units, max_units + 1)):
            template = Step(
                kind=step_costs.REQUEST,
                object=inputs.class_name(info),
                text="",  # set with the amount
                series=f"{step_costs.REQUEST} {info.key} {resource}",
                subject_only=True,
                request=RequestRange(pod=info.index, resource=resource, units=units),
                via_controller=bool(info.pod.spec.queueing and info.pod.spec.queueing.charges),
                drawback=OVERCOMMIT if resource == "memory" and _reserves_its_limit(info.pod) else None,
            )
            yield with_amount(inputs, template, units[0])


def _reserves_its_limit(pod: Pod) -> bool:
    amounts = (item.resources for item in pod.spec.containers)
    return any(0 < each.requests.get("memory", 0) == each.limits.get("memory") for each in amounts)


def _amounts(inputs: StepInputs, info: PodInfo, resource: str) -> tuple[Fraction, Fraction]:
    """Return a pod's request for a resource, and its fixed part: overhead and injected sidecars."""
    row = inputs.subject.cluster.resources.index(resource)
    requested = Fraction(int(info.request[row]), _scale(resource))
    spec, injected = info.pod.spec, injected_containers(inputs.snapshot, info.pod)
    running = (*spec.containers, *(item for item in spec.init_containers if item.restart_policy == "Always"))
    sidecars = sum(item.resources.requests.get(resource, 0) for item in running if item.name in injected)
    return requested, spec.overhead.get(resource, Fraction(0)) + sidecars


def with_amount(inputs: StepInputs, step: Step, n_units: int) -> Step:
    """Return a copy of a step that lowers the request to `n_units` times its resource's unit."""
    assert step.request is not None
    resource = step.request.resource
    info = inputs.subject.cluster.pods[step.request.pod]
    requested, new_amount = _amounts(inputs, info, resource)[0], n_units * _UNITS[resource]
    edit = _lowering(inputs, info, resource, new_amount)
    text = (
        f"request {_formatted(resource, new_amount)} {resource} instead of {_formatted(resource, requested)}"
    )
    if len(parts := _parts(edit(info.pod), resource)) > 1:
        text += f" in total: {', '.join(parts)}"
    elif _is_default(inputs.owners.template(info.pod), resource):
        text += ", which is a default from a limit or from admission"
    return replace(step, text=text, lift=on_pods(inputs.subject.keys_of_class(info), edit))


def _is_default(template: PodTemplateSpec | None, resource: str) -> bool:
    """Whether the template of a pod with one container requests none of a resource."""
    if template is None or template.spec.resources or len(template.spec.containers) != 1:
        return False
    return not any(
        resource in c.resources.requests for c in (*template.spec.containers, *template.spec.init_containers)
    )


def _formatted(resource: str, amount: Fraction) -> str:
    return format_rounded_amount(resource, int(amount * _scale(resource)))


def _parts(pod: Pod, resource: str) -> list[str]:
    """Name each amount that a pod's request is made of, since no single field holds the total."""
    spec = pod.spec
    parts = (
        *((f"container {item.name}", item.resources.requests) for item in spec.containers),
        *((f"init container {item.name}", item.resources.requests) for item in spec.init_containers),
        ("RuntimeClass overhead", spec.overhead),
    )
    return [f"{name} {_formatted(resource, each[resource])}" for name, each in parts if each.get(resource)]


def _lowering(inputs: StepInputs, info: PodInfo, resource: str, new_amount: Fraction) -> Edit:
    """Return the edit that scales a pod's request down to an amount, except in injected containers.

    If an init container decides the request, the main containers are lowered only as far as they must be.
    """
    spec, scale = info.pod.spec, _scale(resource)
    injected = injected_containers(inputs.snapshot, info.pod)
    requested, fixed_part = _amounts(inputs, info, resource)
    running = (*spec.containers, *(item for item in spec.init_containers if item.is_sidecar))
    own = sum(item.resources.requests.get(resource, 0) for item in running if item.name not in injected)

    def lower(total: Fraction | int) -> Edit:
        factor = min((new_amount - fixed_part) / total, Fraction(1)) if total else Fraction(1)

        def scaled(amounts: Mapping[str, Fraction]) -> Mapping[str, Fraction]:
            if resource not in amounts:
                return amounts
            # Round down to whole millicores or bytes.
            return {**amounts, resource: Fraction(math.floor(amounts[resource] * factor * scale), scale)}

        return at("resources.requests", scaled)

    def of_containers(edit: Edit) -> Edit:
        return lambda items: tuple(item if item.name in injected else edit(item) for item in items)

    whole = lower(requested - fixed_part)
    edits = at("init_containers", of_containers(whole)), at("containers", of_containers(lower(own)))
    return at("spec", in_turn(whole, *edits))


def _admitted(inputs: StepInputs, info: PodInfo, resource: str, units: range) -> range:
    """Return those numbers of units with which the LimitRanges admit a pod as they do today."""
    ranges = [item for item in inputs.snapshot.limit_ranges if item.namespace == info.namespace]
    if not ranges:
        return units
    known = set(range_violations(info.pod, ranges))

    def is_admitted(n_units: int) -> bool:
        edit = _lowering(inputs, info, resource, n_units * _UNITS[resource])
        return known.issuperset(range_violations(edit(info.pod), ranges))

    return units[bisect_left(units, True, key=is_admitted) :]


# -- estimate --


def estimate_largest_request(
    inputs: StepInputs, request: RequestRange, snapshot: Snapshot, placed: Iterable[tuple[str, str]] = ()
) -> int:
    """Return the largest of `request.units` with which the pods fit in free capacity, or else the first.

    Parameters
    ----------
    request : RequestRange
    snapshot : Snapshot
        The round in which the request is lowered to its minimum.
    placed : iterable of (pod, node)
        Pending pods that take capacity first, unless they belong to the subject.
    """
    base = inputs.subject.cluster
    cluster = build_cluster(snapshot, like=base)
    i = cluster.pod_index[base.pods[request.pod].key]
    group = inputs.subject.group if inputs.subject.whole else None
    # A gang needs enough copies of the pod to reach its minCount.
    copies = 1 if group is None else max(1, (group.min_count or 1) - len(group.running))
    requested = np.array(cluster.pods[i].request)
    free: Any = cluster.allocatable - State.initial(cluster).requested
    for key, node in placed:
        if key not in inputs.subject.keys and key in cluster.pod_index and node in cluster.node_index:
            free[:, cluster.node_index[node]] -= cluster.pods[cluster.pod_index[key]].request
    row = cluster.resources.index(request.resource)
    # The nodes that pass the static filters, and have enough of the other resources.
    fits = framework_for(cluster, i).static_mask(i)
    for r in np.flatnonzero(requested).tolist():
        if r != row:
            fits = fits & (free[r] >= requested[r])
    scaled_unit = int(_UNITS[request.resource] * _scale(request.resource))
    free_units = np.maximum(free[row][fits] // scaled_unit, 0)
    # Bisect for the largest request of which the nodes hold enough copies.
    larger = request.units[1:]
    return request.units[bisect_left(larger, True, key=lambda n: int((free_units // n).sum()) < copies)]
