"""Show users' code the real name of each pod that a planner indexes under a temporary one."""

from typing import TYPE_CHECKING, Any, TypeVar, cast

from .caches import Dependency, cached

if TYPE_CHECKING:
    from .cluster import Cluster
    from .podinfo import PodInfo

T = TypeVar("T")


class _Overlay:
    def __init__(self, target: object, attributes: dict[str, object]) -> None:
        vars(self).update(attributes, _target=target)

    def __getattr__(self, name: str) -> Any:
        return getattr(vars(self)["_target"], name)


def overlay(target: T, **attributes: object) -> T:
    """Return a read-only view of an object, in which some attributes differ."""
    return cast("T", _Overlay(target, attributes))


def with_real_names(cluster: "Cluster") -> "Cluster":
    """Return a view of a cluster whose `pods` have the names in `Snapshot.real_names`."""
    return overlay(cluster, pods=_pods(cluster)) if cluster.snapshot.real_names else cluster


@cached(Dependency.SNAPSHOT)
def _pods(cluster: "Cluster") -> tuple["PodInfo", ...]:
    names = cluster.snapshot.real_names
    return tuple(_renamed(info, names[info.key]) if info.key in names else info for info in cluster.pods)


def _renamed(info: "PodInfo", name: str) -> "PodInfo":
    pod = info.pod.model_copy(update={"metadata": info.pod.metadata.model_copy(update={"name": name})})
    return overlay(info, pod=pod, key=f"{info.namespace}/{name}")
