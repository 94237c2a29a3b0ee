"""Translate operators' workloads, such as JobSets: create their missing pods, and group them as gangs.

A *unit* is one copy of a workload's pods. It becomes a gang if its kind needs all pods to start together.

A `kind_spec` is an entry in the table of known workload kinds, which says where their pods are described.
"""

from collections import Counter
from collections.abc import Container, Iterator
from dataclasses import replace
from itertools import chain
from typing import Final

from ...models.kubernetes import jobset, kai_keys, kueue, kueue_keys, lws, volcano_keys
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.workload_kinds import KindTable
from ...models.kubernetes.workload_units import workload_units
from ...models.lifecycle.owners import owner_key
from ..size_limits import MAX_PODS
from .gang import Gang
from .kueue_workloads import is_active
from .operator_pods import detailed_demands, shared_claims
from .translation import PodDemand, Translation, annotation_or_label, group_pods_by

# The labels that pods take over from their workload.
_INHERITED: Final = (
    kueue_keys.QUEUE,
    kueue_keys.PRIORITY_CLASS,
    kai_keys.QUEUE,
    kai_keys.PRIORITY_CLASS,
    volcano_keys.QUEUE,
)
_NESTED_LEVELS: Final = (lws.EXCLUSIVE, lws.SUBGROUP_EXCLUSIVE)


def create_pods(translation: Translation) -> None:
    """Create the pods of workloads that are not submitted yet, or wait in a Kueue queue."""
    snapshot = translation.snapshot
    workloads = [item for item in snapshot.custom_resources if isinstance(item, CustomWorkload)]
    if not workloads:
        return
    table = KindTable(snapshot.custom_resources)
    # A workload has started if it has pods, or owns a Job, a StatefulSet or a custom resource.
    with_pods = {
        (unit.kind_spec.kind, unit.key) for unit in workload_units(snapshot.pods, snapshot.custom_resources)
    }
    owners = set(map(owner_key, chain(snapshot.custom_resources, snapshot.jobs, snapshot.stateful_sets)))
    # The templates in a JobSet's Kueue Workload lack what the controller adds, so its own are used.
    queued = {
        owner_key(item)
        for item in translation.objects(kueue.KueueWorkload).values()
        if is_active(item) and not item.status.admission
    }
    owners -= {(kind, key) for kind, key in queued if kind == "JobSet"}
    started = with_pods | owners
    waiting = [
        item
        for item in workloads
        if (
            item.spec.starting or item.spec.first_new_unit is not None or (item.kind, item.key) not in started
        )
        and _is_waiting(item)
        and not table.row_of(item).manages  # as for a Deployment, those pods need --expand
    ]
    claims = dict(snapshot.volume_claims_by_key)
    for item in waiting:
        for pod_set in item.spec.reduced_pod_sets:
            for claim in shared_claims(item, pod_set).values():
                claims.setdefault(claim.key, claim)
    translation.snapshot = replace(snapshot, persistent_volume_claims=tuple(claims.values()))
    key_counts = Counter(item.key for item in chain(workloads, snapshot.jobs))
    translation.create(
        demand
        for item in waiting
        for demand in _demands(translation, item, table, claims, shares_name=key_counts[item.key] > 1)
    )


def translate(translation: Translation) -> None:
    """Add a gang for each unit that starts together, has pending pods and is in no other gang."""
    _report_pods_from_kueue_templates(translation)
    for unit in workload_units(translation.pods, translation.snapshot.custom_resources):
        pods = list(map(translation.current, unit.pods))
        ungrouped = not any(map(translation.is_grouped, pods))
        waiting = [pod for pod in pods if not pod.spec.node_name]
        if unit.workload:
            _report_startup_order(translation, unit.workload, waiting)
        # The first pod of a subgroup matches no other in all its affinity terms, so it could leave its group.
        if not ungrouped and any(
            all(annotation_or_label(pod, key) for key in _NESTED_LEVELS) for pod in waiting
        ):
            translation.caveat(f"not modelled: {lws.EXCLUSIVE} with subgroups in another gang", waiting)
        if unit.kind_spec.starts_together and ungrouped and waiting and len(pods) > 1:
            # "Job" stands for any workload that is a gang without a gang scheduler. Being an operator's pod
            # says nothing about whether the pod's scheduler is modelled.
            translation.add("Job", _gang(unit.name, pods), record_scheduler=False)
            translation.note(
                f"the pods of a {unit.kind_spec.kind} are placed together or not at all", waiting
            )


def _gang(name: str, pods: list[Pod]) -> Gang:
    """Return the gang of a unit, in which each exclusive group is a child that shares one domain."""

    def exclusive_group(pod: Pod) -> tuple[str, str]:
        level = annotation_or_label(pod, jobset.EXCLUSIVE, lws.EXCLUSIVE)
        group = annotation_or_label(pod, jobset.JOB_KEY, lws.GROUP_KEY)
        applies = level and group and jobset.NODE_SELECTOR not in pod.metadata.annotations
        return (level, group) if applies else ("", "")

    children = [
        Gang(str(k), len(members), members, required=(level,) if level else ())
        for k, ((level, _), members) in enumerate(group_pods_by(pods, exclusive_group).items())
    ]
    return Gang(name, len(children), children=children)


