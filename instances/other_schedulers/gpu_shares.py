"""Translate requests for GPU fractions into ResourceClaims for shared devices.

A *card* is one physical GPU, and a *system* is the software that shares it: KAI, HAMi or Volcano. A `Share`
is a pod's request for part of one or more cards. A *holding* is a share of a card that a device plugin has
recorded in a pod's annotation.

Each card becomes a DRA device (`gpu_cards`), and each share a request in the pod's claim. A running pod's
claim is allocated to the cards that its annotations or labels name, or else to the first with enough memory.
A share of an unhealthy or cordoned card is charged to no card.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cached_property
from itertools import repeat, zip_longest
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.kubernetes import gpu_sharing
from ...models.kubernetes.gpu_sharing import HAMI, SHARE_CLAIM, VOLCANO, Card
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.pod import PodResourceClaim, PodResourceClaimStatus
from ...models.kubernetes.queueing import ALL_PRIORITIES
from ...models.kubernetes.resource_api import ResourceClaim, ResourceClaimTemplate
from ...models.lifecycle.new_claims import device_claim
from ...models.lifecycle.owners import stable_uid
from ..generators.objects import (
    allocated_status,
    node_selector,
)
from .container_shares import (
    current_holdings,
    has_released_init_shares,
    has_sidecar_beside_shares,
    plugin_demand,
)
from .gpu_cards import KAI, cards_of, device_class, driver_of, with_cards
from .gpu_demands import Share, kai_fraction, whole_cards
from .hami_quotas import add_namespace_quotas
from .translation import Translation

if TYPE_CHECKING:
    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot


class _NodeCards(NamedTuple):
    """The cards of a node, and the system that shares them."""

    system: str
    cards: list[Card]


_NO_CARDS = _NodeCards("", [])


def translate(translation: Translation) -> None:
    """Give the nodes that share GPUs their cards, and each pod that uses them a claim."""
    snapshot = translation.snapshot
    has_fractions = bool(translation.pods_by_reference(gpu_sharing.KAI_FRACTION, gpu_sharing.KAI_MEMORY))
    has_fractions |= any(map(gpu_sharing.KAI_CONTAINER_MEMORY.fullmatch, translation.metadata_keys))
    cards_annotations = [plugin.cards_annotation for plugin in gpu_sharing.PLUGINS]
    class_names = {item.name for item in snapshot.device_classes}
    uses_kai = has_fractions or driver_of(KAI) in class_names
    if not uses_kai and not any(
        key in node.metadata.annotations for node in snapshot.nodes for key in cards_annotations
    ):
        return
    cards = {node.name: _NodeCards(*cards_of(node, snapshot.name)) for node in snapshot.nodes}
    systems = {system for system, _ in cards.values() if system != KAI}
    if uses_kai:
        systems.add(KAI)
    classes = [device_class(system) for system in sorted(systems) if driver_of(system) not in class_names]
    snapshot = with_cards(replace(snapshot, device_classes=(*snapshot.device_classes, *classes)))
    claims = _ClaimBuilder(translation, cards, systems)
    # Pods whose cards are known go first, and the others take what is left.
    for pod in sorted(translation.pods, key=lambda pod: not _card_names(pod)):
        if all(entry.name != SHARE_CLAIM for entry in pod.spec.resource_claims):
            claims.add(pod)
    if HAMI.name in systems:
        hami_pods = [pod for pod in translation.pods if claims.system_and_shares(pod)[0] == HAMI.name]
        _report_skipped_webhook(translation, hami_pods)
        add_namespace_quotas(translation, hami_pods, claims.card_sizes[HAMI.name])
    claims.warn_of_closed_cards()
    templates = {item.key: item for item in (*snapshot.resource_claim_templates, *claims.templates.values())}
    translation.snapshot = replace(
        snapshot,
        resource_claims=(*snapshot.resource_claims, *claims.claims),
        resource_claim_templates=tuple(templates.values()),
    )


def with_shares_for_card_sizes(snapshot: Snapshot) -> Snapshot:
    """Translate the pods' fractions again, because a node with cards of a new size was added.

    Each pod gets the template for the present sizes, which its replacement uses too. So does its claim,
    unless that is allocated.
    """
    translation = Translation(snapshot, creating=())
    cards = {node.name: _NodeCards(*cards_of(node, snapshot.name)) for node in snapshot.nodes}
    drivers = {item.name for item in snapshot.device_classes}
    systems = {system for system in (KAI, HAMI.name, VOLCANO.name) if driver_of(system) in drivers}
    builder = _ClaimBuilder(translation, cards, systems)
    claims = {claim.key: claim for claim in snapshot.resource_claims}
    for pod in translation.pods:
        entries = {entry.name: entry for entry in pod.spec.resource_claims}
        if SHARE_CLAIM not in entries or (template := builder.template_of(pod)) is None:
            continue
        if entries[SHARE_CLAIM].resource_claim_template_name == template.name:
            continue
        entries[SHARE_CLAIM] = PodResourceClaim(name=SHARE_CLAIM, resource_claim_template_name=template.name)
        translation.edit(pod, resource_claims=tuple(entries.values()))
        for status in pod.status.resource_claim_statuses:
            claim = claims.get(f"{pod.namespace}/{status.resource_claim_name}")
            if status.name == SHARE_CLAIM and claim and claim.status.allocation is None:
                claims[claim.key] = claim.model_copy(update={"spec": template.spec.spec})
    templates = {item.key: item for item in (*snapshot.resource_claim_templates, *builder.templates.values())}
    return replace(
        translation.result(),
        resource_claims=tuple(claims.values()),
        resource_claim_templates=tuple(templates.values()),
    )


def _report_skipped_webhook(translation: Translation, pods: list[Pod]) -> None:
    """Add a caveat to the pods that HAMi's webhook does not hand to its scheduler."""
    key, value = gpu_sharing.HAMI_OPT_OUT
    namespaces = {
        item.name for item in translation.snapshot.namespaces if item.metadata.labels.get(key) == value
    }
    skipped = [
        pod
        for pod in pods
        if (pod.namespace in namespaces or pod.metadata.labels.get(key) == value)
        and not (pod.spec.node_name or pod.spec.scheduler_name == gpu_sharing.HAMI_SCHEDULER)
    ]
    if skipped:
        translation.caveat(f"not modelled: GPU pods with {key}: {value}, which bypass HAMi", skipped)


