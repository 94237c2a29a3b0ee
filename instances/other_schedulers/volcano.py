"""Translate Volcano's PodGroups and Jobs into gangs.

A Job has *tasks*, which are sets of equal pods, and a task may be divided into *partitions* of a fixed size.
A PodGroup expresses these as minimums per task and as *subgroup policies*; both become child gangs. Here a
*tier* is a level of Volcano's network hierarchy (`hypernodes`).

This is one of the adapters that `translate` runs; `Translation` explains its methods. Quotas are left to
`volcano_queues`.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from ...models.kubernetes import volcano, volcano_keys
from ...models.kubernetes.label_selectors import LabelSelector
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import in_units, pod_requests
from ...models.lifecycle.new_claims import claim_volume
from ...models.lifecycle.owners import Owners, owner_key, with_spec
from ...models.managed_jobs import ManagedJob
from ...models.snapshot import Snapshot
from .gang import Gang
from .hypernodes import tier_label, with_tier_labels
from .queued_jobs import QueuedJob
from .translation import PodDemand, Translation, annotation_or_label, group_pods_by
from .volcano_enqueue import warn_of_reservations
from .volcano_queues import translate_queues


def translate(translation: Translation) -> None:
    """Add a gang for each PodGroup that has pods, and for each pending Job."""
    translation.snapshot = with_tier_labels(translation.snapshot)
    specs = {key: group.spec for key, group in translation.objects(volcano.VolcanoPodGroup).items()}
    if translation.objects(volcano.VolcanoJob):
        _add_groups_and_pods_of_jobs(translation, specs)
        _warn_of_generated_claims(translation)
    members = translation.pods_by_reference(*volcano_keys.GROUP_NAMES)
    _add_annotated_groups(translation, specs, members)
    succeeded = Counter(
        f"{pod.namespace}/{annotation_or_label(pod, *volcano_keys.GROUP_NAMES)}"
        for pod in translation.snapshot.pods
        if pod.status.phase == "Succeeded"
    )
    tiers = [item.spec for item in translation.objects(volcano.HyperNode).values()]
    groups = translation.objects(volcano.VolcanoPodGroup)
    jobs = []
    for key, pods in members.items():
        if (spec := specs.get(key)) is None:
            translation.keep_pending(
                "the input lacks the gang's PodGroup; add podgroups.scheduling.volcano.sh",
                pods,
                certain=False,  # the PodGroup may exist in the cluster
            )
            continue
        translation.inherit_priority(pods, spec.priority_class_name)
        translation.protect_from_eviction(
            pod
            for pod in pods
            if annotation_or_label(pod, volcano_keys.PREEMPTABLE) not in volcano_keys.PREEMPTABLE_VALUES
        )
        _, _, group_name = key.partition("/")
        gang = Gang(group_name, max(spec.min_member - succeeded[key], 0), pods)
        if len(pods) >= gang.minimum and (spec.sub_group_policy or spec.min_task_member):
            gang = _split_gang(translation, gang, spec, tiers)
        translation.add("Volcano", _with_topology(translation, gang, spec.network_topology, tiers))
        translation.manage(ManagedJob("Volcano", key), pods)
        jobs.append(_queued_job(translation, spec.queue, pods))
        if group := groups.get(key):
            translation.record_waiting_reason(group, group.status.conditions, pods)
        if any(
            amount > sum(pod_requests(pod).get(name, 0) for pod in pods)
            for name, amount in in_units(spec.min_resources).items()
            if name in pod_requests(pods[0])
        ):
            translation.caveat("not modelled: minResources above the pods' requests", pods, verdict="placed")
    warn_of_reservations(translation, members)
    jobs += _jobs_of_ungrouped_pods(translation, members)
    translate_queues(translation, jobs)


def with_synced_groups(before: Snapshot, after: Snapshot) -> Snapshot:
    """Copy the minimums and partitions of edited Jobs to their PodGroups, as Volcano's controller does."""
    old, new = (
        {("Job", job.key): job.spec for job in each.custom_resources if isinstance(job, volcano.VolcanoJob)}
        for each in (before, after)
    )
    specs = {key: _group_of(spec) for key, spec in new.items() if old.get(key, spec) != spec}
    items = (
        with_spec(
            item,
            min_member=spec.min_member,
            min_task_member=spec.min_task_member,
            sub_group_policy=spec.sub_group_policy,
        )
        if isinstance(item, volcano.VolcanoPodGroup) and (spec := specs.get(owner_key(item)))
        else item
        for item in after.custom_resources
    )
    return replace(after, custom_resources=tuple(items)) if specs else after


def _jobs_of_ungrouped_pods(translation: Translation, members: dict[str, list[Pod]]) -> list[QueuedJob]:
    """Return a job for each pod of Volcano's scheduler that is in no group, as Volcano would create one."""
    jobs = []
    in_groups = {pod.key for pods in members.values() for pod in pods}
    has_objects = bool(members or translation.objects(volcano.VolcanoQueue))
    for pod in translation.pods:
        if pod.spec.scheduler_name != volcano_keys.SCHEDULER or pod.key in in_groups:
            continue
        # Without any other sign of Volcano, this is a pod of an unknown scheduler.
        names = (*pod_requests(pod), *pod.metadata.annotations, *pod.metadata.labels)
        if has_objects or any("volcano.sh/" in name for name in names):
            translation.schedulers.add(volcano_keys.SCHEDULER)
            translation.manage(ManagedJob("Volcano", pod.key), [pod])
            jobs.append(_queued_job(translation, "", [pod]))
    return jobs


