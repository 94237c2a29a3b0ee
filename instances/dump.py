"""The kubectl commands that dump everything a round depends on, as shown in the help and the docs.

The first lists the kinds that every cluster serves, because kubectl prints nothing if any requested kind is
unknown. The others append optional kinds to the file, and append nothing if the cluster lacks them.
"""

from collections.abc import Iterable
from itertools import chain
from typing import Final

from ..models.kubernetes.kind_names import KIND_NAMES

_NOT_SERVED: Final = ("KubeSchedulerConfiguration", "SnapshotInfo")
_DEVICES: Final = ("ResourceSlice", "ResourceClaim", "ResourceClaimTemplate", "DeviceClass")
_GROUPS: Final = ("PodGroup", "Workload", "CompositePodGroup")
_OPTIONAL: Final = (_DEVICES, ("DeviceTaintRule",), *((kind,) for kind in _GROUPS))
"""Kinds that only some clusters serve, grouped by the feature that enables them."""


def plural_of(kind: str) -> str:
    """Return the usual name of a kind's resource, such as `podgroups` for `PodGroup`."""
    name = kind.lower()
    if name.endswith("y") and not name.endswith(("ay", "ey", "oy", "uy")):
        return f"{name[:-1]}ies"
    return f"{name}es" if name[-1] in "sx" else f"{name}s"


def kubectl_resource_name(kind: str) -> str:
    """Return kubectl's name for a kind, qualified if other API groups use the same name."""
    return f"{plural_of(kind)}.scheduling.k8s.io" if kind in _GROUPS else plural_of(kind)


def _get(kinds: Iterable[str]) -> str:
    return f"kubectl get {','.join(map(kubectl_resource_name, kinds))} -A -o json"


RESOURCES: Final = {
    kind: kubectl_resource_name(kind) for kind in KIND_NAMES if kind not in chain(_NOT_SERVED, *_OPTIONAL)
}
"""The kinds that every cluster serves, with kubectl's names."""


DUMP: Final = _get(RESOURCES)
"""The command that prints the kinds that every cluster serves."""

DUMP_TO_FILE: Final = (f"{DUMP} > cluster.json", *(f"{_get(kinds)} >> cluster.json" for kinds in _OPTIONAL))
"""The commands that write every kind that is read to one file."""