def _card_names(pod: Pod) -> list[str]:
    """Return the cards that a pod's annotations, or else KAI's labels, name."""
    if holdings := current_holdings(pod):
        return [item.card for item in holdings]
    return [value for key, value in pod.metadata.labels.items() if key.startswith(gpu_sharing.KAI_CARD)]


class _ClaimBuilder:
    """Builds the claims and claim templates. `nodes` is by node name."""

    def __init__(self, translation: Translation, nodes: dict[str, _NodeCards], systems: set[str]) -> None:
        self._translation, self._nodes, self._systems = translation, nodes, systems
        all_cards = [(node.system, card) for node in nodes.values() for card in node.cards]
        # By system, the distinct memory sizes of its cards.
        self.card_sizes = {
            system: sorted({card.memory for its_system, card in all_cards if its_system == system})
            for system in systems
        }
        self._no_kai_cards = all(system != KAI for system, _ in all_cards)
        self._systems_with_mig = {system for system, card in all_cards if card.is_mig}
        # All cores make a share exclusive only on a card whose cores are not scaled.
        self._systems_with_scaled_cores = {system for system, card in all_cards if card.cores != 100}
        self._used_cores: Counter[tuple[str, int]] = Counter()
        self._used_slots: Counter[tuple[str, int]] = Counter()
        self._closes_shared_card = False
        self._pending: list[Pod] = []  # with a share from a device plugin
        self._lowest_running_priority = ALL_PRIORITIES
        self._card_indexes = {
            name: {card.id: k for k, card in enumerate(node.cards)} for name, node in nodes.items()
        }
        self._kai_card_indexes: dict[str, dict[str, int]] = {}  # by node and card name
        self._used: Counter[tuple[str, int]] = Counter()  # allocated MiB by node and card index
        self.templates: dict[tuple[object, ...], ResourceClaimTemplate] = {}
        self.claims: list[ResourceClaim] = []

    def system_and_shares(self, pod: Pod) -> tuple[str, list[Share]]:
        """Return the system that serves a pod, and its shares."""
        if fraction := kai_fraction(self._translation, pod):
            return KAI, [fraction]
        if VOLCANO.name in self._systems and (shares := plugin_demand(VOLCANO, pod).lasting):
            return VOLCANO.name, shares
        if HAMI.name in self._systems and (
            shares := plugin_demand(HAMI, pod).peak(self.card_sizes[HAMI.name])
        ):
            # HAMi and KAI both read nvidia.com/gpu, so a request for whole cards could be for either.
            if pod.spec.node_name:
                is_hami = self._nodes.get(pod.spec.node_name, _NO_CARDS).system == HAMI.name
            else:
                is_whole = all(share.is_whole for share in shares)
                is_hami = (
                    self._no_kai_cards
                    or not is_whole
                    or pod.spec.scheduler_name == gpu_sharing.HAMI_SCHEDULER
                )
            if is_hami:
                return HAMI.name, shares
        # A pod that names a card but requests no fraction is KAI's reservation pod. It only holds that card
        # for the pods that share it, so it must not be charged too.
        is_reservation = bool(_card_names(pod))
        if KAI not in self._systems or is_reservation:
            return KAI, []
        return KAI, whole_cards(pod)

    def add(self, pod: Pod) -> None:
        """Give a pod a claim for its shares, if it has any; a running pod's claim is allocated."""
        system, shares = self.system_and_shares(pod)
        if not shares:
            return
        translation = self._translation
        template = self._template(pod.namespace, system, tuple(shares))
        claim = device_claim(pod, SHARE_CLAIM, template.spec.spec, ObjectMeta())
        node = self._nodes.get(pod.spec.node_name or "", _NO_CARDS)
        if node.system == system and node.cards:
            claim = ResourceClaim.model_validate(
                claim.to_manifest() | {"status": self._claim_status(pod, system, shares)}
            )
        self.claims.append(claim)
        entry = PodResourceClaim(name=SHARE_CLAIM, resource_claim_template_name=template.name)
        translation.add_claim(
            pod, entry, PodResourceClaimStatus(name=SHARE_CLAIM, resource_claim_name=claim.name)
        )
        if pod.spec.scheduler_name == gpu_sharing.HAMI_SCHEDULER:
            translation.schedulers.add(gpu_sharing.HAMI_SCHEDULER)
        if system in self._systems_with_mig:
            translation.caveat("not modelled: the MIG geometries of shared GPUs", [pod])
        if system in self._systems_with_scaled_cores and any(share.cores == 100 for share in shares):
            translation.caveat("not modelled: exclusive use of GPUs whose cores are scaled", [pod], "placed")
        if system == HAMI.name and pod.spec.init_containers:
            self._report_init_containers(pod)
        if system != KAI and pod.spec.node_name:
            self._lowest_running_priority = min(self._lowest_running_priority, pod.priority)
        elif system != KAI:
            self._pending.append(pod)

    def _report_init_containers(self, pod: Pod) -> None:
        """Add a caveat if HAMi may count less for a pod's init containers than its claim has."""
        if not plugin_demand(HAMI, pod).is_exact(self.card_sizes[HAMI.name]):
            self._translation.caveat(
                "approximated: init containers use the GPUs of one other container", [pod]
            )
        if has_sidecar_beside_shares(pod):
            self._translation.caveat(
                "approximated: HAMi may not add a sidecar's GPU share to the others", [pod]
            )

    def template_of(self, pod: Pod) -> ResourceClaimTemplate | None:
        """Return the claim template for a pod's shares; None if it has none."""
        system, shares = self.system_and_shares(pod)
        return (
            self._template(pod.namespace, system, tuple(shares))
            if shares and system in self._systems
            else None
        )

    def warn_of_closed_cards(self) -> None:
        """Add a caveat to possible preemptors if a card opens only when one of its several pods leaves."""
        if self._closes_shared_card:
            pods = (pod for pod in self._pending if pod.priority > self._lowest_running_priority)
            self._translation.caveat("approximated: preemption on a GPU without free cores", pods)

    def _template(self, namespace: str, system: str, shares: tuple[Share, ...]) -> ResourceClaimTemplate:
        """Return the claim template for some shares, which pods with equal shares have in common."""
        if (namespace, system, shares) not in self.templates:
            requests = [self._request(f"share-{k}", system, share) for k, share in enumerate(shares)]
            name = f"{SHARE_CLAIM}-{stable_uid(system, namespace, str(requests))[:8]}"
            self.templates[namespace, system, shares] = ResourceClaimTemplate.model_validate(
                {
                    "metadata": {"name": name, "namespace": namespace},
                    "spec": {"spec": {"devices": {"requests": requests}}},
                }
            )
        return self.templates[namespace, system, shares]

    def _depends_on_size(self, system: str, share: Share) -> bool:
        """Whether a share's amount depends on the card, so that each size needs an alternative."""
        return not share.memory and share.fraction < 1 and len(self.card_sizes[system]) > 1

    def _request(self, name: str, system: str, share: Share) -> dict[str, Any]:
        """Return the DRA request for a share, with one alternative per card size if the size matters."""

        def exactly(size: int) -> dict[str, Any]:
            amounts = _amounts(system, share, size)
            if not share.memory and share.fraction == 1:  # a capacity that is not requested is taken whole
                del amounts["memory"]
            if share.cores == 100 and system not in self._systems_with_scaled_cores:
                del amounts["slots"]
            capacity = {"requests": {key: str(amount) for key, amount in amounts.items()}}
            request = {"deviceClassName": driver_of(system), "count": share.cards}
            return request | {"capacity": capacity} if amounts else request

        sizes = self.card_sizes[system] or [100]  # without cards, any size will do
        if not self._depends_on_size(system, share):
            return {"name": name, "exactly": exactly(sizes[0])}
        has_size = f'device.attributes["{driver_of(system)}"].size == '
        alternatives = [
            {
                "name": f"size-{size}",
                "selectors": [{"cel": {"expression": f"{has_size}{size}"}}],
                **exactly(size),
            }
            for size in sizes
        ]
        return {"name": name, "firstAvailable": alternatives}

    def _claim_status(self, pod: Pod, system: str, shares: list[Share]) -> dict[str, Any]:
        """Return the allocation of a running pod."""
        node = pod.spec.node_name or ""
        cards = self._nodes[node].cards
        # The pod lists its cards in the order of its shares. KAI's labels give names without holdings.
        remaining = list(zip_longest(_card_names(pod), current_holdings(pod)))
        results: list[dict[str, Any]] = []
        for position, share in enumerate(_held_shares(pod, system, shares)):
            k = min(position, len(shares) - 1)  # an init container may hold cards beyond the pod's shares
            listed, remaining = remaining[: share.cards], remaining[share.cards :]
            healthy = [
                (name, holding)
                for name, holding in listed
                if not holding or system == KAI or name in self._card_indexes[node]
            ]
            unlisted = repeat(("", None), min(share.cards - len(listed), len(cards)))
            used_cards: list[int] = []
            for name, holding in [*healthy, *unlisted][: len(cards)]:  # at most all cards of the node
                card_index = self._card_of(node, system, name, share, used_cards)
                amounts = _amounts(system, share, cards[card_index].memory)
                if holding:
                    amounts |= {"memory": holding.memory or amounts["memory"], "cores": holding.cores}
                self._used[node, card_index] += amounts["memory"]
                used_cards.append(card_index)
                if system != KAI:
                    amounts["slots"] = self._take_slots(node, card_index, amounts["cores"])
                size = f"/size-{cards[card_index].memory}" if self._depends_on_size(system, shares[k]) else ""
                results.append(
                    {
                        "request": f"share-{k}{size}",
                        "driver": driver_of(system),
                        "pool": node,
                        "device": f"card-{card_index}",
                        "shareID": stable_uid("Share", pod.key, str(len(results))),
                        "consumedCapacity": {key: str(amount) for key, amount in amounts.items()},
                    }
                )
        return allocated_status(results, node_selector("metadata.name", node), pod.name, pod.metadata.uid)

    @cached_property
    def _has_coreless_share(self) -> bool:
        """Whether a pending pod requests part of a card's memory, but no cores."""
        pending = (pod for pod in self._translation.pods if not pod.spec.node_name)
        shares = (share for pod in pending for share in self.system_and_shares(pod)[1])
        return any(not share.cores and not share.is_whole for share in shares)

    def _take_slots(self, node: str, card_index: int, cores: int) -> int:
        """Return the slots of a running share: one, or all remaining ones if it takes the last cores.

        A card without free cores rejects even a pod that requests none.
        """
        card, key = self._nodes[node].cards[card_index], (node, card_index)
        self._used_cores[key] += cores
        slots = 1
        if (
            cores
            and self._used_cores[key] == card.cores
            and (cores == card.cores or self._has_coreless_share)
        ):
            slots = max(card.slots - self._used_slots[key], 1)
            self._closes_shared_card |= bool(self._used_slots[key])
        self._used_slots[key] += slots
        return slots

    def _card_of(self, node: str, system: str, name: str, share: Share, used_cards: list[int]) -> int:
        """Return the index of the named card, or else of the first with enough memory.

        KAI's card names are arbitrary, so each new one gets the next index.
        """
        cards = self._nodes[node].cards
        if name and system == KAI:
            numbers = self._kai_card_indexes.setdefault(node, {})
            return numbers.setdefault(name, len(numbers) % len(cards))
        if name in self._card_indexes[node]:
            return self._card_indexes[node][name]
        candidates = [k for k in range(len(cards)) if k not in used_cards]
        for k in candidates:
            if self._used[node, k] + share.memory_of(cards[k].memory) <= cards[k].memory:
                return k
        return candidates[0]  # no card has enough memory, so the first is overcommitted


def _held_shares(pod: Pod, system: str, shares: list[Share]) -> list[Share]:
    """Return the shares that a bound pod holds now. Init containers may make them differ from `shares`."""
    demand = plugin_demand(HAMI, pod)
    if system != HAMI.name or not demand.initial:
        return shares
    if pod.metadata.annotations.get(HAMI.allocated):
        return [Share(1, item.memory, cores=item.cores) for item in current_holdings(pod)]
    return demand.lasting if has_released_init_shares(pod) else shares


def _amounts(system: str, share: Share, card_memory: int) -> dict[str, int]:
    """Return how much of each capacity of a card a share consumes."""
    amounts = {"memory": share.memory_of(card_memory)}
    if system != KAI:
        amounts |= {"cores": share.cores, "slots": 1}
    return amounts
