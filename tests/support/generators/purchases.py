"""Tiny provisioning rounds, and an exhaustive search over their purchases.

The rounds include:

- one or two node groups, possibly in two zones, with minimum and maximum sizes and stock;
- topology spread over nodes and zones, with and without minDomains;
- affinity and anti-affinity among pending pods, and between pending and running pods;
- DaemonSet pods on the new nodes, some of which other pods' constraints match, and some of which do not fit;
- devices on new nodes, gangs with and without a topology key, two priorities, and a price limit.
"""

from dataclasses import dataclass, replace
from itertools import product
from random import Random

from kubestow.framework.build import build_cluster
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import PRICE_SCALE, Catalogue
from kubestow.models.kubernetes.controllers import DaemonSet
from kubestow.models.snapshot import Snapshot
from kubestow.planners.provision.trial import ProvisioningProblem, objective
from kubestow.solver.options import SolveOptions
from support.builders.core import cluster, group, node, pod
from support.builders.devices import DRIVER, claim, device_class, request
from support.generators.choices import Choices
from support.oracle.exhaustive import best_plan

ZONE = "topology.kubernetes.io/zone"
FEATURES = {
    "spread": 0.5,
    "affinity": 0.3,
    "daemons": 0.3,
    "gang": 0.25,
    "devices": 0.2,
    "levels": 0.3,  # two priorities
    "price limit": 0.25,
    "minimum size": 0.15,
}
COUNT_LIMIT = 4
"""Exclusive upper limit on the number of nodes per offer in the exhaustive search."""


@dataclass(frozen=True)
class PurchaseRound:
    """A round, the catalogue of nodes that can be added, and the price limit in millionths."""

    snapshot: Snapshot
    catalogue: Catalogue
    budget: int | None


def tiny_purchase(seed):
    """Return the round of a seed."""
    draw = Choices(Random(seed), FEATURES)
    existing = [
        node(f"here-{k}", cpu=draw.pick("1", "2"), zone=draw.pick("a", "b"))
        for k in range(draw.pick(0, 1, 2))
    ]
    running = [
        pod(f"runs-{k}").label(app=draw.pick("x", "y")).req(cpu="1").on(f"here-{k}")
        for k in range(len(existing))
        if draw.chance(0.4)
    ]
    pending = [_pending_pod(draw, k) for k in range(draw.pick(1, 2, 3, 3, 4))]
    other_objects = []
    if draw.uses("gang"):
        keys = draw.pick((), ("zone",))
        other_objects.append(group("g", *keys, gang=draw.pick(2, 2, 3)))
        pending = [item.member("g") if draw.chance(0.7) else item for item in pending]
    if draw.uses("devices"):
        users = [k for k in range(len(pending)) if draw.chance(0.6)]
        other_objects += [device_class("gpu"), *(claim(f"c{k}", request("r")) for k in users)]
        pending = [_using(item, f"c{k}") if k in users else item for k, item in enumerate(pending)]
    snapshot = cluster(*existing, *running, *pending, *other_objects, name=f"purchase-{seed}")
    if draw.uses("daemons"):
        snapshot = replace(snapshot, daemon_sets=(_daemons(draw),))
    return PurchaseRound(
        snapshot,
        read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": list(_groups(draw))}),
        draw.pick(2, 3, 4) * PRICE_SCALE if draw.uses("price limit") else None,
    )


def _pending_pod(draw, k):
    item = pod(f"p{k}").label(app=draw.pick("x", "x", "y")).req(cpu=draw.pick("1", "1", "2", "500m"))
    if draw.uses("levels"):
        item = item.priority(draw.pick(0, 10))
    if draw.uses("spread") and draw.chance(0.8):
        item = item.spread(
            draw.pick("zone", "zone", "hostname"),
            select={"app": draw.pick("x", "x", "y")},
            max_skew=draw.pick(1, 1, 2),
            min_domains=draw.pick(None, None, 2, 3),
        )
    if draw.uses("affinity") and draw.chance(0.6):
        key = draw.pick("zone", "hostname")
        selector = {"app": draw.pick("x", "y")}
        item = item.affinity(key, selector) if draw.chance(0.5) else item.anti(key, selector)
    if draw.chance(0.15):
        item = item.host_port(80)
    return item