def _report_pods_from_kueue_templates(translation: Translation) -> None:
    """Add a caveat to pods that were created from a Workload whose owner's controller would add rules."""
    with_rules = {
        (item.kind, item.key)
        for item in translation.snapshot.custom_resources
        if isinstance(item, CustomWorkload)
        for each in item.spec.reduced_pod_sets
        if each.pod_annotations or each.waits_for or each.shared_claims or each.volume_claim_templates
    }
    workloads = {
        (item.kind, item.key)
        for item in translation.objects(kueue.KueueWorkload).values()
        for owner in item.metadata.owner_references
        if (owner.kind, f"{item.namespace}/{owner.name}") in with_rules
    }
    if workloads:
        text = "not modelled: the exclusive topology, claims and startup order of a Kueue Workload's owner"
        translation.caveat(text, (pod for pod in translation.pods if owner_key(pod) in workloads))


def _report_startup_order(translation: Translation, item: CustomWorkload, pending: list[Pod]) -> None:
    """Say how the Jobs that wait for others were treated, if the workload's pods were created here."""
    if item.kind == "RayJob" and _is_waiting(item) and annotation_or_label(item, kueue_keys.QUEUE):
        translation.caveat("not modelled: Kueue's quota for a RayJob's submitter pod", pending, "placed")
    awaited = {pod_set.waits_for for pod_set in item.spec.reduced_pod_sets if pod_set.waits_for}
    if not awaited or not _is_waiting(item):
        return
    if annotation_or_label(item, kueue_keys.QUEUE):
        text = "approximated: Kueue admits all Jobs of a JobSet, so dependsOn and startupPolicy are ignored"
        translation.caveat(text, pending, "any" if "Complete" in awaited else "pending")
    else:
        translation.note(
            "a JobSet's Jobs have no pods while they wait by dependsOn or startupPolicy", pending
        )


def _is_waiting(item: CustomWorkload) -> bool:
    """Whether a workload is suspended in a Kueue queue, is scaled up, or was never submitted."""
    if item.spec.dormant:  # it has finished, or runs in another cluster
        return False
    if item.metadata.deletion_timestamp or item.metadata.controller:
        return False
    if item.spec.suspend:
        return bool(annotation_or_label(item, kueue_keys.QUEUE))
    # The API server assigns the uid on submission.
    return item.spec.first_new_unit is not None or not item.metadata.uid


def _demands(
    translation: Translation,
    item: CustomWorkload,
    table: KindTable,
    claim_keys: Container[str],
    *,
    shares_name: bool,
) -> Iterator[PodDemand]:
    """Yield the pods to create for a workload; `shares_name` says that one of another kind has its name."""
    kind_spec = table.row(item.kind, item.api_version)
    # `reduced_pod_sets` are the pod sets of one unit, in the form that is common to all kinds.
    pod_sets = [pod_set for pod_set in item.spec.reduced_pod_sets if pod_set.count]
    if item.spec.starting:
        pod_sets = [pod_set for pod_set in pod_sets if pod_set.name in item.spec.starting]
    elif not annotation_or_label(item, kueue_keys.QUEUE):
        pod_sets = [pod_set for pod_set in pod_sets if not pod_set.waits_for]
    if kind_spec is None or not pod_sets:
        return
    total = item.spec.units * sum(pod_set.count for pod_set in pod_sets)
    if total > MAX_PODS:
        raise translation.error(item, "spec", f"has {total} pods; the limit is {MAX_PODS}")
    inherited = {key: value for key in _INHERITED if (value := annotation_or_label(item, key))}
    kind_has_several_units = bool(kind_spec.units)  # the path of the field with their number
    for number in range(item.spec.first_new_unit or 0, item.spec.units):
        unit = f"{item.name}-{number}" if kind_has_several_units else item.name
        for pod_set in pod_sets:
            labels = inherited | {kind_spec.name_label: item.name, kind_spec.unit_label: str(number)}
            labels.pop("", None)  # the key is empty if the kind has no such label
            annotations = dict(pod_set.pod_annotations)
            if gates := annotation_or_label(item, kueue_keys.GATED_BY):
                annotations[kueue_keys.GATED_BY] = gates
            if kueue_keys.QUEUE in inherited:
                group = f"{item.kind.lower()}-{unit}" if shares_name else unit
                labels |= {kueue_keys.GROUP_NAME: group, kueue_keys.POD_SET: pod_set.name}
                if annotation_or_label(pod_set.template, kueue_keys.SLICE_LEVEL):
                    size = annotation_or_label(pod_set.template, kueue_keys.SLICE_SIZE) or str(
                        pod_set.slice_size
                    )
                    annotations[kueue_keys.SLICE_SIZE] = size
            demand = PodDemand(
                item, f"{unit}-{pod_set.name}", pod_set.template, pod_set.count, labels, annotations
            )
            yield from detailed_demands(item, unit, pod_set, demand, claim_keys)
