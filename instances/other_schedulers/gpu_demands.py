"""Read the GPU shares that a pod requests from KAI, HAMi or Volcano, for `gpu_shares` to translate.

A *card* is one physical GPU. KAI reads annotations; for the others, see `container_shares`.
"""

from __future__ import annotations

import re
from fractions import Fraction
from math import ceil
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.kubernetes import gpu_sharing
from ...models.kubernetes.quantity import parse_quantity
from ...models.kubernetes.requests import pod_requests
from .translation import annotation_or_label

if TYPE_CHECKING:
    from ...models.kubernetes.pod import Pod
    from .translation import Translation

_MAX_CARDS: Final = 32
"""The most devices that DRA allocates to one ResourceClaim."""


class Share(NamedTuple):
    """A request for equal parts of `cards` GPUs: `memory` MiB each, or if that is 0, a `fraction`.

    `cores` is the percentage of each card's compute that it requests.
    """

    cards: int
    memory: int = 0
    fraction: Fraction = Fraction(1)
    cores: int = 0

    @property
    def is_whole(self) -> bool:
        """Whether it asks for entire cards, without an amount of memory or cores."""
        return not self.memory and self.fraction == 1 and not self.cores

    @property
    def held_cores(self) -> int:
        """Its cores under HAMi, whose webhook gives all of them to a request for whole cards."""
        return 100 if self.is_whole else self.cores

    def memory_of(self, card_memory: int) -> int:
        """Return the MiB that the share takes from a card of this size."""
        return self.memory or max(int(self.fraction * card_memory), 1)


def kai_fraction(translation: Translation, pod: Pod) -> Share | None:
    """Return the share that a pod's annotations request from KAI, or None. Invalid ones are an InputError."""
    fraction, memory = (
        annotation_or_label(pod, key) for key in (gpu_sharing.KAI_FRACTION, gpu_sharing.KAI_MEMORY)
    )
    container_memory = _container_memory(translation, pod)
    if not (fraction or memory or container_memory):
        return None
    cards = translation.read_count(pod, gpu_sharing.KAI_DEVICES) or 1
    if container_memory and not fraction:
        return Share(cards, container_memory)
    if memory and not fraction and re.fullmatch(r"[1-9][0-9]{0,8}", memory):
        return Share(cards, int(memory))
    if re.fullmatch(gpu_sharing.KAI_FRACTION_PATTERN, fraction) and 0 < Fraction(fraction) <= 1:
        return Share(cards, fraction=Fraction(fraction))
    key, expected = (
        (gpu_sharing.KAI_FRACTION, "a number above 0 and up to 1")
        if fraction
        else (gpu_sharing.KAI_MEMORY, "a number of MiB")
    )
    raise translation.error(
        pod, f"metadata.annotations[{key}]", f"must be {expected}, not {fraction or memory!r}"
    )


def _container_memory(translation: Translation, pod: Pod) -> int:
    """Return the MiB that KAI's per-container annotations request. A request defaults to the limit."""
    matches = filter(None, map(gpu_sharing.KAI_CONTAINER_MEMORY.fullmatch, pod.metadata.annotations))
    by_container: dict[str, int] = {}
    for match in matches:
        key, container, bound = match[0], match[1], match[2]
        text = pod.metadata.annotations[key]
        try:
            memory = ceil(parse_quantity(text) / 2**20)
        except ValueError:
            memory = 0
        if not 0 < memory < 2**31:
            message = f"must be a positive amount of memory, such as 4Gi, not {text!r}"
            raise translation.error(pod, f"metadata.annotations[{key}]", message)
        if bound == "request" or container not in by_container:
            by_container[container] = memory
    if len(by_container) > 1:
        translation.caveat("approximated: the GPU memory of a pod's containers is on one card", [pod])
    return sum(by_container.values())


def whole_cards(pod: Pod) -> list[Share]:
    """Return a pod's request for whole GPUs. One too large for a claim stays a plain resource request."""
    cards = pod_requests(pod).get(gpu_sharing.GPU, 0)
    return [Share(cards)] if 0 < cards <= _MAX_CARDS else []
