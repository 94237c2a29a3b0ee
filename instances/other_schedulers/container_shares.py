"""Read the GPU shares of a pod's containers, which the device plugins of HAMi and Volcano serve.

A *card* is one physical GPU, and a *holding* is a share of a card that a pod's annotation records.

Source: Project-HAMi/HAMi pkg/device/initContainer.go and pkg/scheduler/score.go.
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from ...models.kubernetes import gpu_sharing
from ...models.kubernetes.requests import in_units
from .gpu_demands import Share
from .translation import annotation_or_label

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...models.kubernetes.gpu_sharing import Holding
    from ...models.kubernetes.pod import Container, Pod


class PluginDemand(NamedTuple):
    """A pod's shares from a device plugin: one for each container that keeps running, and those that end."""

    lasting: list[Share]
    initial: list[Share]

    def peak(self, card_sizes: Sequence[int]) -> list[Share]:
        """Return shares that serve both kinds, if the init containers use the cards of a lasting share.

        On each card, HAMi counts the largest init container or the sum of the others, whichever is more.
        """
        shares = list(self.lasting)
        for initial in self.initial:
            if not shares:
                shares.append(initial)
            elif not any(_covers(share, initial, card_sizes) for share in shares):
                k = max(range(len(shares)), key=lambda k: shares[k].memory_of(max(card_sizes, default=1)))
                shares[k] = _covering(shares[k], initial, card_sizes)
        return shares

    def is_exact(self, card_sizes: Sequence[int]) -> bool:
        """Whether no other choice of cards for the init containers could use less than `peak`."""
        peak = self.peak(card_sizes)
        return peak == self.lasting or (len(peak) == 1 and peak[0] in self.initial)


def _covers(share: Share, other: Share, card_sizes: Sequence[int]) -> bool:
    """Whether a share has at least the cards, memory and cores of another."""
    has_memory = all(share.memory_of(size) >= other.memory_of(size) for size in card_sizes)
    return has_memory and share.cards >= other.cards and share.held_cores >= other.held_cores


def _covering(one: Share, other: Share, card_sizes: Sequence[int]) -> Share:
    """Return the smallest share that covers two."""
    if _covers(other, one, card_sizes):
        return other
    cards, cores = max(one.cards, other.cards), max(one.held_cores, other.held_cores)
    for larger, smaller in ((one, other), (other, one)):
        if all(larger.memory_of(size) >= smaller.memory_of(size) for size in card_sizes):
            return larger._replace(cards=cards, cores=cores)
    return Share(cards, max(share.memory_of(max(card_sizes)) for share in (one, other)), cores=cores)


def plugin_demand(plugin: gpu_sharing.Plugin, pod: Pod) -> PluginDemand:
    """Return the shares of a pod's containers. Volcano's scheduler reads no init container."""
    init_containers = pod.spec.init_containers if plugin is gpu_sharing.HAMI else ()
    sidecars = [container for container in init_containers if container.is_sidecar]
    return PluginDemand(
        lasting=_shares(plugin, (*sidecars, *pod.spec.containers)),
        initial=_shares(plugin, (container for container in init_containers if not container.is_sidecar)),
    )


def _shares(plugin: gpu_sharing.Plugin, containers: Iterable[Container]) -> list[Share]:
    """Return the share of each container. A container that specifies no memory gets the whole card's."""
    shares = []
    for container in containers:
        amounts = in_units(container.resources.limits | container.resources.requests)
        memory, percentage, cores = (
            amounts.get(n, 0) for n in (plugin.memory, plugin.percentage, plugin.cores)
        )
        default_cards = 1 if memory or percentage or cores else 0
        cards = amounts.get(plugin.card_count) or default_cards
        if cards:
            shares.append(Share(cards, memory, Fraction(min(percentage or 100, 100), 100), min(cores, 100)))
    return shares


def has_sidecar_beside_shares(pod: Pod) -> bool:
    """Whether a sidecar and another container that keeps running both request a share from HAMi."""
    lasting = plugin_demand(gpu_sharing.HAMI, pod).lasting
    return len(lasting) > max(len(_shares(gpu_sharing.HAMI, pod.spec.containers)), 1)


def has_released_init_shares(pod: Pod) -> bool:
    """Whether HAMi no longer counts a pod's init containers: all have ended, so none is a sidecar."""
    return pod.status.phase == "Running" and not any(item.is_sidecar for item in pod.spec.init_containers)


def current_holdings(pod: Pod) -> list[Holding]:
    """Return the holdings in a pod's annotation, with those of init containers reduced to their peak.

    The annotation lists the cards of each container in turn, the init containers first.
    """
    hami, text = gpu_sharing.HAMI, annotation_or_label(pod, gpu_sharing.HAMI.allocated)
    holdings = gpu_sharing.read_holdings(text or annotation_or_label(pod, gpu_sharing.VOLCANO.allocated))
    n_initial = len(holdings) - sum(share.cards for share in _shares(hami, pod.spec.containers))
    if not (text and n_initial > 0 and _shares(hami, pod.spec.init_containers)):
        return holdings
    ends = (
        not c.is_sidecar for c in pod.spec.init_containers for s in _shares(hami, [c]) for _ in range(s.cards)
    )
    early = list(zip(holdings[:n_initial], ends, strict=False))
    lasting = [*(item for item, is_ending in early if not is_ending), *holdings[n_initial:]]
    for initial in () if has_released_init_shares(pod) else (item for item, is_ending in early if is_ending):
        on_card = [k for k, item in enumerate(lasting) if item.card == initial.card]
        if not on_card:
            lasting.append(initial)
            continue
        first = lasting[on_card[0]]
        lasting[on_card[0]] = first._replace(
            memory=first.memory + max(initial.memory - sum(lasting[k].memory for k in on_card), 0),
            cores=first.cores + max(initial.cores - sum(lasting[k].cores for k in on_card), 0),
        )
    return lasting
