"""Combine Karpenter NodePools with a catalogue of instance types (docs/provision.md).

An *offer* is one kind of node that can be bought; its first object is the Node, and its *stock* is how many
the provider has. A pool turns each offer that meets its requirements into *variants*, one for each
combination of the labels that the pool may assign. `with_node_pools` does so for all pools, and then applies
their `minValues` and resource limits. A `SharedLimit` bounds a weighted sum of new nodes over several offers.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import product
from math import gcd, prod
from typing import Any, Final

import numpy as np

from ...models.errors import InputError
from ...models.inputs.purchases import Catalogue, Offer, SharedLimit
from ...models.kubernetes.karpenter import NODE_POOL, EC2NodeClass, NodePool, PoolRequirement, node_class_of
from ...models.kubernetes.node import ZONE, Node
from ...models.kubernetes.requests import amount
from ...models.notes import first_few
from ...models.snapshot import Snapshot
from ...models.validation.reading import read
from ..notes.unmodelled import with_pod_count
from .labels import (
    INSTANCE_TYPE,
    derived_labels,
    describes_hardware,
    labels_of,
    selected_values,
    used_aliases,
)

_MAX_VARIANTS: Final = 256
_INT64_DIGITS: Final = 18  # the most digits that always fit an int64


def with_node_pools(catalogue: Catalogue, snapshot: Snapshot) -> tuple[Catalogue, list[str]]:
    """Return the node groups that the NodePools of a cluster or catalogue allow, and notes."""
    pools = {
        item.name: item
        for item in (*snapshot.custom_resources, *catalogue.pools)
        if isinstance(item, NodePool)
    }
    if not pools:
        return catalogue, list(catalogue.notes)
    selected = selected_values(snapshot.pods)
    catalogue_keys = {key for offer in catalogue.offers for key in _labels(offer)}
    aliases = used_aliases(snapshot)
    classes = [
        item for item in (*snapshot.custom_resources, *catalogue.node_classes) if type(item) is EC2NodeClass
    ]
    launchers = {
        name: _Launcher(pool, node_class_of(pool, classes), selected, catalogue_keys, aliases)
        for name, pool in pools.items()
    }
    group_limits = {item.name: item for item in catalogue.limits}
    offers: list[Offer] = []
    shared_limits: list[SharedLimit] = []
    for offer in catalogue.offers:
        variants = _variants(offer, launchers, catalogue_has_pools=bool(catalogue.pools))
        for variant in variants:  # a new group inherits the limits of the one it came from
            group_limits.setdefault(variant.group, replace(group_limits[offer.group], name=variant.group))
        if offer.stock is not None and len(variants) > 1:  # the variants draw on one stock
            weights = dict.fromkeys(range(len(offers), len(offers) + len(variants)), 1)
            shared_limits.append(SharedLimit(f"the stock of {offer.name}", weights, offer.stock))
        offers += variants
    notes = {note for launcher in launchers.values() for note in launcher.notes}
    for pool in pools.values():
        offers = _with_min_values(pool, offers, catalogue_keys, notes)
        shared_limits += _resource_limits(pool, offers, snapshot.nodes)
        notes.update(_notes(pool, offers))
    used_group_limits = tuple(group_limits[name] for name in dict.fromkeys(offer.group for offer in offers))
    pending = len(snapshot.pending_pods)
    counted = [with_pod_count(text, pending, at_most=True) for text in sorted(notes)]
    return Catalogue(tuple(offers), used_group_limits, tuple(shared_limits)), [*catalogue.notes, *counted]


def _variants(offer: Offer, launchers: Mapping[str, _Launcher], *, catalogue_has_pools: bool) -> list[Offer]:
    """Return an offer as the pools launch it, or the offer itself if no pool is responsible for it."""
    if offer.copied_from:
        return [offer]
    labels = _labels(offer)
    if own_launcher := launchers.get(labels.get(NODE_POOL, "")):
        return list(own_launcher.variants(offer, prefix=""))
    # A catalogue that brings its own pools lists instance types, even if they lack the label.
    is_instance_type = catalogue_has_pools or INSTANCE_TYPE in labels
    if NODE_POOL in labels or not is_instance_type:  # a node group outside the known pools
        return [offer]
    return [
        variant
        for pool_name, launcher in launchers.items()
        for variant in launcher.variants(offer, prefix=f"{pool_name}-")
    ]


def with_pools_of(catalogue: Catalogue, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with the catalogue's NodePools and node classes, which take precedence."""
    names = {pool.name for pool in catalogue.pools}
    retained = (r for r in snapshot.custom_resources if not (isinstance(r, NodePool) and r.name in names))
    added = (*catalogue.pools, *catalogue.node_classes)
    return replace(snapshot, custom_resources=(*retained, *added)) if added else snapshot


