"""Devices, slices and claims in one line each, for tests.

    cluster(
        node("a"),
        device_class("gpu"),
        slice_on("a", gpu("g0", model="a100"), gpu("g1", model="l4")),
        claim("c", request("r", count=2), match="model"),
        user("p", "c"),
    )

By default the driver is `DRIVER`, and the DeviceClass `gpu` selects all of its devices. An attribute name
without a domain belongs to that driver.
"""

from kubestow.framework.definitions.status import Code
from kubestow.models.kubernetes.resource_api import (
    DeviceClass,
    DeviceTaintRule,
    ResourceClaim,
    ResourceClaimTemplate,
    ResourceSlice,
)
from support.builders.core import pod
from support.runners.filters import PodProbe, status_text

DRIVER = "gpu.example.com"


def _attribute(value):
    if isinstance(value, list):
        single = [_attribute(item) for item in value]
        [kind] = {key for item in single for key in item}
        return {f"{kind}s": [item[kind] for item in single]}
    if isinstance(value, bool):
        return {"bool": value}
    if isinstance(value, int):
        return {"int": value}
    return {"version": value[1:]} if value.startswith("v") and value[1:2].isdigit() else {"string": value}


def gpu(name, *, capacity=(), takes=(), taints=(), shared=False, extra=(), **attributes):
    """Build a device.

    Parameters
    ----------
    capacity : mapping
        Maps a capacity's name to its amount, or to (amount, request policy).
    takes : mapping
        The shared counters that the device consumes, as {counter set: {counter: amount}}.
    taints : iterable of (key, effect)
    shared : bool
        Whether it allows multiple allocations.
    extra : mapping
        Further fields, spelled as in a manifest.
    attributes
        A string such as `v1.2.3` becomes a version attribute, and a list an attribute with several values.
    """
    amounts = {
        key: {"value": item} if isinstance(item, str) else {"value": item[0], "requestPolicy": item[1]}
        for key, item in dict(capacity).items()
    }
    return {
        "name": name,
        "attributes": {key: _attribute(value) for key, value in attributes.items()},
        "capacity": amounts,
        "consumesCounters": [
            {"counterSet": counter_set, "counters": {key: {"value": item} for key, item in counters.items()}}
            for counter_set, counters in dict(takes).items()
        ],
        "taints": [{"key": key, "effect": effect} for key, effect in taints],
        "allowMultipleAllocations": shared,
        **dict(extra),
    }


def slice_(name, *devices, pool=None, generation=1, of=1, driver=DRIVER, counters=(), **location):
    """Build one of a pool's `of` slices; `location` selects the nodes (`nodeName`, `allNodes`, ...)."""
    sets = [
        {"name": key, "counters": {counter: {"value": amount} for counter, amount in amounts.items()}}
        for key, amounts in dict(counters).items()
    ]
    return ResourceSlice.model_validate(
        {
            "metadata": {"name": name},
            "spec": {
                "driver": driver,
                "pool": {"name": pool or name, "generation": generation, "resourceSliceCount": of},
                "devices": list(devices),
                "sharedCounters": sets,
                **location,
            },
        }
    )


def slice_on(node, *devices, name=None, **more):
    """Build a slice whose pool is local to a node and named after it."""
    return slice_(name or f"{node}-{more.get('driver', DRIVER)}", *devices, pool=node, nodeName=node, **more)


