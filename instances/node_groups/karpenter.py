"""Read the catalogue of instance types that Karpenter's kwok provider uses.

It is a list of types, each with resources and offerings. An offering is a price in one zone for one capacity
type. Each pair of instance type and capacity type becomes a node group in the zones of its offerings.
Unavailable offerings are skipped. Resources are capacities; the provider's overhead is subtracted to get the
allocatable amounts.

Source: kubernetes-sigs/karpenter kwok/cloudprovider (helpers.go), designs/kwok-provider.md.
"""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final

from ...models.inputs.purchases import PRICE_SCALE, Catalogue, GroupLimits, Offer, in_millionths
from ...models.kubernetes.node import ZONE, Node
from ...models.kubernetes.quantity import format_quantity
from ...models.notes import first_few
from ...models.validation.reading import read
from ..parsing.field_reader import Section, non_negative_integer
from .labels import INSTANCE_TYPE, node_name

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

CAPACITY_TYPE: Final = "karpenter.sh/capacity-type"

_OVERHEAD: Final = {"cpu": "100m", "memory": "10Mi"}  # for an instance type that states none
_NO_PRICE: Final = -1  # marks an offering without a price until `offers_of` has seen them all


def offers_of(file: str, raw: Sequence[Any]) -> Catalogue:
    """Return a `Catalogue` with an `Offer`, priced in millionths, for each available offering.

    Raises
    ------
    InputError
        If the document is not such a catalogue.
    """
    offers = [
        offer
        for index, item in enumerate(raw)
        for offer in _instance_type_offers(Section(file, f"[{index}]", item))
    ]
    unpriced = [offer.name for offer in offers if offer.price == _NO_PRICE]
    notes = []
    if unpriced and len(unpriced) == len(offers):
        offers = [replace(offer, price=PRICE_SCALE) for offer in offers]
        notes.append(f"{file} has no prices, so every node counts 1")
    elif unpriced:
        offers = [offer for offer in offers if offer.price != _NO_PRICE]
        notes.append(f"skipped offerings without a price in {file}: {first_few(unpriced)}")
    groups = tuple(GroupLimits(name=name) for name in dict.fromkeys(offer.group for offer in offers))
    return Catalogue(tuple(offers), groups, notes=tuple(notes))


def _instance_type_offers(section: Section) -> Iterator[Offer]:
    name, architecture = section.text("name"), section.text("architecture", "")
    systems, resources = section.texts("operatingSystems"), section.mapping("resources")
    overhead, offerings = section.mapping("overhead"), section.sections("offerings")
    section.close()
    if not resources:
        raise section.error("resources", "required")
    labels = {
        INSTANCE_TYPE: name,
        **({"kubernetes.io/arch": architecture} if architecture else {}),
        **({"kubernetes.io/os": "linux" if "linux" in systems else systems[0]} if systems else {}),
    }
    capacity = {"pods": "110", **resources}
    allocatable = _subtract_overhead(
        section.file, name, capacity, overhead if section.has("overhead") else _OVERHEAD
    )
    names: list[str] = []
    for offering in offerings:
        # Karpenter writes these fields capitalised or not, depending on its version.
        price = offering.parsed("Price", in_millionths, offering.parsed("price", in_millionths, _NO_PRICE))
        available = offering.flag("Available", default=offering.flag("available", default=True))
        reserved = offering.parsed("reservationCapacity", non_negative_integer, None)
        reserved = offering.parsed("ReservationCapacity", non_negative_integer, reserved)
        offering_labels = _offering_labels(offering)
        offering.close()
        if available:
            group = "-".join(filter(None, (name, offering_labels.get(CAPACITY_TYPE))))
            base_name = node_name("-".join(filter(None, (group, offering_labels.get(ZONE)))))
            names.append(base_name)
            repeats = names.count(base_name)  # more than one if a zone has several reservations
            offer_name = f"{base_name}-{repeats}" if repeats > 1 else base_name
            node = {
                "apiVersion": "v1",
                "kind": "Node",
                "metadata": {"name": offer_name, "labels": {**labels, **offering_labels}},
                "status": {"capacity": capacity, "allocatable": allocatable},
            }
            # A capacity of 0 means sold out only for a reservation. None means unlimited.
            stock = reserved if offering_labels.get(CAPACITY_TYPE) == "reserved" else reserved or None
            yield Offer(
                name=offer_name,
                group=group,
                zone=offering_labels.get(ZONE, ""),
                objects=(node,),
                price=price,
                stock=stock,
            )


def _offering_labels(offering: Section) -> dict[str, str]:
    short = {CAPACITY_TYPE: offering.text("capacityType", ""), ZONE: offering.text("zone", "")}
    labels = {key: value for key, value in short.items() if value}
    for requirement in (*offering.sections("Requirements"), *offering.sections("requirements")):
        key, values = requirement.text("key"), requirement.texts("values")
        operator = requirement.text("operator", "In")
        if operator == "In" and len(values) == 1:
            labels[key] = values[0]
        elif operator != "DoesNotExist":
            raise requirement.error("values", "must have operator In and exactly one value, or DoesNotExist")
        requirement.close()
    return labels


def _subtract_overhead(
    file: str, name: str, capacity: Mapping[str, Any], overhead: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the allocatable resources of an instance type."""
    # The two maps pass through a dummy Node only to have their quantities parsed and validated.
    status = {"capacity": dict(capacity), "allocatable": dict(overhead)}
    amounts = read(Node, {"metadata": {"name": node_name(name)}, "status": status}, file).status
    return dict(capacity) | {
        resource: format_quantity(max(amounts.capacity[resource] - reserved, Fraction(0)))
        for resource, reserved in amounts.allocatable.items()
        if resource in amounts.capacity
    }
