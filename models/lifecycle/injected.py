"""Give a new pod the changes that admission webhooks would make, such as injected sidecars.

Webhooks cannot be run here. Their changes are inferred by comparing a *sibling*, an existing pod of the same
workload, with the template that it was created from.

Throughout, `new` is a part of the new pod, `observed` is that part of the sibling, and `template` is that
part of the sibling's template.
"""

from __future__ import annotations

from fractions import Fraction
from typing import Final

from ..kubernetes.annotations import VPA_UPDATES
from ..kubernetes.pod import Container, Pod, PodSpec, ResourceRequirements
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


def with_injected(pod: Pod, sibling: Pod, template: PodSpec) -> Pod:
    """Apply to a new pod the differences between `sibling` and the `template` that it was created from."""
    new, observed = pod.spec, sibling.spec
    fields = {
        name: getattr(observed, name)
        for name in _COPIED_IF_UNSET
        if getattr(new, name) == getattr(template, name) == getattr(_UNSET, name)
    }
    added_selector = {
        key: value for key, value in observed.node_selector.items() if key not in template.node_selector
    }
    added_tolerations = [
        item for item in observed.tolerations if item not in (*template.tolerations, *new.tolerations)
    ]
    return with_spec(
        pod,
        **fields,
        containers=_merged_containers(new.containers, observed.containers, template.containers, sibling),
        init_containers=_merged_containers(
            new.init_containers, observed.init_containers, template.init_containers, sibling
        ),
        node_selector=added_selector | new.node_selector,
        tolerations=(*new.tolerations, *added_tolerations),
        # The controller that removed the sibling's gates will remove them again.
        scheduling_gates=tuple(
            gate
            for gate in new.scheduling_gates
            if gate in observed.scheduling_gates or gate not in template.scheduling_gates
        ),
    )


def _merged_containers(
    new: tuple[Container, ...], observed: tuple[Container, ...], template: tuple[Container, ...], sibling: Pod
) -> tuple[Container, ...]:
    """Return the new pod's containers, with the containers and resources that were added to the sibling."""
    new_by_name = {item.name: item for item in new}
    observed_by_name = {item.name: item for item in observed}
    template_by_name = {item.name: item for item in template}
    if template_by_name.keys() - observed_by_name.keys():  # the sibling is from another revision
        return new
    for name in new_by_name.keys() & template_by_name.keys():
        resources = _merged_resources(
            new_by_name[name].resources,
            observed_by_name[name].resources,
            template_by_name[name].resources,
            sibling,
        )
        new_by_name[name] = new_by_name[name].model_copy(update={"resources": resources})
    removed = template_by_name.keys() - new_by_name.keys()
    return tuple(item for name, item in (observed_by_name | new_by_name).items() if name not in removed)


def _merged_resources(
    new: ResourceRequirements, observed: ResourceRequirements, template: ResourceRequirements, sibling: Pod
) -> ResourceRequirements:
    """Merge the requests and limits of one container."""
    template_requests = template.limits | template.requests  # a missing request defaults to the limit
    requests = _merged_amounts(new.requests, observed.requests, template_requests, sibling)
    limits = _merged_amounts(new.limits, observed.limits, template.limits, sibling)
    return new.model_copy(update={"requests": requests, "limits": limits})


def _merged_amounts(
    new: dict[str, Fraction], observed: dict[str, Fraction], template: dict[str, Fraction], sibling: Pod
) -> dict[str, Fraction]:
    """Merge the sibling's requests or limits into the new pod's.

    An amount that the template states usually wins, because the sibling may have been resized in place.
    """
    autoscaled = VPA_UPDATES in sibling.metadata.annotations
    merged = dict(new)
    for name, amount in observed.items():
        if new.get(name) != template.get(name):  # the template has changed since the sibling was created
            continue
        # A daemon takes capacity on every new node. Using the larger amount avoids overstating what is left.
        is_larger_daemon = name in new and is_daemon(sibling) and amount > new[name]
        if name not in new or autoscaled or is_larger_daemon:
            merged[name] = amount
    return merged