def _queued_job(translation: Translation, queue: str, pods: list[Pod]) -> QueuedJob:
    name = queue or annotation_or_label(pods[0], volcano_keys.QUEUE) or volcano_keys.DEFAULT_QUEUE
    return QueuedJob(name, max(translation.current(pod).priority for pod in pods), pods)


def _add_groups_and_pods_of_jobs(
    translation: Translation, specs: dict[str, volcano.VolcanoGroupSpec]
) -> None:
    """Add to `specs` the PodGroups that Jobs lack, and create the pods of pending Jobs that have none."""
    groups = translation.objects(volcano.VolcanoPodGroup)
    group_by_owner = {owner_key(group): group.name for group in groups.values()}
    group_named_by_pods = {
        owner_key(pod): annotation_or_label(pod, *volcano_keys.GROUP_NAMES)
        for pod in translation.snapshot.pods
    }
    pod_demands = []
    for key, job in translation.objects(volcano.VolcanoJob).items():
        owner = ("Job", key)
        has_pods = bool(group_named_by_pods.get(owner))
        name = group_named_by_pods[owner] if has_pods else group_by_owner.get(owner, job.name)
        specs.setdefault(f"{job.namespace}/{name}", _group_of(job.spec))
        if not has_pods and job.status.state.phase in ("", "Pending"):
            pod_demands.append(_demands(job, name))
    translation.create(demand for demands in pod_demands for demand in demands)


def _warn_of_generated_claims(translation: Translation) -> None:
    """Add caveats to the pods of Jobs that have generated claims."""
    jobs = {("Job", key): job.spec for key, job in translation.objects(volcano.VolcanoJob).items()}
    with_generated_claims = {
        owner for owner, job in jobs.items() if not all(volume.volume_claim_name for volume in job.volumes)
    }
    pending = (pod for pod in translation.pods if not pod.spec.node_name)
    translation.caveat(
        "not modelled: the claims that Volcano creates for a Job",
        (pod for pod in pending if owner_key(pod) in with_generated_claims),
    )


def _add_annotated_groups(
    translation: Translation, specs: dict[str, volcano.VolcanoGroupSpec], members: dict[str, list[Pod]]
) -> None:
    """Add the groups that Volcano would create for workloads with a minimum size annotation."""
    snapshot = translation.snapshot
    if not any(
        annotation_or_label(item, volcano_keys.MIN_MEMBER)
        for item in (*snapshot.jobs, *snapshot.deployments, *snapshot.stateful_sets)
    ):
        return
    owners = Owners(snapshot)
    existing = {owner_key(pods[0]): key for key, pods in members.items()}  # an owner has one group
    for pod in translation.pods:
        owner = None if annotation_or_label(pod, *volcano_keys.GROUP_NAMES) else owners.of(pod)
        if owner and (minimum := translation.read_count(owners.top(pod) or owner, volcano_keys.MIN_MEMBER)):
            key = existing.get(owner_key(pod), owner.key)
            specs.setdefault(key, volcano.VolcanoGroupSpec(min_member=minimum))
            members.setdefault(key, []).append(pod)


def _tasks(job: volcano.VolcanoJobSpec) -> dict[str, volcano.VolcanoTask]:
    return {task.name or f"default{index}": task for index, task in enumerate(job.tasks)}


def _group_of(job: volcano.VolcanoJobSpec) -> volcano.VolcanoGroupSpec:
    """Return the spec of the PodGroup that Volcano's controller would create for a Job."""
    minimums, policies = {}, []
    for name, task in _tasks(job).items():
        default = task.replicas
        if policy := task.partition_policy:
            default = policy.min_partitions * policy.partition_size or default
            policies.append(
                volcano.SubGroupPolicy(
                    name=name,
                    label_selector=LabelSelector(match_labels={volcano_keys.TASK: name}),
                    match_label_keys=(volcano_keys.PARTITION,),
                    sub_group_size=policy.partition_size,
                    min_sub_groups=policy.min_partitions,
                    network_topology=policy.network_topology,
                )
            )
        minimums[name] = default if task.min_available is None else task.min_available
    return volcano.VolcanoGroupSpec.model_construct(  # oversized sums are refused when pods are created
        min_member=job.min_available or sum(minimums.values()),
        min_task_member=minimums,
        sub_group_policy=tuple(policies),
        network_topology=job.network_topology,
        priority_class_name=job.priority_class_name,
        queue=job.queue,
    )


