"""Combine Karpenter NodePools with a catalogue of instance types (docs/node-pools.md)."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from fractions import Fraction
from itertools import product
from math import gcd, prod
from typing import Any, Final

from ...models.errors import InputError
from ...models.inputs.purchases import Catalogue, Offer, SharedLimit
from ...models.kubernetes.karpenter import NODE_POOL, NodePool
from ...models.kubernetes.node import ZONE, Node
from ...models.kubernetes.requests import amount
from ...models.snapshot import Snapshot
from ...models.validation import read
from ..unmodelled import affecting, pending_pods

_MAX_VARIANTS: Final = 256
_INSTANCE_TYPE: Final = "node.kubernetes.io/instance-type"


def with_node_pools(catalogue: Catalogue, snapshot: Snapshot) -> tuple[Catalogue, list[str]]:
    """Return the node groups that the NodePools of a cluster or catalogue allow, and notes."""
    pools = {
        item.name: item
        for item in (*snapshot.custom_resources, *catalogue.pools)
        if isinstance(item, NodePool)
    }
    if not pools:
        return catalogue, []
    limits = {item.name: item for item in catalogue.limits}
    offers: list[Offer] = []
    notes: set[str] = set()
    stocks: list[tuple[Offer, range]] = []
    for offer in catalogue.offers:
        labels, first = _labels(offer), len(offers)
        if pool := pools.get(labels.get(NODE_POOL, "")):
            offers += _variants(offer, pool, "", notes)
        elif NODE_POOL not in labels and (catalogue.pools or _INSTANCE_TYPE in labels):
            offers += (
                item for pool in pools.values() for item in _variants(offer, pool, f"{pool.name}-", notes)
            )
        else:
            offers.append(offer)
        for item in offers[first:]:
            limits.setdefault(item.group, replace(limits[offer.group], name=item.group))
        stocks.append((offer, range(first, len(offers))))
    shared = [
        SharedLimit(f"the stock of {offer.name}", dict.fromkeys(variants, 1), offer.stock)
        for offer, variants in stocks
        if offer.stock is not None and len(variants) > 1
    ]
    for pool in pools.values():
        shared += _limits(pool, offers, snapshot.nodes)
        notes.update(_notes(pool, offers))
    groups = tuple(limits[name] for name in dict.fromkeys(offer.group for offer in offers))
    pending = pending_pods(snapshot)
    return Catalogue(tuple(offers), groups, tuple(shared)), [
        affecting(text, pending, at_most=True) for text in sorted(notes)
    ]


def unapplied_pools(snapshot: Snapshot) -> Iterator[str]:
    """Yield the note of a command that may add nodes without regard to NodePools."""
    if any(isinstance(item, NodePool) for item in snapshot.custom_resources):
        text = "not modelled: the requirements, taints and limits of NodePools; `provision` applies them"
        yield affecting(text, pending_pods(snapshot), at_most=True)


def _labels(offer: Offer) -> dict[str, str]:
    return dict(offer.objects[0]["metadata"].get("labels", {}))


def _variants(offer: Offer, pool: NodePool, prefix: str, notes: set[str]) -> Iterator[Offer]:
    """Yield an offer as a pool launches it, once for each value of the labels that the pool assigns."""
    template, own = pool.spec.template, _labels(offer)
    if any(own.get(key, value) != value for key, value in template.metadata.labels.items()):
        return
    labels = own | template.metadata.labels | {NODE_POOL: pool.name}
    checked, free = [], {}
    for item in template.spec.requirements:
        if item.key == _INSTANCE_TYPE:
            labels.setdefault(item.key, offer.group)
        describes_hardware = item.key.startswith("karpenter.") and not item.key.startswith("karpenter.sh/")
        if item.key not in labels and (
            describes_hardware or item.operator not in ("In", "NotIn", "DoesNotExist")
        ):
            notes.add(f"not checked: {item.key} of NodePool {pool.name}, a label that the catalogue lacks")
            continue
        checked.append(item)
        if item.key not in labels and item.operator == "In":
            free[item.key] = item.values
    variants = prod(map(len, free.values()))
    if variants > _MAX_VARIANTS:
        message = f"allow more than {_MAX_VARIANTS} label combinations; set these labels in the catalogue"
        raise InputError("", f"NodePool {pool.name}", "spec.template.spec.requirements", message)
    node, *devices = offer.objects
    taints = {(item["key"], item["effect"]): item for item in node.get("spec", {}).get("taints", ())}
    taints |= {
        (t.key, t.effect): t.model_dump(include={"key", "value", "effect"}) for t in template.spec.taints
    }
    for k, values in enumerate(product(*free.values())):
        chosen = labels | dict(zip(free, values, strict=True))
        if all(item.matches(chosen) for item in checked):
            name = prefix + offer.name + (f"-v{k}" if variants > 1 else "")
            launched = {
                **node,
                "metadata": {"name": name, "labels": chosen},
                "spec": {"taints": list(taints.values())},
            }
            objects = (launched, *(_on_node(item, name) for item in devices))
            yield replace(
                offer, name=name, group=prefix + offer.group, zone=chosen.get(ZONE, ""), objects=objects
            )


def _on_node(item: Mapping[str, Any], node: str) -> Mapping[str, Any]:
    """Return a template's CSINode or ResourceSlice for a renamed node."""
    if item["kind"] == "CSINode":
        return {**item, "metadata": {**item["metadata"], "name": node}}
    spec = item["spec"]
    meta, pool = (
        {**part, "name": part["name"].removesuffix(spec["nodeName"]) + node}
        for part in (item["metadata"], spec["pool"])
    )
    return {**item, "metadata": meta, "spec": {**spec, "nodeName": node, "pool": pool}}


