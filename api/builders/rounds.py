"""Assemble objects into a snapshot, and write a snapshot as manifests."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from pydantic import BaseModel

from ...instances.writing import configuration_manifests
from ...models.errors import KubestowError
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.controllers import Namespace
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.kinds import object_model
from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ...models.kubernetes.scheduling import PriorityClass
from ...models.snapshot import OBJECT_FIELDS, Snapshot
from ...models.validation.reading import read
from ...reports.files.yaml_text import yaml_text
from .nodes import NodeBuilder
from .policies import BudgetBuilder
from .values import NOW, Document

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.kubernetes.meta import KubeObject

_CONFIGURATION: Final = "KubeSchedulerConfiguration"

FIELDS: Final[dict[type[KubeObject], str]] = {
    Namespace: "namespaces",
    PriorityClass: "priority_classes",
    **{object_model(kind): name for kind, name in OBJECT_FIELDS.items()},
}
"""The snapshot field of each kind, in manifest order."""


def snapshot_of(
    *objects: Any,
    name: str = "test",
    gates: str = "",
    configuration: Mapping[str, Any] | KubeSchedulerConfiguration | None = None,
    release: str = DEFAULT_KUBE_VERSION,
) -> Snapshot:
    """Put builders, built objects and iterables of either in one snapshot.

    Parameters
    ----------
    gates : str
        Feature gates as on the command line: ``"Name=false"``.
    configuration : mapping, optional
        A KubeSchedulerConfiguration as in a file.
    release : str
        The kube-scheduler release: ``"1.34"``.
    """
    kinds: dict[type[KubeObject], list[Any]] = {kind: [] for kind in FIELDS}
    for item in _flatten(objects):
        if type(item) not in kinds:
            expected = "a builder, a built object, or an iterable of them"
            raise KubestowError(f"{item!r} is not a Kubernetes object; expected {expected}")
        kinds[type(item)].append(item)
    if configuration is not None and not isinstance(configuration, KubeSchedulerConfiguration):
        if not isinstance(configuration, Mapping):
            raise KubestowError(f"configuration: must be a map, not {configuration!r}")
        kind = configuration.get("kind", _CONFIGURATION)
        if kind != _CONFIGURATION:
            raise KubestowError(f"configuration: kind: must be {_CONFIGURATION}, not {kind!r}")
        configuration = read(KubeSchedulerConfiguration, {"kind": kind, **configuration}, "")
    parts: dict[str, Any] = {FIELDS[kind]: tuple(items) for kind, items in kinds.items()}
    return Snapshot(
        name=name,
        now=NOW,
        feature_gates=FeatureGates.parse(gates),
        kube_version=KubeVersion(release),
        configuration=configuration,
        **parts,
    )


def manifest(snapshot: Snapshot) -> str:
    """Return a snapshot's scheduling fields as YAML that loads as the same round.

    The quotas of job queues are not written, because loading derives them from the custom resources.
    """
    documents: list[Document] = [
        {"apiVersion": item.api_version, "kind": item.kind}
        | item.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        for name in (*FIELDS.values(), "custom_resources")
        for item in getattr(snapshot, name)
    ]
    return yaml_text(*documents, *configuration_manifests(snapshot), flow=True, width=150)


def _flatten(objects: Iterable[Any]) -> Iterator[Any]:
    from .pods import PodBuilder

    for item in objects:
        if isinstance(item, PodBuilder):
            yield from item.build_all()
        elif isinstance(item, (NodeBuilder, BudgetBuilder)) or hasattr(item, "build"):
            yield item.build()
        elif isinstance(item, Iterable) and not isinstance(item, (str, bytes, Mapping, BaseModel)):
            yield from _flatten(item)
        else:
            yield item