def _demands(job: volcano.VolcanoJob, group: str) -> Iterator[PodDemand]:
    """Yield the pods to create for a Job, one demand per task or partition, as members of `group`."""
    claims = dict.fromkeys(item.volume_claim_name for item in job.spec.volumes if item.volume_claim_name)
    volumes = [claim_volume(f"{job.name}-volume-{k}", claim) for k, claim in enumerate(claims)]
    for name, task in _tasks(job.spec).items():
        template = with_spec(
            task.template,
            volumes=(*task.template.spec.volumes, *volumes),
            scheduler_name=job.spec.scheduler_name or "volcano",
            priority_class_name=task.template.spec.priority_class_name or job.spec.priority_class_name,
        )
        size = task.partition_policy.partition_size if task.partition_policy else task.replicas or 1
        for first in range(0, task.replicas, size):
            labels = {
                volcano_keys.TASK: name,
                volcano_keys.PARTITION: str(first // size),
                "volcano.sh/job-name": job.name,
                "volcano.sh/job-namespace": job.namespace,
            }
            replicas = min(size, task.replicas - first)
            yield PodDemand(
                job, f"{job.name}-{name}", template, replicas, labels, {volcano_keys.GROUP_NAMES[0]: group}
            )


def _subgroup(policy: volcano.SubGroupPolicy, pod: Pod) -> tuple[str, ...] | None:
    """Return the label values that identify a pod's subgroup under a policy; None if it is in none."""
    labels, selector = pod.metadata.labels, policy.label_selector
    values = tuple(labels.get(key, "") for key in policy.match_label_keys)
    is_selected = selector.matches(labels) if selector else bool(values)
    return values if is_selected and all(values) else None


def _split_gang(
    translation: Translation,
    gang: Gang,
    spec: volcano.VolcanoGroupSpec,
    tiers: Sequence[volcano.HyperNodeSpec],
) -> Gang:
    """Split a gang by subgroup policies, and its remaining pods by task."""
    rest, children = gang.pods, []
    for policy in spec.sub_group_policy:
        parts = group_pods_by(rest, partial(_subgroup, policy))
        rest = parts.pop(None, [])
        subgroups = [
            _with_topology(
                translation, Gang(str(k), policy.sub_group_size, pods), policy.network_topology, tiers
            )
            for k, pods in enumerate(parts.values())
        ]
        children.append(Gang(policy.name or "subgroups", policy.min_sub_groups, children=subgroups))
    # Volcano ignores task minimums that add up to more than minMember.
    minimums = spec.min_task_member if sum(spec.min_task_member.values()) <= gang.minimum else {}
    tasks_in_subgroups = {
        annotation_or_label(pod, volcano_keys.TASK) for child in children for pod in child.members
    }
    tasks = group_pods_by(rest, lambda pod: annotation_or_label(pod, volcano_keys.TASK))
    children += [
        Gang(name, n, tasks.pop(name, []))
        for name, n in minimums.items()
        if n and name not in tasks_in_subgroups
    ]
    children.append(Gang("rest", 0, [pod for pods in tasks.values() for pod in pods]))
    children = [child for child in children if child.minimum or child.members]
    _distribute_min_member(translation, gang, children)
    return translation.combine_subgroups(gang.name, children)


def _distribute_min_member(translation: Translation, gang: Gang, children: list[Gang]) -> None:
    """Raise the children's minimums in place, until they add up to the minimum of the whole gang.

    With minMember 3 and two tasks of two pods that need one each, Volcano takes the third pod from either
    task. A tree of gangs cannot express that choice, so the first task has to supply it.
    """
    all_children = Gang(gang.name, minimum=len(children), children=children)
    needs_some_optional_pods = all_children.min_pods < gang.minimum < len(gang.pods)
    children_with_optional_pods = [child for child in children if child.min_pods < len(child.members)]
    if needs_some_optional_pods and len(children_with_optional_pods) > 1:
        translation.caveat(
            "approximated: a minMember above the task minimums is taken from the first tasks", gang.pods
        )
    all_children.require_pods(gang.minimum)


def _with_topology(
    translation: Translation,
    gang: Gang,
    network: volcano.NetworkTopology | None,
    tiers: Sequence[volcano.HyperNodeSpec],
) -> Gang:
    """Set a gang's required or preferred tier labels from a network topology constraint; return the gang."""
    if network is None:
        return gang
    numbers = sorted({item.tier for item in tiers})
    highest_allowed = network.highest_tier_allowed
    if network.highest_tier_name:  # an unknown name becomes -1, which is below every tier
        highest_allowed = next(
            (item.tier for item in tiers if item.tier_name == network.highest_tier_name), -1
        )
    if network.mode == "soft":
        gang.preferred = tuple(map(tier_label, reversed(numbers)))
    elif highest_allowed is None:  # Volcano ignores a hard mode without a tier
        return gang
    elif not any(tier <= highest_allowed for tier in numbers):
        translation.keep_pending(
            "the input has no HyperNode of the gang's tier; add hypernodes.topology.volcano.sh",
            gang.members,
            certain=False,
        )
    # Above all HyperNodes lies the whole cluster, which is no constraint.
    elif highest_allowed > max(numbers):
        return gang
    else:
        gang.required = (tier_label(max(tier for tier in numbers if tier <= highest_allowed)),)
    return gang
