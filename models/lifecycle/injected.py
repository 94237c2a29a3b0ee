"""Give a new pod the changes that admission webhooks would make, such as injected sidecars.

Webhooks cannot be run here. Their changes are inferred by comparing a *sibling*, an existing pod of the same
workload, with the template that it was created from.
"""

from __future__ import annotations

from fractions import Fraction
from typing import Final

from ..kubernetes.annotations import VPA_UPDATES
from ..kubernetes.pod import Container, Pod, PodSpec
from .daemons import is_daemon
from .owners import with_spec

# Spec fields that are copied from the sibling if neither the new pod nor the template sets them.
_COPIED_IF_UNSET: Final = (
    "affinity",
    "topology_spread_constraints",
    "overhead",
    "runtime_class_name",
    "resources",
    "resource_claims",
    "scheduler_name",
)
_UNSET: Final = PodSpec()


def with_injected(pod: Pod, sibling: Pod, base: PodSpec) -> Pod:
    """Apply to a new pod the differences between `sibling` and its template `base`."""
    spec, observed = pod.spec, sibling.spec
    fields = {
        name: getattr(observed, name)
        for name in _COPIED_IF_UNSET
        if getattr(spec, name) == getattr(base, name) == getattr(_UNSET, name)
    }
    selector = {key: value for key, value in observed.node_selector.items() if key not in base.node_selector}
    tolerations = [
        item for item in observed.tolerations if item not in (*base.tolerations, *spec.tolerations)
    ]
    return with_spec(
        pod,
        **fields,
        containers=_merged_containers(spec.containers, observed.containers, base.containers, sibling),
        init_containers=_merged_containers(
            spec.init_containers, observed.init_containers, base.init_containers, sibling
        ),
        node_selector=selector | spec.node_selector,
        tolerations=(*spec.tolerations, *tolerations),
        # The controller that removed the sibling's gates will remove them again.
        scheduling_gates=tuple(
            gate
            for gate in spec.scheduling_gates
            if gate in observed.scheduling_gates or gate not in base.scheduling_gates
        ),
    )


def _merged_containers(
    desired: tuple[Container, ...], observed: tuple[Container, ...], base: tuple[Container, ...], sibling: Pod
) -> tuple[Container, ...]:
    """Return the new pod's containers, with the containers and resources that were added to the sibling.

    `desired` are the new pod's containers, `observed` the sibling's, and `base` those of its template.
    """
    new = {item.name: item for item in desired}
    running = {item.name: item for item in observed}
    original = {item.name: item for item in base}
    if original.keys() - running.keys():  # the sibling is from another revision
        return desired
    for name in new.keys() & original.keys():
        current = new[name].resources
        actual = running[name].resources
        stated = original[name].resources
        resources = {
            "requests": _merged_amounts(
                current.requests, actual.requests, stated.limits | stated.requests, sibling
            ),
            "limits": _merged_amounts(current.limits, actual.limits, stated.limits, sibling),
        }
        new[name] = new[name].model_copy(update={"resources": current.model_copy(update=resources)})
    removed_from_template = original.keys() - new.keys()
    return tuple(item for name, item in (running | new).items() if name not in removed_from_template)


def _merged_amounts(
    current: dict[str, Fraction], actual: dict[str, Fraction], stated: dict[str, Fraction], sibling: Pod
) -> dict[str, Fraction]:
    """Merge the sibling's requests or limits (`actual`) into the new pod's (`current`).

    `stated` are those of the sibling's template. A value in the template usually wins, because the sibling
    may have been resized in place.
    """
    autoscaled = VPA_UPDATES in sibling.metadata.annotations
    merged = dict(current)
    for name, amount in actual.items():
        if current.get(name) != stated.get(name):  # the template has changed since the sibling was created
            continue
        if name not in current or autoscaled or (is_daemon(sibling) and amount > current[name]):
            merged[name] = amount
    return merged
