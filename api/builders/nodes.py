"""`NodeBuilder`, which builds a Node with chained method calls."""

from __future__ import annotations

from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ...models.kubernetes.node import Node
from .making import build_object
from .values import KEYS, Document, key

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    Labels = Mapping[str, str] | tuple[()]


@dataclass(frozen=True, kw_only=True)
class NodeBuilder:
    """An immutable builder of a Node."""

    doc: Document = field(default_factory=dict)  # the manifest so far

    def _with(self, change: Callable[[Document], object]) -> NodeBuilder:
        """Return a copy whose manifest is edited by a function."""
        doc = deepcopy(self.doc)
        change(doc)
        return replace(self, doc=doc)

    def label(self, labels: Labels = (), /, **more: str) -> NodeBuilder:
        """Add labels."""
        return self._with(lambda d: d["metadata"]["labels"].update({**dict(labels), **more}))

    def without(self, *names: str) -> NodeBuilder:
        """Remove labels."""
        return self._with(lambda d: [d["metadata"]["labels"].pop(key(name), None) for name in names])

    def taint(self, name: str, value: str = "", *, effect: str = "NoSchedule") -> NodeBuilder:
        """Add a taint."""
        entry = {"key": name, "value": value, "effect": effect}
        return self._with(lambda d: d["spec"]["taints"].append(entry))

    def cordoned(self) -> NodeBuilder:
        """Mark the node unschedulable."""
        return self._with(lambda d: d["spec"].update(unschedulable=True))

    def image(self, name: str, *, size: int) -> NodeBuilder:
        """Add a cached image with its size in bytes."""
        return self._with(lambda d: d["status"]["images"].append({"names": [name], "sizeBytes": size}))

    def declare(self, *features: str) -> NodeBuilder:
        """Declare features (KEP-5328)."""
        return self._with(lambda d: d["status"].update(declaredFeatures=list(features)))

    def offer(self, resources: Mapping[str, Any] | tuple[()] = (), /, **more: str) -> NodeBuilder:
        """Set allocatable resources: ``offer({"example.com/gpu": "8"})``."""
        return self._with(lambda d: d["status"]["allocatable"].update({**dict(resources), **more}))

    def build(self) -> Node:
        """Build the node."""
        return build_object(Node, self.doc)


def node(
    name: str, *, zone: str | None = None, cpu: str = "4", memory: str = "8Gi", pods: str = "110"
) -> NodeBuilder:
    """Return a node builder with a hostname label and an optional zone label."""
    labels = {KEYS["hostname"]: name}
    if zone is not None:
        labels[KEYS["zone"]] = zone
    return NodeBuilder(
        doc={
            "metadata": {"name": name, "labels": labels},
            "spec": {"taints": []},
            "status": {"allocatable": {"cpu": cpu, "memory": memory, "pods": pods}, "images": []},
        }
    )
