"""Build the template that `fit` copies from a gang of another system, such as a Kueue or Volcano job.

`fit` counts how many copies of a `Template` fit. `template_of_new_gang` builds one from a job's manifests,
and `template_of_existing_gang` from a gang in the cluster. To *translate* is to turn such jobs into native
PodGroups (`translate`).
"""

from collections.abc import Sequence
from dataclasses import replace

from ...models.errors import InputError
from ...models.inputs.template import Template
from ...models.kubernetes.controllers import Job
from ...models.kubernetes.custom import CustomResource
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.kueue import KueueWorkload
from ...models.kubernetes.kueue_keys import GROUP_TOTAL, QUEUE
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod, PodStatus
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ...models.kubernetes.volcano import VolcanoJob
from ...models.lifecycle.owners import renamed_pod, with_spec
from ...models.lifecycle.pod_factory import PodFactory
from ...models.snapshot import Snapshot
from ...models.validation import title
from ..size_limits import MAX_PODS
from .gang import Gang
from .kueue_defaults import DefaultQueues
from .translate import translated, without_translation
from .translation import Translation, annotation_or_label, group_pods_by, read_count


def template_of_new_gang(
    snapshot: Snapshot, sources: Sequence[KubeObject], pods: Sequence[Pod], custom: Sequence[CustomResource]
) -> Template | None:
    """Return the template of a job that is not in the cluster yet; None if no gang system affects it.

    Parameters
    ----------
    sources : sequence of KubeObject
        The job's Pods or native workloads.
    pods : sequence of Pod
        One new pod for each source. Both are empty if the job consists of custom resources alone.
    custom : sequence of CustomResource
        The job's custom resources, such as a Volcano Job.
    """
    job_snapshot = _translated_alone(snapshot, sources, pods, custom)
    if not job_snapshot.pods:
        return None
    only_custom_resources = not pods
    if not only_custom_resources and not _is_affected_by_translation(job_snapshot):
        return None
    if only_custom_resources and len(job_snapshot.pods) > 1 and not job_snapshot.pod_groups:
        job_snapshot = _as_one_gang(job_snapshot)  # a copy of the job counts only with all its pods
    # Translation adds a DeviceClass only when it meets the first request for a fraction of a GPU.
    existing_classes = {item.name for item in snapshot.device_classes}
    if any(item.name not in existing_classes for item in job_snapshot.device_classes):
        message = "asks for a GPU fraction, but no pod of the cluster does; add one such pod to the input"
        raise InputError(snapshot.name, title(job_snapshot.pods[0]), "metadata.annotations", message)
    job_snapshot = replace(
        job_snapshot,
        pods=tuple(
            pod.model_copy(update={"status": PodStatus(phase="Pending")}) for pod in job_snapshot.pods
        ),
    )
    groups: list[PodGroup | CompositePodGroup] = [
        *job_snapshot.pod_groups,
        *job_snapshot.composite_pod_groups,
    ]
    roots = sum(not item.spec.parent_composite_pod_group_name for item in groups)
    if roots > 1:
        raise InputError(snapshot.name, "", "", f"has {roots} gangs; exactly one is needed as the template")
    member = next(filter(_group_name, job_snapshot.pods), job_snapshot.pods[0])
    template = template_of_existing_gang(job_snapshot, member) or Template(member)
    new_claims = job_snapshot.persistent_volume_claims[len(snapshot.persistent_volume_claims) :]
    owner = sources[0] if len(sources) == 1 else None
    return replace(
        template,
        owner=owner,
        configuration=job_snapshot.configuration,
        notes=job_snapshot.notes,
        claims=tuple(claim for claim in new_claims if not claim.metadata.controller),
        claim_templates=job_snapshot.resource_claim_templates,
    )


def _is_affected_by_translation(job_snapshot: Snapshot) -> bool:
    """Whether translating a job gave it anything that a plain pod template would lack."""
    return bool(
        job_snapshot.pod_groups  # a gang
        or job_snapshot.pods[0].spec.queueing  # a queue's quota or preemption rules
        or job_snapshot.resource_claim_templates  # a share of a GPU, for which translation adds one
        or job_snapshot.notes  # a warning that the user must see
    )


def _as_one_gang(job_snapshot: Snapshot) -> Snapshot:
    """Put all pods of a snapshot in one gang that requires each of them."""
    pods = list(job_snapshot.pods)
    translation = Translation(job_snapshot)
    translation.add("Job", Gang(pods[0].name, minimum=len(pods), pods=pods))
    return translation.result()


