"""Validate new Nodes.

Source: kubernetes pkg/apis/core/validation (ValidateNode, validateNodeTaints, nodeDeclaredFeatureRegexp).
"""

import re

from ...kubernetes.node import Node
from ..faults import FieldError, FieldErrors
from .names import format_errors, label_value_error, qualified_name_error

_FEATURE = re.compile(r"[A-Z][A-Za-z0-9]*(?:/[A-Za-z][A-Za-z0-9]*)*")
_MAX_FEATURE_LENGTH = 253


def new_node_errors(node: Node) -> FieldErrors:
    """Validate a new node."""
    for index, taint in enumerate(node.spec.taints):
        yield from format_errors(taint.key, qualified_name_error, f"spec.taints[{index}].key")
        yield from format_errors(taint.value, label_value_error, f"spec.taints[{index}].value")
    features = node.status.declared_features
    for index, name in enumerate(features):
        where = f"status.declaredFeatures[{index}]"
        if len(name) > _MAX_FEATURE_LENGTH or not _FEATURE.fullmatch(name):
            yield FieldError(
                where, f"must be a feature name, such as FeatureName or FeatureName/Part, not {name!r}"
            )
        elif name in features[:index]:
            yield FieldError(where, f"duplicate {name!r}")
        elif index and name < features[index - 1]:
            yield FieldError(where, "must be sorted alphabetically")