def _using(item, name):
    entry = {"name": "gpu", "resourceClaimName": name}
    return item.changed(lambda doc: doc["spec"].update(resourceClaims=[entry]))


def _daemons(draw):
    labels = {"app": draw.pick("agent", "agent", "x")}
    spec = {"containers": [{"name": "m", "resources": {"requests": {"cpu": draw.pick("500m", "1", "3")}}}]}
    return DaemonSet.model_validate(
        {
            "metadata": {"name": "agent", "namespace": "default", "uid": "agent"},
            "spec": {
                "selector": {"matchLabels": labels},
                "template": {"metadata": {"labels": labels}, "spec": spec},
            },
        }
    )


def _groups(draw):
    """Yield node groups in the format of a NodeGroups file."""
    for k in range(draw.pick(1, 2)):
        node_group = {
            "name": f"g{k}",
            "price": draw.pick(1, 1.5, 2, 2.25),
            "max": draw.pick(1, 2, 3),
            "template": {"allocatable": {"cpu": draw.pick("1", "2", "3")}},
        }
        if draw.uses("minimum size") and draw.chance(0.5):
            node_group["min"] = 1
        if k == 0 and draw.chance(0.5):
            node_group["zones"] = ["a", "b"]
            if draw.chance(0.3):
                node_group["stock"] = {"a": draw.pick(1, 2)}
        else:
            node_group["template"]["zone"] = draw.pick("a", "b")
        if draw.uses("devices") and draw.chance(0.7):
            node_group["devices"] = [_slice(draw.pick(1, 2))]
        yield node_group


def _slice(devices):
    return {
        "apiVersion": "resource.k8s.io/v1",
        "kind": "ResourceSlice",
        "metadata": {"name": "gpus"},
        "spec": {"driver": DRIVER, "devices": [{"name": f"gpu-{k}"} for k in range(devices)]},
    }


def purchases(catalogue, budget):
    """Return every purchase within the groups' limits and the price limit, cheapest first.

    A purchase is a tuple with the number of nodes to buy of each offer.
    """
    allowed = [
        counts
        for counts in product(range(COUNT_LIMIT), repeat=len(catalogue.offers))
        if catalogue.allows(counts) and (budget is None or catalogue.price(counts) <= budget)
    ]
    return sorted(allowed, key=lambda counts: (catalogue.price(counts), sum(counts), counts))


def best_objective(round_):
    """Return the smallest `objective` of any purchase by exhaustive search, or None if none is allowed."""
    provisioning = ProvisioningProblem(round_.snapshot, round_.catalogue, SolveOptions(), apply_changes)
    # The round's catalogue with the same prices, but no stock of the offers that the planner finds too small.
    catalogue = provisioning.catalogue
    best = None
    for counts in purchases(catalogue, round_.budget):
        price, n_nodes = catalogue.price(counts), sum(counts)
        # Later purchases cost at least as much. Stop if even placing the maximum would not be better.
        if best is not None and best <= objective(provisioning.max_placed, price, n_nodes):
            break
        value = objective(_max_placed_with(provisioning, counts), price, n_nodes)
        if best is None or value < best:
            best = value
    return best


def _max_placed_with(provisioning, counts):
    """Return how many pods of each priority the best plan places after a purchase."""
    snapshot = provisioning.expand_with_fitting_daemons(counts).snapshot
    # Provisioning evicts no pod, which the eviction limits of its own snapshot express.
    snapshot = replace(snapshot, limits=provisioning.snapshot.limits)
    values = {name: value for name, (_sense, value) in best_plan(build_cluster(snapshot)).tiers.items()}
    return tuple(values[f"scheduled[priority={level}]"] for level in provisioning.levels)
