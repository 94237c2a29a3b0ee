"""Convert operators' workloads, such as JobSets and RayClusters, to one common form: `CustomWorkload`.

A kind's *row* in the table of `workload_kinds` says where it keeps its pod templates and replica counts. A
*pod set* is a number of identical pods, and a *unit* is one copy of all of a workload's pod sets. An object
that has been converted is called *reduced*. In a field path, `|` separates alternatives (`field_paths`).
"""

import re
from collections.abc import Iterator, Mapping
from itertools import repeat
from math import prod
from typing import Any, Final, Literal

from pydantic import Field

from . import jobset, lws, ray
from .base import Bool, StringMap, Texts, shared
from .controllers import RollingUpdate
from .custom import Count, CustomPart, CustomResource, Size
from .field_paths import PathError, entries_at, value_at
from .kueue_keys import MULTI_KUEUE
from .pod import PodTemplateSpec
from .spark import with_pod_templates
from .storage import PersistentVolumeClaim
from .workload_kinds import SPARK, KindTable, PodSetPaths, WorkloadKindSpec

_REDUCED_FIELD: Final = "reducedPodSets"
_SETTINGS: Final = {
    jobset.KIND: jobset.pod_set_settings,
    lws.KIND: lws.pod_set_settings,
    **{("ray.io", kind): ray.pod_set_settings for kind in ray.CLUSTER_PATHS},
}
# The upstream fields from which those functions fill a pod set.
_SETTING_PATHS: Final = {
    "podAnnotations": "metadata.annotations",
    "sharedClaims": "spec.volumeClaimPolicies.templates",
    "dependsOn": "spec.replicatedJobs.dependsOn",
    "groupName": "spec.replicatedJobs.groupName",
    "volumeClaimTemplates": "spec.leaderWorkerTemplate.volumeClaimTemplates",
    "subGroupSize": "spec.leaderWorkerTemplate.subGroupPolicy.subGroupSize",
}
_FINISHED_STATES: Final = ("Complete", "Completed", "Succeeded", "Failed")


class CustomPodSet(CustomPart):
    """Identical pods of one unit; `slice_size` of them belong to one child, such as a JobSet's Job.

    Attributes
    ----------
    template_path : str
        Where the original object has the template, for messages.
    waits_for : str or None
        The state that other pod sets must reach before the controller creates these pods.
    depends_on : dict
        That state for each pod set that it directly waits for; empty if their pods do not show the state.
    pod_annotations : dict
        The annotations that the controller adds.
    shared_claims, volume_claim_templates : tuple
        Templates of the claims that all pods of the workload share, and of those that each pod gets.
    group_name, sub_group_size, excludes_leader
        A replicated Job's `groupName`, and a LeaderWorkerSet's `subGroupPolicy`.
    """

    name: str
    count: Count
    slice_size: Count = 1
    template: PodTemplateSpec
    template_path: str = ""
    waits_for: Literal["Ready", "Complete"] | None = None
    depends_on: dict[str, Literal["Ready", "Complete"]] = Field(default_factory=dict)
    pod_annotations: StringMap = Field(default_factory=dict)
    shared_claims: tuple[PersistentVolumeClaim, ...] = ()
    volume_claim_templates: tuple[PersistentVolumeClaim, ...] = ()
    group_name: str = "default"
    sub_group_size: Size | None = None
    excludes_leader: Bool = False


class RolloutLimits(RollingUpdate):
    """The values at a row's `rollout_paths`."""

    partition: Count = 0


class CustomWorkloadSpec(CustomPart):
    """`units` copies of some pod sets.

    A `dormant` workload has finished, or runs in another cluster. With `restarts_together`, losing one pod
    makes the operator recreate all pods of that unit. In a simulation, `starting` names the pod sets whose
    wait has just ended. While it is being scaled up, `first_new_unit` is its earlier number of units.
    With `never_retries`, the job is not started again after the loss of a pod that is not replaced.
    `restarts_left` limits the restarts of its unit; None is no limit.
    """

    reduced_pod_sets: tuple[CustomPodSet, ...] = ()
    units: Count = 1
    suspend: Bool = False
    dormant: Bool = False
    restarts_together: Bool = False
    restarts_left: Count | None = None
    never_retries: Bool = False
    starting: Texts = ()
    first_new_unit: Count | None = Field(default=None, exclude=True)
    rollout_limits: RolloutLimits = shared(RolloutLimits)


class CustomWorkload(CustomResource):
    """An operator's workload; it keeps its own `kind` and `apiVersion`."""

    spec: CustomWorkloadSpec = shared(CustomWorkloadSpec)


def is_reduced(raw: Mapping[str, Any]) -> bool:
    """Whether a raw object has the form of `CustomWorkload`."""
    return value_at(raw, f"spec.{_REDUCED_FIELD}") is not None


def to_custom_workload(raw: Mapping[str, Any], table: KindTable) -> dict[str, Any]:
    """Convert a raw object of a kind in the table to the form of `CustomWorkload`; may raise PathError."""
    row = table.row(str(raw.get("kind")), str(raw.get("apiVersion")))
    if row is None or is_reduced(raw):
        return dict(raw)
    policy = value_at(raw, row.restart_policy) if row.restart_policy else None
    policy_name = "" if policy is None else str(policy)
    managed_by = value_at(raw, "spec.managedBy|spec.runPolicy.managedBy")
    spec = {
        _REDUCED_FIELD: list(_pod_sets(raw, row, table)),
        "units": _count(raw, row.units),
        "suspend": value_at(raw, "spec.suspend|spec.runPolicy.suspend") is True
        or value_at(raw, "spec.operatingMode") == "Suspended",
        "dormant": managed_by == MULTI_KUEUE or has_finished(raw),
        "restartsTogether": row.restarts_together_under(policy_name),
    }
    if (row.group, row.kind) == jobset.KIND:
        restarts_left = jobset.restarts_left(raw)
        spec["restartsTogether"] = restarts_left != 0
        if restarts_left:
            spec["restartsLeft"] = restarts_left
    if row.replaces == "never" and policy_name in row.restarts_alone:
        spec["neverRetries"] = True
    if row.rollout_paths:
        spec["rolloutLimits"] = dict(_rollout_limits(raw, row))
    return {key: raw[key] for key in ("apiVersion", "kind", "metadata") if key in raw} | {"spec": spec}