def unapplied_pools(snapshot: Snapshot) -> Iterator[str]:
    """Yield a warning if the cluster has NodePools, for commands that add nodes without using them."""
    if any(isinstance(item, NodePool) for item in snapshot.custom_resources):
        text = "not modelled: the requirements, taints and limits of NodePools; `provision` applies them"
        yield with_pod_count(text, len(snapshot.pending_pods), at_most=True)


def _labels(offer: Offer) -> dict[str, str]:
    return labels_of(offer.objects[0])


class _Launcher:
    """Turns instance types into the nodes of one pool.

    Parameters
    ----------
    selected : mapping
        The labels that pods read, with the values that they ask for.
    catalogue_keys : set of str
        The labels that some instance type has.
    aliases : mapping
        Further labels of each node, with the label whose value they take.
    """

    def __init__(
        self,
        pool: NodePool,
        node_class: EC2NodeClass | None,
        selected: Mapping[str, set[str]],
        catalogue_keys: set[str],
        aliases: Mapping[str, str],
    ) -> None:
        self._aliases, self._node_class = aliases, node_class
        self._pool, self._selected, self._catalogued = pool, selected, catalogue_keys
        self._requirements: dict[str, list[PoolRequirement]] = {}
        for item in pool.spec.template.spec.requirements:
            self._requirements.setdefault(item.key, []).append(item)
        self.notes: set[str] = set()

    def variants(self, offer: Offer, prefix: str) -> Iterator[Offer]:
        """Yield an offer as the pool launches it, once for each value of the labels that the pool assigns."""
        pool = self._pool
        template = pool.spec.template
        offer_labels = _labels(offer)
        if INSTANCE_TYPE in self._requirements:
            offer_labels.setdefault(INSTANCE_TYPE, offer.group)
        read_keys = self._requirements.keys() | self._selected.keys() | template.metadata.labels.keys()
        derived = {key: value for key, value in derived_labels(offer_labels).items() if key in read_keys}
        offer_labels = derived | offer_labels
        contradicts_template = any(
            offer_labels.get(key, value) != value for key, value in template.metadata.labels.items()
        )
        if contradicts_template:
            return
        labels = offer_labels | template.metadata.labels | {NODE_POOL: pool.name}
        choices = {key: self._label_values(key, labels) for key in self._requirements}
        variant_count = prod(map(len, choices.values()))
        if variant_count > _MAX_VARIANTS:
            message = f"allow more than {_MAX_VARIANTS} label combinations; set these labels in the catalogue"
            raise InputError("", f"NodePool {pool.name}", "spec.template.spec.requirements", message)
        node, *devices = offer.objects
        if self._node_class and isinstance(pods := self._node_class.spec.kubelet.max_pods, int):
            node = {**node, "status": _with_max_pods(node.get("status", {}), pods)}
        taints = {(item["key"], item["effect"]): item for item in node.get("spec", {}).get("taints", ())}
        taints |= {
            (t.key, t.effect): t.model_dump(include={"key", "value", "effect"}) for t in template.spec.taints
        }
        for k, values in enumerate(product(*choices.values())):
            chosen = labels | {key: v for key, v in zip(choices, values, strict=True) if v is not None}
            chosen = {alias: chosen[key] for alias, key in self._aliases.items() if key in chosen} | chosen
            if self._node_class and not self._node_class.launches(chosen):
                self.notes.add(
                    f"NodePool {pool.name} omits offers for which its EC2NodeClass has no subnet or image, "
                    "or is not ready"
                )
                continue
            name = prefix + offer.name + (f"-v{k}" if variant_count > 1 else "")
            launched = {
                **node,
                "metadata": {"name": name, "labels": chosen},
                "spec": {"taints": list(taints.values())},
            }
            objects = (launched, *(_on_node(item, name) for item in devices))
            yield replace(
                offer, name=name, group=prefix + offer.group, zone=chosen.get(ZONE, ""), objects=objects
            )

    def _label_values(self, key: str, labels: Mapping[str, str]) -> list[str | None]:
        """Return the values of a required label that a node may have; None is no label."""
        items = self._requirements[key]

        def allowed(values: Iterable[str | None]) -> list[str | None]:
            unique = dict.fromkeys(values)
            return [v for v in unique if all(item.matches({} if v is None else {key: v}) for item in items)]

        if key in labels or (describes_hardware(key) and key in self._catalogued):
            return allowed([labels.get(key)])  # the instance type or the pool's template decides
        if describes_hardware(key):  # the instance type would decide, but the catalogue does not say
            self.notes.add(
                f"not checked: {key} of NodePool {self._pool.name}, a label that the catalogue lacks"
            )
            return [None]
        # For any other label, Karpenter chooses a value: one that the pool lists, if it does.
        if listed := [value for item in items if item.operator == "In" for value in item.values]:
            return allowed(listed)
        # Otherwise it is a value that pods select, or an arbitrary one, for which one example is enough.
        arbitrary = allowed(_example_values(items))[:1]
        return allowed([*sorted(self._selected.get(key, ())), *arbitrary])


