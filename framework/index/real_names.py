"""Show users' code the real name of each pod that a planner indexes under a temporary one."""

from collections.abc import Iterable, Mapping
from typing import Any, cast

from .podinfo import PodInfo


class _Overlay:
    def __init__(self, target: object, attributes: dict[str, object]) -> None:
        vars(self).update(attributes, _target=target)

    @property  # type: ignore[misc]
    def __class__(self) -> Any:  # for `isinstance`
        return vars(self)["_target"].__class__

    def __getattr__(self, name: str) -> Any:
        return getattr(vars(self)["_target"], name)


def overlay[T](target: T, **attributes: object) -> T:
    """Return a read-only view of an object, in which some attributes differ."""
    return cast("T", _Overlay(target, attributes))


def with_real_names(pods: Iterable[PodInfo], names: Mapping[str, str]) -> tuple[PodInfo, ...]:
    """Return some pods, with a view in place of each whose key is in `names`."""
    return tuple(_renamed(info, names[info.key]) if info.key in names else info for info in pods)


def _renamed(info: PodInfo, name: str) -> PodInfo:
    pod = info.pod.model_copy(update={"metadata": info.pod.metadata.model_copy(update={"name": name})})
    return overlay(info, pod=pod, key=f"{info.namespace}/{name}")