def zone(value):
    """A node selector for one zone."""
    key = "topology.kubernetes.io/zone"
    term = {"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}
    return {"nodeSelectorTerms": [term]}


def _selectors(expressions):
    return [{"cel": {"expression": expression}} for expression in expressions]


def device_class(name="gpu", *expressions, serves=None):
    """Build a DeviceClass, by default for all devices of `DRIVER`; `serves` is its extended resource."""
    expressions = expressions or (f'device.driver == "{DRIVER}"',)
    return DeviceClass.model_validate(
        {
            "metadata": {"name": name},
            "spec": {"selectors": _selectors(expressions), "extendedResourceName": serves},
        }
    )


def _request_fields(*expressions, of="gpu", count=None, mode=None, tolerate=(), capacity=None):
    return {
        "deviceClassName": of,
        "selectors": _selectors(expressions),
        "allocationMode": mode or "ExactCount",
        "count": count,
        "tolerations": [{"key": key, "operator": "Exists"} for key in tolerate],
        "capacity": None if capacity is None else {"requests": capacity},
    }


def request(name, *expressions, admin=False, **fields):
    """Build a request for devices that match every expression; `admin` sets adminAccess."""
    return {"name": name, "exactly": {**_request_fields(*expressions, **fields), "adminAccess": admin}}


def alternative(name, *expressions, **fields):
    """One alternative of `first_of`."""
    return {"name": name, **_request_fields(*expressions, **fields)}


def first_of(name, *alternatives):
    """Build a request for the first available alternative."""
    return {"name": name, "firstAvailable": list(alternatives)}


def model(*values):
    """Return a CEL expression that matches devices of these models."""
    listed = ", ".join(f'"{value}"' for value in values)
    return f'device.attributes["{DRIVER}"].model in [{listed}]'


def _devices(requests, match, distinct, over):
    def qualified(name):
        return name if "/" in name else f"{DRIVER}/{name}"

    constraints = [{"matchAttribute": qualified(match), "requests": list(over)}] if match else []
    constraints += [{"distinctAttribute": qualified(distinct), "requests": list(over)}] if distinct else []
    return {"devices": {"requests": list(requests), "constraints": constraints}}


def claim(
    name, *requests, match=None, distinct=None, over=(), has=(), at=None, users=(), owner=None, **metadata
):
    """Build a ResourceClaim.

    Parameters
    ----------
    match, distinct : str, optional
        The attribute of a `matchAttribute` or `distinctAttribute` constraint. The constraint applies to the
        requests named in `over`.
    has : iterable of (request, pool, device) or (request, pool, device, more)
        The allocated devices, which are ignored without `at`. `more` has further fields of the result,
        spelled as in a manifest, such as `shareID`.
    at : str or mapping, optional
        The node on which the allocation is available, a node selector, or `everywhere`.
    users : iterable of str
        The pods it is reserved for.
    owner : str, optional
        The pod that owns the claim, as if it had been created from a template.
    """
    status = {"reservedFor": [{"resource": "pods", "name": user} for user in users]}
    if at is not None:
        by_name = {"key": "metadata.name", "operator": "In", "values": [at]}
        selector = {"nodeSelectorTerms": [{"matchFields": [by_name]}]} if isinstance(at, str) else at
        status["allocation"] = {
            "devices": {
                "results": [
                    {"request": request_name, "driver": DRIVER, "pool": pool, "device": device} | dict(*more)
                    for request_name, pool, device, *more in has
                ]
            },
            "nodeSelector": None if at == "everywhere" else selector,
        }
    owners = [{"kind": "Pod", "name": owner, "controller": True}] if owner else []
    return ResourceClaim.model_validate(
        {
            "metadata": {"name": name, "namespace": "default", "ownerReferences": owners, **metadata},
            "spec": _devices(requests or [request("r")], match, distinct, over),
            "status": status,
        }
    )


def template(name, *requests):
    """Build a ResourceClaimTemplate."""
    spec = {"spec": _devices(requests or [request("r")], None, None, ())}
    return ResourceClaimTemplate.model_validate({"metadata": {"name": name}, "spec": spec})


def taint_rule(name, key, effect="NoSchedule", *expressions, **location):
    """Build a DeviceTaintRule for `location` (driver, pool, device, deviceClassName) and expressions."""
    selector = {**location, "selectors": _selectors(expressions)}
    return DeviceTaintRule.model_validate(
        {
            "metadata": {"name": name},
            "spec": {"deviceSelector": selector, "taint": {"key": key, "effect": effect}},
        }
    )


def pod_with_claims(name, *claims, made=()):
    """Build a pod with named claims; `made` lists template claims as (entry, claim) or just (entry,)."""
    entries = [{"name": f"e{k}", "resourceClaimName": key} for k, key in enumerate(claims)]
    entries += [{"name": item[0], "resourceClaimTemplateName": "t"} for item in made]
    statuses = [{"name": item[0], "resourceClaimName": item[1]} for item in made if len(item) > 1]

    def change(doc):
        doc["spec"]["resourceClaims"] = entries
        doc["status"]["resourceClaimStatuses"] = statuses

    return pod(name).changed(change)


def allocated(*objects, node="a", name="p", gates="", release="1.36"):
    """Return the devices that a pod's claims are allocated on a node.

    Returns
    -------
    dict or str
        The devices of each claim, as `request=device`. If the node is rejected, the status as `status_text`
        formats it, or `error: ...`.
    """
    probe = PodProbe(*objects, name=name, gates=gates, release=release)
    n = probe.node(node)
    status = probe.framework.filter_node(probe.state, probe.pod, n)
    if status.code is Code.ERROR:
        return f"error: {status.message}"
    if not status.ok:
        return status_text(status)
    allocations = probe.framework.reserve(probe.state, probe.pod, n)
    return {key.partition("/")[2]: devices(allocation) for key, allocation in allocations.items()}


def devices(allocation):
    """Return an allocation's devices, each as `request=device`."""
    return [f"{result.request}={result.id.device}" for result in allocation.results]
