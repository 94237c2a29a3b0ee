"""The model of each kind that kubestow reads."""

from . import (
    admission_policies,
    config,
    controllers,
    node,
    pod,
    policy,
    resource_api,
    scheduling,
    snapshot_info,
    storage,
)
from .config import KubeSchedulerConfiguration
from .kind_names import KIND_NAMES
from .meta import KubeObject

_MODULES = (
    admission_policies,
    config,
    controllers,
    node,
    pod,
    policy,
    resource_api,
    scheduling,
    snapshot_info,
    storage,
)

KINDS: dict[str, type[KubeObject] | type[KubeSchedulerConfiguration]] = {
    kind: next(getattr(module, kind) for module in _MODULES if hasattr(module, kind)) for kind in KIND_NAMES
}
"""Kind to class, for every kind that is read."""

API_GROUPS = frozenset(
    model.model_fields["api_version"].default.rpartition("/")[0] for model in KINDS.values()
)
"""The API groups of those kinds; the core group is the empty string."""


def find_kind(kind: str, api_version: str) -> type[KubeObject] | type[KubeSchedulerConfiguration] | None:
    """Return the class of a kind, or None where the kind, or its API group, is not one that is read.

    Other groups have kinds of the same names: Volcano's Job and PodGroup, Kueue's Workload.
    """
    model = KINDS.get(kind)
    if model is None:
        return None
    own: str = model.model_fields["api_version"].default
    return model if own.rpartition("/")[0] == api_version.rpartition("/")[0] else None
