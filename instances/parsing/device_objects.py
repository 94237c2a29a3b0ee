"""Speed up loading by validating what ResourceSlices and ResourceClaims share only once.

A driver publishes the same devices on every node, apart from a few attributes such as a UUID. Equal parts
also share their memory, which later steps use to recognise them. Anything doubtful is left to the full
validation, which reports the errors.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

import orjson

from ...models.kubernetes import resource_api as api
from ...models.kubernetes.base import KubeModel, ParseCache, compact, copy_with, share_fields_sets
from ...models.kubernetes.label_selectors import NodeSelector
from ...models.validation import object_errors
from ...models.validation.common import metadata_errors
from ...models.validation.creation import creation_errors
from ...models.validation.creation.devices import new_counter_set_errors, new_device_errors, new_slice_errors
from ...models.validation.creation.metadata import new_metadata_errors
from ...models.validation.creation.names import label_name_error
from ...models.validation.resource_api import claim_status_errors, device_errors, slice_errors
from .part_templates import TemplateReader, Templates, ascii_text
from .unknown_fields import shape_of

if TYPE_CHECKING:
    from ...models.validation.faults import FieldErrors
    from .timestamps import NewestTimestamp

_exact_text: Final = partial(orjson.dumps, option=orjson.OPT_PASSTHROUGH_DATETIME)


class DeviceReader(TemplateReader):
    """Reads valid ResourceSlices and ResourceClaims that are all `stored`, or all new."""

    def __init__(self, parse_cache: ParseCache, timestamps: NewestTimestamp, *, stored: bool) -> None:
        super().__init__(parse_cache, timestamps)
        self._stored = stored
        self._devices: dict[tuple[object, ...], api.Device] = {}
        self._device_names: dict[str, str] = {}
        self._attributes: dict[tuple[object, ...], api.DeviceAttribute] = {}
        self._attribute_maps: dict[str, dict[str, api.DeviceAttribute]] = {}
        self._counter_sets: dict[str, api.CounterSet] = {}
        self._claims: dict[str, api.ResourceClaim] = {}
        texts = dict.fromkeys(("pool", "device", "shareID"), ascii_text)
        results = Templates(api.DeviceRequestAllocationResult, "results", texts)
        devices = Templates(api.DeviceAllocationResult, "devices", {"results": partial(self._parts, results)})
        allocations = Templates(
            api.AllocationResult,
            "allocation",
            {
                "devices": partial(self._part, devices),
                "nodeSelector": partial(self._part, Templates(NodeSelector, "nodeSelector", {})),
                "allocationTimestamp": self._time,
            },
        )
        texts = dict.fromkeys(("name", "uid"), ascii_text)
        consumers = Templates(api.ResourceClaimConsumerReference, "reservedFor", texts)
        self._statuses = Templates(
            api.ResourceClaimStatus,
            "status",
            {"allocation": partial(self._part, allocations), "reservedFor": partial(self._parts, consumers)},
        )

    def read(
        self, model: type[KubeModel], raw: dict[str, Any]
    ) -> api.ResourceSlice | api.ResourceClaim | None:
        """Return a slice or claim whose fields are all known and valid; otherwise None."""
        try:
            if model is api.ResourceSlice:
                return self._slice(raw)
            return self._claim(raw) if model is api.ResourceClaim else None
        except ValueError, TypeError, KeyError:  # which include the errors of pydantic and orjson
            return None

    def _parse[M: KubeModel](self, model: type[M], raw: Any) -> M:
        # orjson writes NaN and infinity as null, so a text with null may stand for different values.
        if b":null" in _exact_text(dict.copy(raw)).replace(b'"creationTimestamp":null', b""):
            raise ValueError
        if not shape_of(model).knows_all(raw):
            raise ValueError
        part = model.model_validate(raw, context=self._parse_cache)
        self._timestamps.scan(raw)
        share_fields_sets(part)
        return part

    def _require(self, errors: FieldErrors, errors_if_new: FieldErrors) -> None:
        if any(errors) or (not self._stored and any(errors_if_new)):
            raise ValueError

    def _claim(self, raw: dict[str, Any]) -> api.ResourceClaim:
        has_status = raw.get("status") is not None
        key = _exact_text({**raw, "metadata": 0, "status": has_status}).decode()
        first = self._claims.get(key)
        if first is None:
            first = compact(self._parse(api.ResourceClaim, raw))
            self._require(object_errors(first), creation_errors(first))
            self._claims[key] = first
        own: dict[str, Any] = {}
        template = self._template(self._metadata, raw["metadata"], own)
        name, uid, created = own["name"], own.get("uid", ""), own.get("creationTimestamp")
        status = self._part(self._statuses, raw["status"]) if has_status else first.status
        if any(claim_status_errors(status)) or not (self._stored or self._is_valid_as_new(template, name)):
            raise ValueError
        metadata = copy_with(
            template, name=name, uid=uid, creation_timestamp=created, key=f"{template.namespace}/{name}"
        )
        return copy_with(first, metadata=metadata, status=status)

    def _slice(self, raw: dict[str, Any]) -> api.ResourceSlice:
        spec = dict.copy(raw["spec"])
        lists = {name: list.copy(spec[name]) for name in ("devices", "sharedCounters") if name in spec}
        item = self._parse(api.ResourceSlice, {**raw, "spec": spec | dict.fromkeys(lists, ())})
        per_device = bool(item.spec.per_device_node_selection)
        devices = tuple([self._device(device, per_device) for device in lists.get("devices", ())])
        sets = tuple(map(self._counter_set, lists.get("sharedCounters", ())))
        item = copy_with(item, spec=copy_with(item.spec, devices=devices, shared_counters=sets))
        self._require(metadata_errors(item.metadata), new_metadata_errors(item.metadata, item.kind))
        self._require(slice_errors(item, has_valid_parts=True), new_slice_errors(item, has_valid_parts=True))
        return item

    def _counter_set(self, raw: Any) -> api.CounterSet:
        if (key := _exact_text(raw).decode()) not in self._counter_sets:
            item = self._parse(api.CounterSet, raw)
            self._require(iter(()), new_counter_set_errors(item, ""))
            self._counter_sets[key] = item
        return self._counter_sets[key]

    def _device(self, raw: Any, per_device: bool) -> api.Device:
        """Return a device. Its name and attributes are individual, but the rules limit their number."""
        common = dict.copy(raw)
        if "basic" in common:  # v1beta1
            common.update(dict.copy(common.pop("basic")))
        name, attributes = common.pop("name"), common.pop("attributes", {})
        key = _exact_text(common).decode(), len(attributes), per_device
        template = self._devices.get(key)
        if template is None:
            template = self._devices[key] = compact(self._valid_device(raw, per_device))
        if name not in self._device_names:
            if not ascii_text(name) or label_name_error(name):
                raise ValueError
            self._device_names[name] = name
        parsed = self._attribute_maps.get(text := _exact_text(attributes).decode())
        if parsed is None:
            parsed = self._attribute_maps[text] = self._attribute_map(attributes)
        return copy_with(template, name=self._device_names[name], attributes=parsed)

    def _attribute_map(self, raw: Any) -> dict[str, api.DeviceAttribute]:
        parsed = {}
        for name, value in dict.items(raw):
            attribute = self._attributes.get(key := (name, _exact_text(value).decode()))
            if attribute is None:
                attribute = self._attributes[key] = self._attribute(name, value)
            parsed[name] = attribute
        return parsed

    def _attribute(self, name: str, raw: Any) -> api.DeviceAttribute:
        # The rules for a string, such as a UUID, depend only on its size.
        is_string = type(raw) is dict and len(raw) == 1 and type(raw.get("string")) is str
        key = name, len(raw["string"].encode()) if is_string else None
        if is_string and key in self._attributes:
            return copy_with(self._attributes[key], string_value=raw["string"])
        device = self._valid_device({"name": "any", "attributes": {name: raw}}, per_device=False)
        self._attributes[key] = compact(device.attributes[name])
        return self._attributes[key]

    def _valid_device(self, raw: Any, per_device: bool) -> api.Device:
        device = self._parse(api.Device, raw)
        self._require(device_errors(device, ""), new_device_errors(device, per_device, ""))
        return device
