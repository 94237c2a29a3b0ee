"""Recount the nodes, prices and tiers of a purchase or consolidation, and compare them with its premises.

The offers are not part of the input. An answer records them in its `premises` only if it has a certificate.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from ...instances.what_if.file import read_changes
from ...models import tiers
from ...models.inputs.changes import RemoveNode
from ...models.kubernetes.node import ZONE
from ...models.lifecycle.daemons import is_daemon
from .answers import Finding
from .recounted import compared, millionths

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.index.podinfo import PodInfo
    from ...models.results.consolidation import Consolidation, ConsolidationPlan
    from ...models.results.provision import BoughtNodes, Provision, Purchase, PurchaseTier
    from ...models.snapshot import Snapshot
    from .move_totals import ReplayedMoves

_NODES = "nodes"


def pending_pods(snapshot: Snapshot, cluster: Cluster, *, daemons: bool) -> list[PodInfo]:
    """Return the pending pods of the input in the cluster with new nodes, with or without DaemonSet pods."""
    keys = {pod.key for pod in snapshot.pods if daemons or not is_daemon(pod)}
    return [cluster.pods[i] for i in cluster.pending if cluster.pods[i].key in keys]


def check_provision_totals(
    snapshot: Snapshot, answer: Provision, cluster: Cluster, *, input_changed: bool
) -> Iterator[Finding]:
    """Recount a purchase from its plan. `cluster` has the new nodes."""
    purchase, pending = answer.purchase, pending_pods(snapshot, cluster, daemons=True)
    keys = {info.key for info in pending}
    placed = {pod: node for pod, node in answer.plan.placed().items() if pod in keys}
    yield _check_purchase_sums("the purchase", purchase)
    yield compared("the scheduled pods", purchase.scheduled, len(placed), input_changed=input_changed)
    yield from _check_new_nodes(snapshot, cluster, purchase.bought, placed, input_changed=input_changed)
    yield _check_waiting(answer.waiting, cluster, keys, placed, input_changed=input_changed)
    costs = [(tiers.PRICE, millionths(purchase.price)), (_NODES, purchase.nodes)]
    yield from _check_tiers(answer.tiers, pending, placed, costs, input_changed=input_changed)
    if answer.max_price is not None:
        yield Finding("the price is within maxPrice", purchase.price <= answer.max_price, "compared")
    if premises := answer.premises:
        budgets = [limit.maximum for limit in premises.limits if limit.weights == premises.prices]
        stated = [] if answer.max_price is None else [millionths(answer.max_price)]
        yield compared("maxPrice is that of the premises", stated, budgets)
    yield from _check_offers(answer, purchase.bought, kept=())
    for each in answer.heuristics:
        yield _check_purchase_sums(each.expander, each.purchase)
    if answer.unsteered:
        yield _check_purchase_sums("unsteered", answer.unsteered.purchase)
    savings = [
        millionths(each.purchase.price) - millionths(purchase.price)
        for each in answer.heuristics
        if each.purchase.scheduled == purchase.scheduled
    ]
    saved = None if answer.saved is None else millionths(answer.saved)
    # With several priorities, a baseline may place as many pods, but less important ones.
    has_levels = len({info.priority for info in pending}) > 1
    expected = saved if has_levels and saved in (None, *savings) else min(savings, default=None)
    yield compared("the saving, in millionths", saved, expected, input_changed=input_changed)


def check_consolidation_totals(
    snapshot: Snapshot, answer: Consolidation, replayed: ReplayedMoves, *, input_changed: bool
) -> Iterator[Finding]:
    """Recount a consolidation from its steps."""
    plan, cluster = answer.optimal, replayed.cluster
    pending = pending_pods(snapshot, cluster, daemons=False)
    placed = {cluster.pods[i].key: cluster.node_names[n] for i, n in replayed.placed.items()}
    returned = sorted(each.node for each in plan.returned)
    yield _check_consolidation_sums("the optimum", answer, plan)
    yield _check_consolidation_sums("the baseline", answer, answer.heuristic)
    yield from _check_new_nodes(snapshot, cluster, plan.bought, placed, input_changed=input_changed)
    changes = read_changes("changes", answer.changes).changes if answer.changes else ()
    removed = {change.node for change in changes if isinstance(change, RemoveNode)}
    yield compared("changes removes the returned nodes", sorted(removed), returned)
    zones = {node.name: node.metadata.labels.get(ZONE, "") for node in snapshot.nodes}
    in_zone = all(zones.get(each.node) == each.zone for each in plan.returned if each.zone)
    yield Finding("the returned nodes are in their zones", in_zone, "looked up")
    removable = replayed.empty_nodes(replayed.end) - {each.node for each in answer.protected}
    yield Finding("the returned nodes end empty", removable.issuperset(returned), "derived from the steps")
    keys = {info.key for info in pending}
    yield _check_waiting(answer.waiting, cluster, keys, placed, input_changed=input_changed)
    yield from _check_tiers(plan.tiers, pending, placed, _costs(plan, replayed), input_changed=input_changed)
    baseline = {each.pod: each.node for each in answer.heuristic.bindings}
    for each in _check_tiers(
        answer.heuristic.tiers,
        pending,
        baseline,
        _costs(answer.heuristic, replayed),
        input_changed=input_changed,
    ):
        yield each._replace(claim=f"the baseline: {each.claim}")
    existing = {}
    if premises := answer.premises:
        existing = {node: price for node, price in premises.prices.items() if node not in premises.stock}
        stated = (
            millionths(answer.price_now),
            answer.priced,
            [millionths(each.price) for each in plan.returned],
        )
        actual = sum(existing.values()), len(existing), [existing.get(each.node) for each in plan.returned]
        yield compared("the existing nodes' prices are those of the premises", stated, actual)
    yield from _check_offers(answer, plan.bought, kept=existing.keys() - returned)


def _costs(plan: ConsolidationPlan, replayed: ReplayedMoves) -> list[tuple[str, float]]:
    n_nodes = sum(each.count for each in plan.bought)
    costs = [(tiers.PRICE, millionths(plan.price)), (tiers.MOVES, len(plan.moves)), (_NODES, n_nodes)]
    if any(tier.name == tiers.OUTAGES for tier in plan.tiers):
        costs.insert(1, (tiers.OUTAGES, replayed.n_outages(move.pod for move in plan.moves)))
    return costs


def _cost_of(bought: Iterable[BoughtNodes]) -> float | None:
    """Return the price of some new nodes in millionths; None if a count or cost disagrees with its nodes."""
    total: float = 0
    for each in bought:
        if each.count != len(each.nodes) or millionths(each.cost) != each.count * millionths(each.price):
            return None
        total += millionths(each.cost)
    return total


def _check_purchase_sums(name: str, purchase: Purchase) -> Finding:
    actual = _cost_of(purchase.bought), sum(each.count for each in purchase.bought)
    holds = (millionths(purchase.price), purchase.nodes) == actual
    return Finding(f"{name}: counts and prices add up", holds, "recounted")


def _check_consolidation_sums(name: str, answer: Consolidation, plan: ConsolidationPlan) -> Finding:
    kept = millionths(answer.price_now) - sum(millionths(each.price) for each in plan.returned)
    holds = millionths(plan.price) - kept == _cost_of(plan.bought)
    return Finding(f"{name}: counts and prices add up", holds, "recounted")


def _check_new_nodes(
    snapshot: Snapshot,
    cluster: Cluster,
    bought: Sequence[BoughtNodes],
    placed: Mapping[str, str],
    *,
    input_changed: bool,
) -> Iterator[Finding]:
    """Check that the listed nodes are those that `changes` adds, in their zones and with their pods."""
    listed = sorted((name, sorted(pods)) for each in bought for name, pods in each.nodes.items())
    names = {name for name, _ in listed}
    # If no node was added, the input is a later snapshot that already has the listed ones.
    added = (
        cluster.node_index.keys() - {node.name for node in snapshot.nodes}
        or names & cluster.node_index.keys()
    )
    pods_on = defaultdict(list)
    for pod, node in sorted(placed.items()):
        pods_on[node].append(pod)
    actual = [(name, pods_on[name]) for name in sorted(added)]
    yield compared("the new nodes and their pods", listed, actual, input_changed=input_changed)
    zones = {node.name: node.metadata.labels.get(ZONE, "") for node in cluster.nodes}
    in_zone = all(zones.get(name) == each.zone for each in bought if each.zone for name in each.nodes)
    yield Finding("the new nodes are in their zones", in_zone, "looked up")


def _check_waiting(
    waiting: Sequence[str],
    cluster: Cluster,
    pending: set[str],
    placed: Collection[str],
    *,
    input_changed: bool,
) -> Finding:
    """Check the pods that stay pending. Those that never enter the queue may be listed too."""
    unqueued = {cluster.pods[i].key for i in (*cluster.gated, *cluster.untried)}
    stated, actual = sorted(set(waiting) - unqueued), sorted(pending.difference(placed))
    return compared("the pods that stay pending", stated, actual, input_changed=input_changed)


def _check_tiers(
    stated: Sequence[PurchaseTier],
    pending: Sequence[PodInfo],
    placed: Collection[str],
    costs: Sequence[tuple[str, float]],
    *,
    input_changed: bool,
) -> Iterator[Finding]:
    """Compare the tiers with the placed pods of each priority, and then with the `costs`."""
    counts = Counter(info.priority for info in pending if info.key in placed)
    levels = sorted({info.priority for info in pending}, reverse=True)
    values = [(t.name, millionths(t.value) if t.name == tiers.PRICE else t.value) for t in stated]
    scheduled = [(tiers.scheduled(level), counts[level]) for level in levels]
    yield compared(
        "the tiers of scheduled pods", values[: -len(costs)], scheduled, input_changed=input_changed
    )
    yield compared("the tiers of costs", values[-len(costs) :], list(costs))


def _check_offers(
    answer: Provision | Consolidation, bought: Sequence[BoughtNodes], kept: Collection[str]
) -> Iterator[Finding]:
    """Check the new nodes against the recorded offers. The limits also count the `kept` existing nodes."""
    claim, premises = "the purchase is on offer at its prices, and within the limits", answer.premises
    if premises is None:
        yield Finding(claim, None, "the answer does not record the offers")
        return
    in_use = Counter(kept)
    for each in bought:
        offer = next(iter(each.nodes), "")  # the premises name an offer by its first node
        if offer not in premises.stock or premises.prices.get(offer) != millionths(each.price):
            yield Finding(claim, False, f"{each.group} is not offered for {each.price:g}")
            return
        in_use[offer] += each.count
    templates = (premises.offers or {}).get("nodeGroups", ())
    holds = (
        all(item in templates for item in (answer.changes or {}).get("nodeGroups", ()))
        and all(stock is None or in_use[offer] <= stock for offer, stock in premises.stock.items())
        and all(
            sum(weight * in_use[node] for node, weight in limit.weights.items()) <= limit.maximum
            for limit in premises.limits
        )
    )
    yield Finding(claim, holds, "compared with the premises")
