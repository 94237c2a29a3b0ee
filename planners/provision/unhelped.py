"""Find out why buying another node would not help the pods that stay pending.

One more node of each offer is added to the planned cluster, and kube-scheduler's filters are run on it.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions.names import NODE_AFFINITY, NODE_RESOURCES_FIT, TAINT_TOLERATION
from ...framework.runs.quota_causes import quota_causes
from ...framework.state.state import State
from ...models.lifecycle.owners import with_spec
from ...models.results.provision import OfferRefusal
from ...runtime.checkpoints import with_checkpoints

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...framework.definitions.arrays import Bools
    from .sample import OfferSample
    from .trial import Counts, ProvisioningProblem, PurchaseEvaluation

_REMEDIES: Final = {
    NODE_RESOURCES_FIT: "lower the request, or let a node group or NodePool offer a type that has more",
    NODE_AFFINITY: "give a node group or NodePool that label, or change the pods' selector",
    TAINT_TOLERATION: "tolerate the taint, or add a node group or NodePool without it",
}


class _ClassRejection(NamedTuple):
    """Why the pods of one class would stay pending. An empty message means no objection."""

    pod_keys: tuple[str, ...]
    filter_messages: list[str]
    """The filters' message for a new node of each offer."""
    quota_message: str
    state: State
    pod: int
    nodes: list[int]
    """The new node of each offer in `state`."""


def offer_rejections(
    provisioning: ProvisioningProblem, best: PurchaseEvaluation, max_price: int | None
) -> Iterator[OfferRefusal]:
    """Explain for each class of pending pods why one more node of each offer does not help."""
    offers = provisioning.catalogue.offers
    limits = [_limit(provisioning, best.counts, k, max_price) for k in range(len(offers))]
    for item in _rejections(provisioning, best):
        by_reason: dict[str, list[int]] = defaultdict(list)
        for k, (offer, message) in enumerate(zip(offers, item.filter_messages, strict=True)):
            by_reason[
                provisioning.too_small.get(offer.name) or message or item.quota_message or limits[k]
            ].append(k)
        for reason, members in by_reason.items():
            rejecting = {item.nodes[k]: offers[k].name for k in members if item.filter_messages[k] == reason}
            detail, remedy = _nearest_miss(item.state, item.pod, rejecting)
            names = tuple(offers[k].name for k in members)
            yield OfferRefusal(pods=item.pod_keys, offers=names, reason=reason, detail=detail, remedy=remedy)


def _nearest_miss(state: State, i: int, offer_of: Mapping[int, str]) -> tuple[str, str]:
    """Return what the nearest of some new nodes, which one filter rejects, lacks for pod i, and a remedy."""
    if not offer_of:
        return "", ""
    cluster = state.cluster
    cycle = framework_for(cluster, i).pre_filter(state, i)
    if cycle.rejected is not None:
        return "", ""
    if cycle.excluded_nodes is not None and cycle.excluded_nodes[list(offer_of)].all():
        return "the pods can run only on certain existing nodes", "free capacity there; see `suggest`"
    for plugin, data in cycle.active_filters:
        misses = {}
        for n in offer_of:
            node_state = plugin.fork(data, state, i, n)
            if not (verdict := plugin.check(node_state)):
                break
            misses[n] = plugin.shortfalls(node_state, verdict, state, i)
        if not misses:
            continue
        n = min(misses, key=lambda n: sum(item.gap for item in misses[n]))
        detail = "; ".join(item.text for item in misses[n])
        if plugin.name == NODE_RESOURCES_FIT and any(
            item.facts.get("free") != item.facts.get("allocatable") for item in misses[n]
        ):
            detail += " (DaemonSet and static pods take the rest)"
        return detail and f"{offer_of[n]}: {detail}", _REMEDIES.get(plugin.name, "")
    return "", ""


def accepting_offers(
    provisioning: ProvisioningProblem, sample: OfferSample, trial: PurchaseEvaluation
) -> Bools:
    """Return whether one more node would accept a pod that stays pending, by class and offer."""
    cluster, classes = sample.problem.cluster, sample.problem.classes
    class_of = {cluster.pods[i].key: cls.index for cls in classes for i in cls.pods}
    accepted = np.zeros((len(classes), len(sample.nodes)), dtype=np.bool_)
    for rejection in _rejections(provisioning, trial):
        rows = [class_of[key] for key in rejection.pod_keys if key in class_of]
        accepted[rows] |= [not message for message in rejection.filter_messages]
    return accepted


def _rejections(provisioning: ProvisioningProblem, trial: PurchaseEvaluation) -> Iterator[_ClassRejection]:
    """Yield the reasons for each class of pods that the plan of `trial` leaves pending."""
    placed = trial.plan.placed()
    if provisioning.pending.keys() <= placed.keys():
        return
    expanded = provisioning.expand_with_fitting_daemons(tuple(n + 1 for n in trial.counts))
    pods = (
        with_spec(pod, node_name=placed[pod.key]) if pod.key in placed else pod
        for pod in expanded.snapshot.pods
    )
    cluster = provisioning.cluster_of(
        replace(expanded, snapshot=replace(expanded.snapshot, pods=tuple(pods)))
    )
    state = State.initial(cluster)
    nodes = [cluster.node_index[names[-1]] for names in expanded.nodes]  # the extra node of each offer
    classes: dict[int, list[int]] = defaultdict(list)
    for i in cluster.pending:
        classes[cluster.pods[i].cls].append(i)
    for members in with_checkpoints(classes.values()):
        statuses = (framework_for(cluster, members[0]).filter_node(state, members[0], n) for n in nodes)
        keys = tuple(cluster.pods[i].key for i in members)
        quota = "; ".join(cause.text for cause in quota_causes(cluster, state, members[0]))
        yield _ClassRejection(
            keys, [", ".join(status.reasons) for status in statuses], quota, state, members[0], nodes
        )


def _limit(provisioning: ProvisioningProblem, counts: Counts, k: int, max_price: int | None) -> str:
    """Return the limit that forbids another node of offer k, or a general reason if none does."""
    catalogue, offer = provisioning.catalogue, provisioning.catalogue.offers[k]
    if offer.stock is not None and counts[k] >= offer.stock:
        return "out of stock"
    max_nodes = next(item.maximum for item in catalogue.limits if item.name == offer.group)
    if max_nodes is not None and sum(counts[j] for j in catalogue.of_group(offer.group)) >= max_nodes:
        return "the node group is at its max"
    for shared in catalogue.shared:
        if shared.weights.get(k, 0) > shared.remaining(counts):
            return f"exceeds {shared.name}"
    if max_price is not None and catalogue.price(counts) + offer.price > max_price:
        return "exceeds --max-price"
    return "fits the pod alone, but no plan was found that also satisfies its group and the other pods"
