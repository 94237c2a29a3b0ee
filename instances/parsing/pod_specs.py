"""Speed up loading by validating what a workload's pods share only once.

Replicas have equal metadata, specs and statuses, apart from a few *individual* fields such as their name and
node. The first valid part becomes the *template* of the others, which need only those fields parsed. Anything
doubtful is left to the full validation, which reports the errors.
"""

from collections.abc import Hashable, Sequence
from datetime import datetime
from functools import partial
from sys import intern
from typing import Any, Final, NamedTuple

from ...models.kubernetes.base import ParseCache, compact, copy_with
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.pod import Pod, PodResourceClaim, PodSpec, PodStatus, mounts_with_options
from ...models.kubernetes.volumes import Volume
from ...models.validation.creation.names import object_name_error
from ...models.validation.pod import volume_errors
from .part_templates import TemplateReader, Templates, ascii_text
from .timestamps import NewestTimestamp

_RAW_FIELDS: Final = frozenset(("apiVersion", "kind", "metadata", "spec", "status"))
_NO_STATUS: Final = Pod.model_fields["status"].get_default(call_default_factory=True)


class Replica(NamedTuple):
    """A valid pod that has no objects yet: its templates, and its individual fields.

    `first` is the pod whose spec is the template. `status` is `_NO_STATUS` if the pod has none.
    """

    key: str
    first: Pod
    metadata: ObjectMeta
    status: PodStatus
    name: str
    uid: str
    creation_timestamp: datetime | None
    start_time: datetime | None
    node_name: str | None
    volumes: tuple[Volume, ...] | None
    claims: tuple[PodResourceClaim, ...] | None


def build_pods(replicas: Sequence[Replica], templates: Sequence[Pod]) -> list[Pod]:
    """Build the pods of replicas, given the `first` pod of each, or its admitted form.

    Each part is built for all pods in turn, so that it is contiguous in memory. Loops over all pods of a
    large cluster otherwise spend most of their time on cache misses.
    """
    metadata = [
        copy_with(r.metadata, name=r.name, uid=r.uid, creation_timestamp=r.creation_timestamp, key=r.key)
        for r in replicas
    ]
    statuses = [copy_with(r.status, start_time=r.start_time) if r.start_time else r.status for r in replicas]
    specs = list(map(_spec_of, replicas, templates))
    return [
        copy_with(template, metadata=meta, spec=spec, status=status)
        for template, meta, spec, status in zip(templates, metadata, specs, statuses, strict=True)
    ]


def _spec_of(replica: Replica, template: Pod) -> PodSpec:
    spec = template.spec
    if replica.claims:
        spec = copy_with(spec, resource_claims=replica.claims)
    if replica.volumes and replica.volumes != spec.volumes:
        return copy_with(spec, node_name=replica.node_name or spec.node_name, volumes=replica.volumes)
    return copy_with(spec, node_name=replica.node_name) if replica.node_name else spec


class ReplicaReader(TemplateReader):
    """Reads the pods whose spec resembles that of an earlier pod, and reports their timestamps."""

    def __init__(self, parse_cache: ParseCache, timestamps: NewestTimestamp) -> None:
        super().__init__(parse_cache, timestamps)
        self._claims = Templates(PodResourceClaim, "resourceClaims", {"resourceClaimName": _object_name})
        claims = {"resourceClaims": partial(self._parts, self._claims)}
        self._statuses = Templates(PodStatus, "status", {"startTime": self._time})
        self._volumes = Templates(Volume, "volumes", {"name": ascii_text})
        self._new_specs = Templates(PodSpec, "spec", {"nodeName": _object_name, **claims})
        self._stored_specs = Templates(
            PodSpec,
            "spec",
            {"nodeName": intern, "hostname": ascii_text, "volumes": self._read_volumes, **claims},
        )
        self._first_pods: dict[Hashable, Pod] = {}
        self._missing: Hashable = None

    def accept(self, pod: Pod) -> None:
        """Record the pod that `read` last declined, once it has its defaults and has passed all checks."""
        if self._missing is not None:
            compact(pod.spec)
            self._first_pods[self._missing] = compact(pod)

    def read(self, raw: dict[str, Any], *, stored: bool) -> Replica | None:
        """Return a pod whose spec is known and whose other fields are known and valid; otherwise None."""
        self._missing = None
        try:
            return self._read(raw, stored) if _RAW_FIELDS.issuperset(raw) else None
        except ValueError, TypeError:  # which include the errors of pydantic and orjson
            return None

    def _read(self, raw: dict[str, Any], stored: bool) -> Replica | None:
        own: dict[str, Any] = {}
        metadata = self._template(self._metadata, raw.get("metadata"), own)
        has_status = raw.get("status") is not None
        status = self._template(self._statuses, raw["status"], own) if has_status else _NO_STATUS
        specs = self._stored_specs if stored else self._new_specs
        spec_key = specs.key_of(_without_mounts(raw.get("spec")), own, metadata.labels)
        if claims := own.get("resourceClaims"):  # only the names of the ResourceClaims may differ
            spec_key = spec_key, *map(_claim_key, claims)
        # A UID or a phase shows that the API server has already merged the label keys into the selectors.
        # `default_pod` looks at the UID, and the checks for new pods look at both.
        key = spec_key, stored, "uid" in own, status.phase is None, has_status, raw["apiVersion"]
        first = self._first_pods.get(key)
        if first is None:
            self._missing = key
            return None
        name = own.get("name")
        if not name or not (stored or self._is_valid_as_new(metadata, name)):
            return None
        return Replica(
            f"{metadata.namespace}/{name}",
            first,
            metadata,
            status,
            name,
            own.get("uid", ""),
            own.get("creationTimestamp"),
            own.get("startTime"),
            own.get("nodeName"),
            own.get("volumes"),
            claims if claims and any(claim.resource_claim_name for claim in claims) else None,
        )

    def _read_volumes(self, raw: Any) -> tuple[Volume, ...]:
        volumes = []
        for item in raw:
            own: dict[str, Any] = {}
            template = self._template(self._volumes, item, own)
            volumes.append(template if template.name == own.get("name") else copy_with(template, **own))
        if any(volume_errors(volumes, "")):
            raise ValueError
        return tuple(volumes)


def _claim_key(claim: PodResourceClaim) -> Hashable:
    source = claim.resource_claim_name
    return claim.name, claim.resource_claim_template_name, source is None, source == ""


def _object_name(value: Any) -> str:
    if object_name_error(ascii_text(value)):
        raise ValueError
    return intern(value)


def _without_mounts(spec: Any) -> Any:
    """Drop the mounts that nothing reads from a raw spec: each pod's token has a name of its own."""
    if "volumes" not in spec:
        return spec
    spec = dict.copy(spec)
    for field in spec.keys() & ("containers", "initContainers"):
        if type(spec[field]) is list:
            spec[field] = [
                {**item, "volumeMounts": mounts_with_options(item["volumeMounts"])}
                if "volumeMounts" in item
                else item
                for item in spec[field]
            ]
    return spec