def _with_max_pods(status: Mapping[str, Any], pods: int) -> dict[str, Any]:
    parts = (part for part in ("capacity", "allocatable") if part in status)
    return {**status, **{part: {**status[part], "pods": str(max(pods, 0))} for part in parts}}


def _example_values(requirements: Iterable[PoolRequirement]) -> list[str | None]:
    """Return label values of which one is likely to meet requirements other than `In`.

    No label (None) meets `NotIn` and `DoesNotExist`, and "0" meets `Exists`. A number at or next to a bound
    meets `Gt`, `Lt` and the like. It must be positive: "0" is there already, and no label starts with "-".
    """
    operands = (value for item in requirements for value in item.values)
    bounds = [int(value) for value in operands if value.isdecimal() and len(value) <= _INT64_DIGITS]
    near_bounds = (bound + step for bound in bounds for step in (0, 1, -1))
    return [None, "0", *(str(number) for number in near_bounds if number > 0)]


def _with_min_values(
    pool: NodePool, offers: Sequence[Offer], catalogue_keys: set[str], notes: set[str]
) -> list[Offer]:
    """Return the offers, with stock 0 for those that fail a pool's `minValues`; add the reasons to `notes`.

    Karpenter launches a node only if its pods fit instance types with `minValues` different values of a
    label. So an offer fails if the offers that are at least as large have too few values of that label.
    """
    result = list(offers)
    pool_indices = [
        k
        for k, offer in enumerate(offers)
        if _labels(offer).get(NODE_POOL) == pool.name and not offer.copied_from
    ]
    required = [item for item in pool.spec.template.spec.requirements if item.min_values]
    if not required or not pool_indices:
        return result
    nodes = [read(Node, dict(offers[k].objects[0]), "node groups") for k in pool_indices]
    resources = sorted({name for node in nodes for name in node.status.allocatable})
    # A row for each of the pool's offers, and a column for each resource.
    sizes = np.array([[float(node.status.allocatable.get(r, 0)) for r in resources] for node in nodes])
    for item in required:
        # The values of any other label are chosen by Karpenter, and say nothing about instance types.
        is_set_by_instance_type = (
            describes_hardware(item.key) or item.key == INSTANCE_TYPE or item.key in catalogue_keys
        )
        values = np.array([node.metadata.labels.get(item.key, "") for node in nodes])
        no_offer_has_label = not any(values)
        if no_offer_has_label or not is_set_by_instance_type:
            notes.add(f"not modelled: minValues of NodePool {pool.name}")
            continue
        distinct, size_indices = np.unique(sizes, axis=0, return_inverse=True)
        # For each distinct size, the number of label values among the offers that are at least as large.
        counts = np.array([len(set(values[(sizes >= size).all(axis=1)]) - {""}) for size in distinct])
        failing = np.array(pool_indices)[counts[size_indices.ravel()] < item.min_values].tolist()
        if failing:
            groups = first_few(list(dict.fromkeys(offers[k].group for k in failing)))
            notes.add(
                f"NodePool {pool.name} does not launch {groups}: fewer than minValues {item.min_values} "
                f"values of {item.key} are at least as large"
            )
        for k in failing:
            result[k] = replace(offers[k], stock=0)
    return result


