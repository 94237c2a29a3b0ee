"""Split the claims of pending pods into parts that can be served independently.

Requests that a constraint connects form one part. A request for k devices that no `matchAttribute` covers is
k *copies* of a part with one device, so that the sets of k devices need not be listed.
"""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING, NamedTuple

from ...framework.dra.extended import served_resources
from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...encoders.device_problem import DeviceProblem
    from ...encoders.problem import PodClass
    from ...framework.dra.claims import Alternative, ClaimSpec, Constraint, Request


@dataclass(frozen=True)
class Part:
    """Some requests and their constraints. Parts are equal if they differ only in names.

    If it `is_split`, it stands for one device of its only request.
    """

    key: Hashable
    is_split: bool
    requests: tuple[Request, ...] = field(compare=False)
    constraints: tuple[Constraint, ...] = field(compare=False)

    @property
    def alternatives(self) -> list[Alternative]:
        """The alternatives of all its requests."""
        return [alternative for request in self.requests for alternative in request.alternatives]


class Demand(NamedTuple):
    """Some copies of a numbered part. If they are `of_one_request`, they may need different devices."""

    part: int
    copies: int
    of_one_request: bool


Shape = tuple[Demand, ...]
Slots = list[list[tuple[int, Part]]]
"""For each copy of each demand of a shape: the position of its claim in the pod, and its own part."""


def selector_key(alternative: Alternative) -> Hashable:
    """Return a value that is equal for alternatives that select and tolerate the same devices."""
    tolerations = tuple(toleration.model_dump_json() for toleration in alternative.tolerations)
    return alternative.selection and alternative.selection.number, tolerations


def charged_claims(devices: DeviceProblem, cls: PodClass, pod: int) -> list[tuple[str, ClaimSpec]]:
    """Return the claims whose devices count as a pending pod's own, on all nodes of its class."""
    if pod in devices.claim_leaders:
        return [(key := devices.claim_leaders[pod], devices.spec(key))]
    served = cls.served_by_devices.values()
    if served and all(nodes[cls.mask].all() for nodes in served):
        node = int(cls.mask.argmax())
        if served_resources(devices.cluster, pod, node):
            return list(zip(devices.private_keys(pod, node), devices.private_specs(pod, node), strict=True))
    return [(key, devices.spec(key)) for key in devices.private_claims.get(pod, ())]


def parts_of(spec: ClaimSpec) -> list[Part]:
    """Return a claim's parts; none if it has `adminAccess`, or if the allocator rejects it."""
    alternatives = [alternative for request in spec.requests for alternative in request.alternatives]
    if spec.constraint_error or any(a.admin or a.error or a.selection is None for a in alternatives):
        return []
    return [_part(requests, spec) for requests in _connected_requests(spec)]


def _covers(constraint: Constraint, requests: Sequence[Request]) -> bool:
    return any(constraint.covers(alternative) for each in requests for alternative in each.alternatives)


def _connected_requests(spec: ClaimSpec) -> Iterator[tuple[Request, ...]]:
    groups = [[request] for request in spec.requests]
    for constraint in spec.constraints:
        joined = [request for group in groups if _covers(constraint, group) for request in group]
        groups = [*(group for group in groups if not _covers(constraint, group)), joined]
    return (tuple(sorted(group, key=spec.requests.index)) for group in groups if group)


def _part(requests: tuple[Request, ...], spec: ClaimSpec) -> Part:
    constraints = tuple(each for each in spec.constraints if _covers(each, requests))
    alternatives = [alternative for request in requests for alternative in request.alternatives]
    is_split = (
        len(alternatives) == 1
        and not alternatives[0].all_devices
        and [each.distinct for each in constraints] in ([], [True])
    )

    def key_of(alternative: Alternative) -> Hashable:
        return (
            selector_key(alternative),
            alternative.device_class,
            tuple(sorted(alternative.capacity_requests.items())),
            alternative.all_devices,
            1 if is_split else alternative.count,
            tuple((each.attribute, each.distinct, each.covers(alternative)) for each in constraints),
        )

    key = tuple(tuple(map(key_of, request.alternatives)) for request in requests)
    return Part(key, is_split, requests, constraints)


def shape_of(claims: Sequence[Sequence[Part]], numbers: dict[Part, int]) -> tuple[Shape, Slots]:
    """Return the shape of a pod with the parts of some claims. Equal parts form one demand if they can."""
    slots: dict[tuple[int, int], list[tuple[int, Part]]] = {}
    for claim, parts in enumerate(claims):
        for part in parts:
            copies = part.alternatives[0].count if part.is_split else 1
            key = numbers[part], len(slots) if copies > 1 else -1
            slots.setdefault(key, []).extend([(claim, part)] * copies)
    shape = tuple(Demand(part, len(own), request >= 0) for (part, request), own in slots.items())
    return shape, list(slots.values())