def _limits(pool: NodePool, offers: Sequence[Offer], nodes: Sequence[Node]) -> Iterator[SharedLimit]:
    """Yield a pool's limits less the capacity of its existing nodes."""
    limits = dict(pool.spec.limits)
    if pool.spec.replicas is not None:
        limits["nodes"] = min(Fraction(pool.spec.replicas), limits.get("nodes", Fraction(pool.spec.replicas)))
    if not pool.launches_nodes:
        limits["nodes"] = Fraction(0)
    existing = [
        n
        for n in nodes
        if n.metadata.labels.get(NODE_POOL) == pool.name and not n.metadata.deletion_timestamp
    ]
    new = {
        k: read(Node, dict(o.objects[0]), "node groups")
        for k, o in enumerate(offers)
        if _labels(o).get(NODE_POOL) == pool.name
    }
    for resource, limit in limits.items():
        left = amount(resource, limit) - sum(_capacity(node, resource) for node in existing)
        if weights := {k: size for k, node in new.items() if (size := _capacity(node, resource))}:
            unit = gcd(*weights.values())
            name = f"the {resource} limit of NodePool {pool.name}"
            yield SharedLimit(name, {k: size // unit for k, size in weights.items()}, max(left, 0) // unit)


def _capacity(node: Node, resource: str) -> int:
    amounts = node.status.allocatable | node.status.capacity | {"nodes": Fraction(1)}
    return amount(resource, amounts.get(resource, Fraction(0)))


def _notes(pool: NodePool, offers: Sequence[Offer]) -> Iterator[str]:
    spec = pool.spec
    fields = {
        "weight": spec.weight,
        "minValues": any(item.min_values for item in spec.template.spec.requirements),
        "disruption": spec.disruption,
    }
    if not any(_labels(offer).get(NODE_POOL) == pool.name for offer in offers):
        yield f"NodePool {pool.name} and its limits are unused: no node group or instance type matches it"
    elif not pool.launches_nodes:
        yield f"NodePool {pool.name} adds no nodes: it is not ready or is being deleted"
    elif used := [name for name, value in fields.items() if value]:
        yield f"not modelled: {', '.join(used)} of NodePool {pool.name}"
