"""Validate Nodes.

Source: kubernetes pkg/apis/core/validation (ValidateNode, validateNodeTaints).
"""

from ..kubernetes.node import Node
from .faults import FieldError, FieldErrors, required_text
from .resources import amount_errors


def node_errors(node: Node) -> FieldErrors:
    """Validate a node."""
    pairs: set[tuple[str, str]] = set()
    for index, taint in enumerate(node.spec.taints):
        where = f"spec.taints[{index}]"
        yield from required_text(taint.key, f"{where}.key")
        if (taint.key, taint.effect) in pairs:
            yield FieldError(where, f"duplicate taint {taint.key}:{taint.effect}")
        pairs.add((taint.key, taint.effect))
    yield from amount_errors(node.status.allocatable, "status.allocatable")
    yield from amount_errors(node.status.capacity, "status.capacity")
