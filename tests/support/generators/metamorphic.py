"""Transformations of a round's manifests that change the optimum predictably or not at all.

Each takes the documents of a round and a `random.Random`, and returns new documents. `to_documents` and
`from_documents` convert between a snapshot and its documents.
"""

import math
from copy import deepcopy
from fractions import Fraction

import yaml

from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.quantity import parse_quantity
from support.builders.core import NOW, manifest

SCALED_RESOURCES = ("cpu", "memory", "ephemeral-storage")
FACTOR = 1_000_003
"""The scale factor of all amounts; a prime, so that no other factor divides it out."""

ZONE_SEPARATOR = "__"
"""Separates the zones in a volume's label."""

PENDING_ONLY_FIELDS = ("resourceClaims", "schedulingGates")

TOP_PRIORITY = 2_000_000_000
"""A priority above all others. A running pod with this priority is never a victim, and adds no tier."""


def to_documents(snapshot):
    """Return the documents of a snapshot."""
    return list(yaml.load_all(manifest(snapshot), Loader=yaml.CSafeLoader))


def from_documents(documents, snapshot):
    """Read documents as a round with the name and the gates of a snapshot."""
    return snapshot_of(deepcopy(documents), name=snapshot.name, now=NOW, feature_gates=snapshot.feature_gates)


def shuffled(documents, rng):
    """Return the same objects in a random order."""
    return rng.sample(documents, len(documents))


# -- renaming --


def renamed(documents, rng):
    """Rename nodes, pods, and user-defined label keys and values.

    Names that Kubernetes defines are kept, and so are those that CEL expressions refer to.
    """
    tokens = sorted(set(_user_names(documents)))
    numbers = rng.sample(range(1000), len(tokens))
    names = {token: f"x{number:03}" for token, number in zip(tokens, numbers, strict=True)}
    for document in documents:
        if document["kind"] != "Pod":
            continue
        # The name of an ephemeral volume's claim contains the pod's name.
        for volume in document["spec"].get("volumes", ()):
            pod, volume_name = document["metadata"]["name"], volume["name"]
            names[f"{pod}-{volume_name}"] = f"{names[pod]}-{volume_name}"
    return _replaced(documents, names)


def _user_names(documents):
    for document in documents:
        labels = document["metadata"].get("labels", {})
        if document["kind"] in ("Node", "Pod"):
            yield document["metadata"]["name"]
        for key, value in labels.items():
            if "/" not in key:
                yield key
            yield from value.split(ZONE_SEPARATOR)


def _replaced(value, names):
    if isinstance(value, list):
        return [_replaced(item, names) for item in value]
    if isinstance(value, dict):
        return {names.get(key, key): _replaced(item, names) for key, item in value.items()}
    if isinstance(value, str):
        return ZONE_SEPARATOR.join(names.get(part, part) for part in value.split(ZONE_SEPARATOR))
    return value


# -- scaling --


def scaled(documents, rng):
    """Multiply all amounts of cpu, memory and storage by `FACTOR`.

    Each node also gets a random remainder below `FACTOR`, which is too small for any scaled request.
    """
    copies = deepcopy(documents)
    for document in copies:
        if document["kind"] == "Node":
            for amounts in (document["status"].get(name, {}) for name in ("allocatable", "capacity")):
                _scale(amounts, lambda: rng.randrange(FACTOR))
        if document["kind"] == "Pod":
            spec = document["spec"]
            for holder in (spec, *spec.get("initContainers", ()), *spec.get("containers", ())):
                for amounts in holder.get("resources", {}).values():
                    if isinstance(amounts, dict):
                        _scale(amounts, lambda: 0)
            _scale(spec.get("overhead", {}), lambda: 0)
    return copies


def _scale(amounts, remainder):
    """Scale a resource list in place; `remainder()` gives the millicores or bytes to add to each amount."""
    for name in SCALED_RESOURCES:
        if name in amounts:
            unit = Fraction(1, 1000) if name == "cpu" else 1
            units = parse_quantity(str(amounts[name])) / unit
            total = math.ceil(units) * FACTOR + remainder()
            amounts[name] = f"{total}m" if name == "cpu" else str(total)


# -- irrelevant objects --


def padded(documents, rng):
    """Add objects that do not change the optimum, and shuffle.

    They are a node that accepts no pod, a namespace, an object of an unknown kind, a pod that runs on that
    node in that namespace, and finished copies of up to three pods.
    """
    pods = [item for item in documents if item["kind"] == "Pod"]
    extra_objects = [
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": "useless"},
            "spec": {"unschedulable": True, "taints": [{"key": "useless", "effect": "NoExecute"}]},
            "status": {"allocatable": {"cpu": "0", "memory": "0", "pods": "0"}},
        },
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "elsewhere"}},
        {
            "apiVersion": "example.com/v1",
            "kind": "Gadget",
            "metadata": {"name": "g"},
            "spec": {"nodeName": "n1"},
        },
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "agent", "namespace": "elsewhere"},
            "spec": {
                "nodeName": "useless",
                "priority": TOP_PRIORITY,
                "containers": [{"name": "c", "image": "i"}],
            },
            "status": {"phase": "Running"},
        },
    ]
    for k, item in enumerate(rng.sample(pods, min(3, len(pods)))):
        meta = {**item["metadata"], "name": f"finished-{k}"}
        spec = {name: value for name, value in item["spec"].items() if name not in PENDING_ONLY_FIELDS}
        spec["nodeName"] = item["spec"].get("nodeName", "useless")
        status = {"phase": rng.choice(["Succeeded", "Failed"])}
        extra_objects.append({**item, "metadata": meta, "spec": spec, "status": status})
    return shuffled([*documents, *extra_objects], rng)