def _on_node(item: Mapping[str, Any], node: str) -> Mapping[str, Any]:
    """Return a template's CSINode or ResourceSlice for a renamed node."""
    if item["kind"] == "CSINode":
        return {**item, "metadata": {**item["metadata"], "name": node}}
    spec = item["spec"]

    def renamed(part: Mapping[str, Any]) -> dict[str, Any]:
        # A catalogue ends the names of a slice and of its device pool with the name of their node.
        return {**part, "name": part["name"].removesuffix(spec["nodeName"]) + node}

    new_spec = {**spec, "nodeName": node, "pool": renamed(spec["pool"])}
    return {**item, "metadata": renamed(item["metadata"]), "spec": new_spec}


def _resource_limits(pool: NodePool, offers: Sequence[Offer], nodes: Sequence[Node]) -> Iterator[SharedLimit]:
    """Yield a pool's resource limits, minus the capacity of its existing nodes."""
    limits = dict(pool.spec.limits)
    if pool.spec.replicas is not None:
        limits["nodes"] = min(Fraction(pool.spec.replicas), limits.get("nodes", Fraction(pool.spec.replicas)))
    if not pool.launches_nodes:
        limits["nodes"] = Fraction(0)
    existing = [
        node
        for node in nodes
        if node.metadata.labels.get(NODE_POOL) == pool.name and not node.metadata.deletion_timestamp
    ]
    new = {
        k: read(Node, dict(offer.objects[0]), "node groups")
        for k, offer in enumerate(offers)
        if _labels(offer).get(NODE_POOL) == pool.name
    }
    for resource, limit in limits.items():
        remaining = amount(resource, limit) - sum(_capacity(node, resource) for node in existing)
        sizes = {k: _capacity(node, resource) for k, node in new.items()}
        weights = {k: size for k, size in sizes.items() if size}
        if weights:
            unit = gcd(*weights.values())  # keeps the solver's coefficients small
            name = f"the {resource} limit of NodePool {pool.name}"
            yield SharedLimit(
                name, {k: size // unit for k, size in weights.items()}, max(remaining, 0) // unit
            )


def _capacity(node: Node, resource: str) -> int:
    amounts = node.status.allocatable | node.status.capacity | {"nodes": Fraction(1)}
    return amount(resource, amounts.get(resource, Fraction(0)))


def _notes(pool: NodePool, offers: Sequence[Offer]) -> Iterator[str]:
    spec = pool.spec
    budgets = spec.disruption.budgets if spec.disruption else ()
    fields = {"weight": spec.weight, "disruption budgets": any(not b.always_blocks for b in budgets)}
    if not any(_labels(offer).get(NODE_POOL) == pool.name for offer in offers):
        yield f"NodePool {pool.name} and its limits are unused: no node group or instance type matches it"
    elif not pool.launches_nodes:
        yield f"NodePool {pool.name} adds no nodes: it is not ready or is being deleted"
    elif used := [name for name, value in fields.items() if value]:
        yield f"not modelled: {', '.join(used)} of NodePool {pool.name}"
