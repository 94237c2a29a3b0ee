"""Give an operator's new pods the labels, selectors and volumes that its controller adds.

Sources: kubernetes-sigs/jobset pkg/controllers; kubernetes-sigs/lws pkg/{controllers,webhooks}.
"""

from collections.abc import Container, Iterator
from hashlib import sha1

from ...models.kubernetes import jobset, lws
from ...models.kubernetes.annotations import COMPLETION_INDEX
from ...models.kubernetes.custom_workloads import CustomPodSet, CustomWorkload
from ...models.kubernetes.pod import Toleration
from ...models.kubernetes.storage import PersistentVolumeClaim
from ...models.kubernetes.volumes import Volume
from ...models.lifecycle.new_claims import claim_from, claim_volume, with_volumes
from ...models.lifecycle.owners import stable_uid, with_spec
from ...models.lifecycle.scaling import ordinal_labels
from .translation import PodDemand


def shared_claims(item: CustomWorkload, pod_set: CustomPodSet) -> dict[str, PersistentVolumeClaim]:
    """Return the claims that all pods of a pod set mount, by volume name."""
    return {template.name: claim_from(template, item) for template in pod_set.shared_claims}


def detailed_demands(
    item: CustomWorkload, unit: str, pod_set: CustomPodSet, demand: PodDemand, claim_keys: Container[str]
) -> Iterator[PodDemand]:
    """Split the demand of one unit's pod set into the pods that the controller creates.

    `claim_keys` are those of the existing PersistentVolumeClaims.
    """
    volumes = [claim_volume(name, claim.name) for name, claim in shared_claims(item, pod_set).items()]
    for template in pod_set.volume_claim_templates:  # an ephemeral volume gives each pod its own claim
        source = {"volumeClaimTemplate": {"metadata": template.metadata, "spec": template.spec}}
        volumes.append(Volume.model_validate({"name": template.name, "ephemeral": source}))
    demand = _with_volumes(demand, volumes)
    kind = (item.api_version.partition("/")[0], item.kind)
    if kind == jobset.KIND:
        yield from _jobset_pods(item, pod_set, demand)
    elif kind == lws.KIND:
        yield from _leader_worker_pods(item, unit, pod_set, demand, claim_keys)
    elif kind[0] == "kubeflow.org":
        role = "job-role" if item.api_version.endswith("/v2beta1") else "replica-type"  # MPI Operator
        yield demand._replace(labels={**demand.labels, f"training.kubeflow.org/{role}": pod_set.name})
    else:
        yield demand


def _jobset_pods(item: CustomWorkload, pod_set: CustomPodSet, demand: PodDemand) -> Iterator[PodDemand]:
    all_sets = item.spec.reduced_pod_sets
    earlier = all_sets[: all_sets.index(pod_set)]

    def job_count(pod_sets: tuple[CustomPodSet, ...], group: str | None = None) -> int:
        in_group = (each for each in pod_sets if group in (None, each.group_name))
        return sum(each.count // max(each.slice_size, 1) for each in in_group)

    size = max(pod_set.slice_size, 1)
    for index, first in enumerate(range(0, pod_set.count, size)):
        job = f"{item.name}-{pod_set.name}-{index}"
        values = {
            "jobset-uid": item.metadata.uid or stable_uid(item.kind, item.namespace, item.name),
            "replicatedjob-name": pod_set.name,
            "replicatedjob-replicas": job_count((pod_set,)),
            "global-replicas": job_count(all_sets),
            "group-name": pod_set.group_name,
            "group-replicas": job_count(all_sets, pod_set.group_name),
            "job-index": index,
            "job-global-index": job_count(earlier) + index,
            "job-group-index": job_count(earlier, pod_set.group_name) + index,
            "job-key": _digest(item.namespace, job),
            "restart-attempt": 0,
        }
        labels = {**demand.labels, **{jobset.PREFIX + key: str(value) for key, value in values.items()}}
        for key, value in (("job-name", job), ("controller-uid", stable_uid("Job", item.namespace, job))):
            labels[key] = labels[f"batch.kubernetes.io/{key}"] = value
        job_demand = demand
        if jobset.NODE_SELECTOR in demand.annotations:
            spec = demand.template.spec
            toleration = Toleration(key=jobset.NO_SCHEDULE, operator="Exists", effect="NoSchedule")
            job_demand = _with_spec(
                demand,
                node_selector=spec.node_selector | {jobset.NAMESPACED_JOB: f"{item.namespace}_{job}"},
                tolerations=(*spec.tolerations, toleration),
            )
        for completion in range(min(size, pod_set.count - first)):
            yield job_demand._replace(replicas=1, labels=labels | {COMPLETION_INDEX: str(completion)})


def _leader_worker_pods(
    item: CustomWorkload, leader: str, pod_set: CustomPodSet, demand: PodDemand, claim_keys: Container[str]
) -> Iterator[PodDemand]:
    """Yield the leader or the workers of the group whose leader pod has the name `leader`."""
    group_size = sum(each.count for each in item.spec.reduced_pod_sets)
    first = 0 if pod_set is item.spec.reduced_pod_sets[0] else 1
    for index in range(first, first + pod_set.count):
        name = f"{leader}-{index}" if index else leader
        annotations = dict(demand.annotations)
        labels = {
            **demand.labels,
            lws.GROUP_KEY: _digest(item.namespace, leader),
            lws.WORKER_INDEX: str(index),
            f"{lws.PREFIX}template-revision-hash": _digest(item.namespace, item.name)[:10],
            **ordinal_labels(name),
        }
        if (size := pod_set.sub_group_size) and (index or not pod_set.excludes_leader):
            leader_is_extra = size > 1 and group_size % size == 1
            subgroup = str(max(index - leader_is_extra, 0) // size)
            labels |= {lws.SUBGROUP_INDEX: subgroup, lws.SUBGROUP_KEY: _digest(leader, subgroup)}
        else:
            annotations.pop(lws.SUBGROUP_EXCLUSIVE, None)
        retained = [  # from an earlier workload of this name
            claim_volume(template.name, f"{template.name}-{name}")
            for template in pod_set.volume_claim_templates
            if f"{item.namespace}/{template.name}-{name}" in claim_keys
        ]
        yield _with_volumes(demand, retained)._replace(replicas=1, labels=labels, annotations=annotations)


def _digest(scope: str, name: str) -> str:
    return sha1(f"{scope}/{name}".encode(), usedforsecurity=False).hexdigest()


def _with_volumes(demand: PodDemand, volumes: list[Volume]) -> PodDemand:
    """Add volumes to a demand's template; they replace those of the same names."""
    return demand._replace(template=with_volumes(demand.template, volumes))


def _with_spec(demand: PodDemand, **fields: object) -> PodDemand:
    return demand._replace(template=with_spec(demand.template, **fields))