def _translated_alone(
    snapshot: Snapshot, sources: Sequence[KubeObject], pods: Sequence[Pod], custom: Sequence[CustomResource]
) -> Snapshot:
    """Translate a new job in a cluster that has the snapshot's nodes and queues, but no other jobs."""
    # A pod that states the size of its Kueue group stands for all the members.
    if len(pods) == 1 and (total := read_count(snapshot, pods[0], GROUP_TOTAL)):
        pods = [renamed_pod(pods[0], f"{pods[0].name}-{k}") for k in range(total)]
    defaults = DefaultQueues(snapshot)
    if not any(annotation_or_label(item, QUEUE) for item in sources):
        sources, pods = list(map(defaults.labelled, sources)), list(map(defaults.labelled, pods))
    queues_and_settings = (
        item
        for item in snapshot.custom_resources
        if not isinstance(item, KueueWorkload | VolcanoJob | CustomWorkload)
    )
    custom = [_one_new_unit(item) if isinstance(item, CustomWorkload) else item for item in custom]
    # A suspended Job is one that waits for admission, which is how the translation must see the new job.
    suspended_jobs = (with_spec(job, suspend=True) for job in sources if isinstance(job, Job))
    return translated(
        replace(
            snapshot,
            pods=tuple(map(without_translation, pods)),
            jobs=tuple(suspended_jobs),
            custom_resources=(*queues_and_settings, *custom),
            pod_groups=(),
            composite_pod_groups=(),
            resource_quotas=(),
            resource_claim_templates=(),  # so that the result has only those of the job's GPU shares
            notes=(),
        )
    )


def _one_new_unit(item: CustomWorkload) -> CustomWorkload:
    """Return an operator's workload as a manifest that is about to be submitted, with one unit.

    A *unit* is one independent copy of its pods, such as one replica of a LeaderWorkerSet. Without a UID the
    workload counts as never submitted. It must not be suspended, nor `dormant` (finished, or running in
    another cluster), because it would then have no pods.
    """
    metadata = item.metadata.model_copy(update={"uid": "", "owner_references": ()})
    # Pods that only wait for others to be ready run beside them, so each copy needs capacity for them.
    pod_sets = tuple(
        each.model_copy(update={"waits_for": None}) if each.waits_for == "Ready" else each
        for each in item.spec.reduced_pod_sets
    )
    spec = item.spec.model_copy(
        update={"units": 1, "suspend": False, "dormant": False, "reduced_pod_sets": pod_sets}
    )
    return item.model_copy(update={"metadata": metadata, "spec": spec})


def template_of_existing_gang(snapshot: Snapshot, member: Pod) -> Template | None:
    """Return a template with the minimum members of a pod's translated gang; None if it has no gang."""
    all_groups: list[PodGroup | CompositePodGroup] = [*snapshot.pod_groups, *snapshot.composite_pod_groups]
    groups = {
        item.name: item
        for item in all_groups
        if item.spec.translated_from and item.namespace == member.namespace
    }
    if (root := groups.get(_group_name(member))) is None:
        return None
    while parent := root.spec.parent_composite_pod_group_name:
        root = groups[parent]
    members = group_pods_by((pod for pod in snapshot.pods if pod.namespace == member.namespace), _group_name)
    factory = PodFactory(snapshot)
    tree = [root]
    pods = []
    for group in tree:  # breadth first: the list grows by the children that each group needs
        gang = group.spec.scheduling_policy.gang
        needed = (gang.min_count or gang.min_group_count or 1) if gang else 1
        if isinstance(group, CompositePodGroup):
            children = [g for g in groups.values() if g.spec.parent_composite_pod_group_name == group.name]
            tree += children[:needed]
        elif group_pods := members[group.name]:
            # Its pods are repeated if it has too few. `MAX_PODS` keeps a huge minimum from exhausting memory;
            # the group still requires that minimum.
            pods += [group_pods[k % len(group_pods)] for k in range(min(needed, MAX_PODS))]
        else:
            raise InputError(snapshot.name, title(group), "", "has no pod to copy; add one for each subgroup")
    pods = [as_new_job(factory.replacement(pod) if pod.spec.node_name else pod) for pod in pods]
    template = Template(pods[0], owner=factory.owners.of(pods[0]))
    if isinstance(root, PodGroup) and all(_are_equivalent(pod, pods[0]) for pod in pods):
        return replace(template, group=root)
    return replace(template, tree=tuple(tree), members=tuple(pods))


def _are_equivalent(pod: Pod, other: Pod) -> bool:
    """Whether two members have equal specs, and equal labels if their own rules may select by those."""
    selects_pods = pod.spec.topology_spread_constraints or (
        (affinity := pod.spec.affinity) and (affinity.pod_affinity or affinity.pod_anti_affinity)
    )
    return pod.spec == other.spec and (not selects_pods or pod.metadata.labels == other.metadata.labels)


def as_new_job(pod: Pod) -> Pod:
    """Return a pod as if its job were new: without a quota reservation, so that each copy uses quota."""
    if (queueing := pod.spec.queueing) is None:
        return pod
    unadmitted = {"reserved": False, "victim_class": "", "contested": ()}
    return with_spec(pod, queueing=queueing.model_copy(update=unadmitted))


def _group_name(pod: Pod) -> str:
    return (pod.spec.scheduling_group.pod_group_name if pod.spec.scheduling_group else None) or ""
