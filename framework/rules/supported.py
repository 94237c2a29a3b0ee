"""Reject inputs whose pending pods need a feature that kubestow does not support.

Such an input is never solved in part. Running pods may use these features, because that does not affect the
placement of other pods.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from ...models.errors import KubestowError
from ..definitions import names
from ..definitions.default_plugins import PRE_BIND, RESERVE, configuration_name
from ..dra.index import device_index

if TYPE_CHECKING:
    from ..index.cluster import Cluster


def unsupported(cluster: Cluster) -> list[str]:
    """Return one line for each unsupported feature in use, naming the object and the feature."""
    return list(_incomplete_dra_profiles(cluster))


def require_supported(cluster: Cluster) -> None:
    """Reject an instance that needs an unsupported feature.

    Raises
    ------
    KubestowError
        Naming the first object and feature, and how many more there are.
    """
    needs = unsupported(cluster)
    if needs:
        more = f" (and {len(needs) - 1} more)" if len(needs) > 1 else ""
        raise KubestowError(f"{cluster.snapshot.name}: {needs[0]}{more}")


def _incomplete_dra_profiles(cluster: Cluster) -> Iterator[str]:
    """Find profiles that choose devices but never record the allocation.

    Claims would stay in allocation for ever, or be reallocated by every pod.
    """
    index = device_index(cluster)
    if index is None:
        return
    for profile in cluster.profiles.values():
        off = [point for point in (RESERVE, PRE_BIND) if not profile.calls(names.DYNAMIC_RESOURCES, point)]
        if not off or not profile.filters_by_devices:
            continue
        for i in cluster.pending:
            if cluster.pods[i].scheduler == profile.scheduler_name and index.requests_devices(i):
                where = f"profile {profile.scheduler_name}: plugins.{configuration_name(off[0])}"
                yield (
                    f"KubeSchedulerConfiguration: {where}: {names.DYNAMIC_RESOURCES} is off here but not "
                    f"at filter, and Pod {cluster.pods[i].key} needs devices: enable it at reserve and "
                    "preBind, or disable it at filter, too"
                )
                break
