"""Convert ResourceClaims of v1beta1 and v1alpha3 to the shape of v1.

In those versions a request is *flat*: it directly has the fields that v1 nests under `exactly`.

Source: kubernetes pkg/apis/resource/v1beta1/conversion.go.
"""

from typing import Any

_FLAT_VERSIONS = ("resource.k8s.io/v1beta1", "resource.k8s.io/v1alpha3")
_TOP_LEVEL_FIELDS = ("name", "firstAvailable")
_ZERO_VALUES: tuple[Any, ...] = (None, "", 0, False, [], {})


def is_v1beta1(claim: Any) -> bool:
    """Whether a raw claim, or a raw template of claims, is of a version with flat requests."""
    return isinstance(claim, dict) and claim.get("apiVersion") in _FLAT_VERSIONS


def lower_flat_requests(spec: Any) -> Any:
    """Return a claim's raw spec with the flat fields of each request moved under `exactly`.

    v1beta1 lacks `exactly`, and all later versions lack the flat fields; the API server drops fields that a
    version does not define. Flat fields that are all zero, as it writes them next to alternatives, count as
    unset.
    """
    devices = spec.get("devices") if isinstance(spec, dict) else None
    if not isinstance(devices, dict) or not isinstance(devices.get("requests"), list):
        return spec
    return {
        **spec,
        "devices": {**devices, "requests": [_nested_request(item) for item in devices["requests"]]},
    }


def _nested_request(request: Any) -> Any:
    if not isinstance(request, dict):
        return request
    common = {name: value for name, value in request.items() if name in _TOP_LEVEL_FIELDS}
    flat = {name: value for name, value in request.items() if name not in (*_TOP_LEVEL_FIELDS, "exactly")}
    return (
        {**common, "exactly": flat} if any(value not in _ZERO_VALUES for value in flat.values()) else common
    )
