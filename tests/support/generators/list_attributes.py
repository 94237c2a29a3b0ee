"""Tiny rounds with devices whose attributes have several values (KEP-5491)."""

from dataclasses import replace
from itertools import count, islice

from kubestow.models.kubernetes.resource_api import DeviceAttribute
from support.generators.devices import tiny_devices


def _with_second_links(snapshot):
    """Return the slices, with a second value added to the attribute `link` of every other device."""
    number = 0
    slices = []
    for item in snapshot.resource_slices:
        devices = []
        for device in item.spec.devices:
            number += 1
            attributes = dict(device.attributes)
            if number % 2 and "link" in attributes:
                links = [attributes["link"].int_value, 1 + number % 3]
                attributes["link"] = DeviceAttribute.model_validate({"ints": links})
            devices.append(device.model_copy(update={"attributes": attributes}))
        spec = item.spec.model_copy(update={"devices": tuple(devices)})
        slices.append(item.model_copy(update={"spec": spec}))
    return tuple(slices)


def tiny_list_attributes(seed):
    """Return the tiny round of a seed with list attributes, or None if no constraint compares them."""
    snapshot = tiny_devices(seed)
    slices = _with_second_links(snapshot)
    compares = any(
        (item.match_attribute or item.distinct_attribute or "").endswith("/link")
        for claim in snapshot.resource_claims
        for item in claim.spec.devices.constraints
    )
    several = any(
        "link" in device.attributes and device.attributes["link"].ints is not None
        for item in slices
        for device in item.spec.devices
    )
    return replace(snapshot, resource_slices=slices) if compares and several else None


def list_attribute_seeds(number):
    """Return the first seeds for which `tiny_list_attributes` has a round."""
    return list(islice((seed for seed in count(2000) if tiny_list_attributes(seed) is not None), number))