def _rollout_limits(raw: Mapping[str, Any], row: WorkloadKindSpec) -> Iterator[tuple[str, int | str]]:
    for name, path in row.rollout_paths.items():
        if (value := value_at(raw, path)) is not None:
            is_percentage = name != "partition" and re.fullmatch(r"[0-9]{1,9}%", str(value))
            yield name, value if is_percentage else _count(raw, path)


def upstream_path(raw: Mapping[str, Any], path: str) -> str:
    """Translate the path of a field in a reduced object into the path that the original object has."""
    match = re.match(rf"spec\.{_REDUCED_FIELD}\[(\d+)\]\.(\w+)", path)
    if match is None:
        return path
    template = value_at(raw["spec"][_REDUCED_FIELD][int(match[1])], "templatePath")
    start = template if match[2] == "template" else _SETTING_PATHS.get(match[2])
    return f"{start}{path[match.end() :]}" if start else "spec"


def has_finished(raw: Mapping[str, Any]) -> bool:
    """Whether a raw custom resource reports that it has succeeded or failed."""
    if value_at(raw, "status.jobDeploymentStatus|status.phase") in _FINISHED_STATES:
        return True
    return any(
        value_at(condition, "type") in _FINISHED_STATES and value_at(condition, "status") == "True"
        for _, _, condition in entries_at(raw, "status.conditions")
    )


def _pod_sets(raw: Mapping[str, Any], row: WorkloadKindSpec, table: KindTable) -> Iterator[dict[str, Any]]:
    """Yield the pod sets of a raw object, including those of the workloads that it wraps."""
    if (row.group, row.kind) == SPARK:
        raw = with_pod_templates(raw)
    read_settings = _SETTINGS.get((row.group, row.kind))
    settings: Iterator[dict[str, Any]] = read_settings(raw) if read_settings else repeat({})
    for paths in row.pod_sets:
        yield from (item | next(settings, {}) for item in _pod_sets_at(raw, paths))
    if row.wraps:
        for where, key, entry in entries_at(raw, row.wraps):
            inner = value_at(entry, "template")
            kind = str(value_at(inner, "kind"))
            if inner_row := table.row(kind, str(value_at(inner, "apiVersion"))):
                copies = _count(inner, inner_row.units)
                sets = _pod_sets(inner, inner_row, table)
            elif kind == "Pod":
                copies = 1
                sets = _pod_sets_at(inner, PodSetPaths(template=""))
            else:
                continue
            for item in sets:
                item["templatePath"] = f"{where}template.{item['templatePath']}".rstrip(".")
                yield item | {"name": f"{key}-{item['name']}", "count": copies * item["count"]}


def _pod_sets_at(raw: Mapping[str, Any], paths: PodSetPaths) -> Iterator[dict[str, Any]]:
    """Yield the pod sets that `paths` describes in a raw object."""
    list_path = paths.each  # of a list or map with one pod set per entry
    entries = entries_at(raw, list_path) if list_path else [("", "main", raw)]
    for where, key, entry in entries:
        template = value_at(entry, paths.template)
        if template is None:
            continue
        if not isinstance(template, dict):
            raise PathError(where + paths.template, "must be a pod template")
        factors = _count_factors(entry, paths, where)
        # `paths.less` of these pods belong to another pod set, such as the leader of a LeaderWorkerSet.
        count = max(prod(factors) - paths.less, 0)
        suspended = paths.suspend and value_at(entry, paths.suspend) is True
        name = paths.name or (paths.name_path and value_at(entry, paths.name_path)) or key
        yield {
            "name": str(name).lower(),
            "count": 0 if suspended else count,
            "templatePath": where
            + next(p for p in paths.template.split("|") if value_at(entry, p) is template),
            "sliceSize": factors[-1],
            "template": {part: template[part] for part in ("metadata", "spec") if part in template},
        }


def _count_factors(entry: Any, paths: PodSetPaths, where: str) -> list[int]:
    """Return the numbers whose product is a pod set's size, such as replicas and parallelism.

    `min_replicas` and `max_replicas` bound the first number, and `at_most` caps the last.
    """
    factors = [_count(entry, path, where) for path in paths.count] or [1]
    if paths.min_replicas:  # an autoscaled pod set, which starts at its minimum if it states no replicas
        replicas = _count(entry, paths.count[0], where, default=0) if paths.count else 0
        factors[0] = max(replicas, _count(entry, paths.min_replicas, where, default=0))
    factors[0] = min(factors[0], _count(entry, paths.max_replicas, where, default=factors[0]))
    factors[-1] = min(factors[-1], _count(entry, paths.at_most, where, default=factors[-1]))
    return factors


def _count(raw: Any, path: str, where: str = "", default: int = 1) -> int:
    """Return the count at a path, or else `default`. `where` is the path to `raw`, for error messages."""
    value = value_at(raw, path) if path else None
    if value is None:
        return default
    if type(value) is not int or value < 0:
        raise PathError(where + path.partition("|")[0], f"must be an integer of at least 0, not {value!r}")
    return value
