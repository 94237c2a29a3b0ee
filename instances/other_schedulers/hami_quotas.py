"""Translate the ResourceQuotas of GPU memory and cores, which HAMi enforces when it picks a card.

Source: Project-HAMi/HAMi pkg/device/quota.go and pkg/device/nvidia/device.go.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

from ...models.kubernetes.gpu_sharing import HAMI
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.queueing import UNQUEUED, Charge
from ...models.quota_tree import Quota
from .container_shares import current_holdings, has_released_init_shares, plugin_demand
from .translation import Translation


def add_namespace_quotas(translation: Translation, pods: Iterable[Pod], card_sizes: Sequence[int]) -> None:
    """Add the quotas, and charge HAMi's pods to them. `card_sizes` are in MiB."""
    by_namespace: dict[str, list[Quota]] = defaultdict(list)
    for item in translation.snapshot.resource_quotas:
        for resource in (HAMI.memory, HAMI.cores):
            if (limit := item.spec.hard.get(f"limits.{resource}")) is not None:
                owner, field = f"ResourceQuota {item.key}", f"spec.hard[limits.{resource}]"
                quota = Quota(owner=owner, resource=resource, field=field, limit=int(limit))
                by_namespace[item.namespace].append(quota)
    if not by_namespace:
        return
    reserved: Counter[str] = Counter()
    approximated: set[str] = set()  # namespaces
    limited = [pod for pod in pods if pod.namespace in by_namespace]
    for pod in limited:
        quotas, queueing = by_namespace[pod.namespace], translation.current(pod).spec.queueing or UNQUEUED
        amounts = _amounts(pod, quotas, min(card_sizes, default=0))
        depends_on_card = amounts != _amounts(pod, quotas, max(card_sizes, default=0))
        if depends_on_card or (queueing.reserved and not pod.spec.node_name):
            approximated.add(pod.namespace)
        if queueing.reserved:  # by Kueue; the solver then charges the pod to no quota
            reserved.update(dict(amounts))
        if amounts:
            translation.set_queueing([pod], charges=(*queueing.charges, (Charge((), amounts),)))
    translation.caveat(
        "approximated: HAMi's quota, with cards of several sizes or pods that Kueue admitted",
        (pod for pod in limited if pod.namespace in approximated),
    )
    for quotas in by_namespace.values():
        translation.quotas += [replace(quota, used=reserved[quota.name]) for quota in quotas]


def _amounts(pod: Pod, quotas: Iterable[Quota], card_memory: int) -> tuple[tuple[str, int], ...]:
    """Return what a pod uses of each quota on cards of one size, by the quota's name."""
    if pod.spec.node_name and pod.metadata.annotations.get(HAMI.allocated):
        holdings = current_holdings(pod)
        memory, cores = sum(item.memory for item in holdings), sum(item.cores for item in holdings)
    else:
        demand = plugin_demand(HAMI, pod)
        shares = demand.lasting if has_released_init_shares(pod) else demand.peak([card_memory])
        memory = sum(share.cards * share.memory_of(card_memory) for share in shares)
        cores = sum(share.cards * share.held_cores for share in shares)
    usage = {HAMI.memory: memory, HAMI.cores: cores}
    return tuple((quota.name, usage[quota.resource]) for quota in quotas if usage[quota.resource])
