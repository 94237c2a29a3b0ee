"""Builders of PodDisruptionBudgets, PriorityClasses, pod groups and namespaces."""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import Any, Final

from ...models.errors import KubestowError
from ...models.kubernetes.controllers import Namespace
from ...models.kubernetes.policy import PodDisruptionBudget
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup, PriorityClass, Workload
from .making import build_object
from .values import Document, ago, selector

_TREE_WORKLOAD: Final = "w"
"""The groups of a tree refer to a Workload. Builders use this arbitrary name for it."""


@dataclass(frozen=True, kw_only=True)
class BudgetBuilder:
    """An immutable builder of a PodDisruptionBudget."""

    doc: Document = field(default_factory=dict)

    def disrupted(self, *names: str) -> BudgetBuilder:
        """Set `status.disruptedPods`."""
        doc = deepcopy(self.doc)
        doc["status"].setdefault("disruptedPods", {}).update(dict.fromkeys(names, ago(1)))
        return replace(self, doc=doc)

    def build(self) -> PodDisruptionBudget:
        """Build the budget."""
        return build_object(PodDisruptionBudget, self.doc)


def budget(
    name: str,
    labels: Mapping[str, Any] | tuple[()] = (),
    /,
    *,
    allowed: int | None = None,
    min_available: int | str | None = None,
    max_unavailable: int | str | None = None,
    namespace: str = "default",
    **more: str,
) -> BudgetBuilder:
    """Return a PodDisruptionBudget for the pods with these labels.

    Parameters
    ----------
    allowed : int, optional
        The value of `disruptionsAllowed`. By default `kubestow.cluster` computes it from the pods, as
        the disruption controller does.
    min_available, max_unavailable : int or str, optional
        A number or a percentage. The default is `min_available=1`.
    """
    if not isinstance(labels, Mapping) and labels != ():
        message = f"labels: must be a map, such as {{'app': 'web'}}, not {labels!r}"
        raise KubestowError(f"PodDisruptionBudget {namespace}/{name}: {message}")
    limits: Document = {"minAvailable": min_available, "maxUnavailable": max_unavailable}
    if min_available is None and max_unavailable is None:
        limits["minAvailable"] = 1
    return BudgetBuilder(
        doc={
            "metadata": {"name": name, "namespace": namespace},
            "spec": {**limits, "selector": selector({**dict(labels), **more})},
            "status": {} if allowed is None else {"disruptionsAllowed": allowed},
        }
    )


def priority_class(
    name: str, value: int, *, default: bool = False, preempts: bool = True, guard: int | None = None
) -> PriorityClass:
    """Return a priority class.

    Parameters
    ----------
    default : bool
        Whether it is the global default.
    preempts : bool
        Whether its pods may evict others.
    guard : int, optional
        allowDisruptionByPriorityGreaterThanOrEqual (KEP-4664): the priority that a preemptor needs to violate
        the PodDisruptionBudgets of its pods.
    """
    return build_object(
        PriorityClass,
        {
            "metadata": {"name": name},
            "value": value,
            "globalDefault": default,
            "preemptionPolicy": "PreemptLowerPriority" if preempts else "Never",
            "allowDisruptionByPriorityGreaterThanOrEqual": guard,
        },
    )


def group(
    name: str,
    *keys: str,
    gang: int | None = None,
    desired: int | None = None,
    namespace: str = "default",
    version: str = "v1alpha2",
    parent: str | None = None,
    **spec: Any,
) -> PodGroup:
    """Return a PodGroup: a gang if a minimum count is given, and otherwise a basic group.

    Parameters
    ----------
    *keys : str
        Topology keys: node labels whose value all members must share.
    gang : int, optional
        The gang's `minCount`.
    desired : int, optional
        The basic group's `desiredCount`.
    version : str
        The API version. It is ignored with `parent`, which needs v1beta1.
    parent : str, optional
        The name of the CompositePodGroup above it.
    **spec
        Further fields of `spec`, spelled as in a manifest.
    """
    if parent is not None:
        version, spec = "v1beta1", {**_tree_fields(name, parent), **spec}
    policy: Document = {"gang": {"minCount": gang}} if gang else {"basic": {"desiredCount": desired}}
    topology = [{"key": key} for key in keys]
    return build_object(
        PodGroup,
        {
            "apiVersion": f"scheduling.k8s.io/{version}",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"schedulingPolicy": policy, "schedulingConstraints": {"topology": topology}, **spec},
        },
    )


def composite(
    name: str,
    *keys: str,
    gang: int | None = None,
    parent: str | None = None,
    namespace: str = "default",
    minutes: float | None = None,
    **spec: Any,
) -> CompositePodGroup:
    """Return a CompositePodGroup: a gang if a minimum count is given, and otherwise a basic group.

    Parameters
    ----------
    *keys : str
        Topology keys: node labels whose value all pods below it must share.
    gang : int, optional
        The gang's `minGroupCount`.
    parent : str, optional
        The name of the CompositePodGroup above it.
    minutes : float, optional
        How long ago it was created.
    **spec
        Further fields of `spec`, spelled as in a manifest.
    """
    created = {} if minutes is None else {"creationTimestamp": ago(minutes)}
    return build_object(
        CompositePodGroup,
        {
            "apiVersion": "scheduling.k8s.io/v1alpha3",
            "metadata": {"name": name, "namespace": namespace, **created},
            "spec": {
                "schedulingPolicy": {"gang": {"minGroupCount": gang}} if gang else {"basic": {}},
                "schedulingConstraints": {"topology": [{"key": key} for key in keys]},
                **_tree_fields(name, parent),
                **spec,
            },
        },
    )


def _tree_fields(name: str, parent: str | None) -> Document:
    """Return the fields that place a group in a tree."""
    reference = {"workloadName": _TREE_WORKLOAD, "templateName": name}
    return {"workloadRef": reference, "parentCompositePodGroupName": parent}


def workload(
    name: str, *templates: Mapping[str, Any], namespace: str = "default", version: str = "v1alpha1"
) -> Workload:
    """Return a Workload with templates as in a file."""
    return build_object(
        Workload,
        {
            "apiVersion": f"scheduling.k8s.io/{version}",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"podGroups": list(templates)},
        },
    )


def namespace(name: str, **labels: str) -> Namespace:
    """Return a namespace with labels."""
    return build_object(Namespace, {"metadata": {"name": name, "labels": labels}})
