"""Read the template that `kubestow fit` copies: a pod or a workload's pod, with its gang if it has one.

It comes from a file, or from the instance itself.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.ecosystem.rules import UnmodelledRules, with_names
from ...models.errors import InputError, KubestowError
from ...models.inputs.template import Template
from ...models.kubernetes.admission import PriorityClasses, admit
from ...models.kubernetes.admission_policies import RuntimeClass
from ...models.kubernetes.controllers import OWNER_MODELS, Job, PodOwner
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod, PodTemplateSpec
from ...models.kubernetes.resource_api import ResourceClaim, ResourceClaimTemplate
from ...models.kubernetes.scheduling import PodGroup, PriorityClass
from ...models.kubernetes.storage import PersistentVolumeClaim
from ...models.lifecycle.daemons import pinned_to
from ...models.lifecycle.jobs import job_labels
from ...models.lifecycle.owners import Owners, owner_key
from ...models.lifecycle.pod_factory import PodFactory, from_template
from ..expand import owners_among
from ..other_schedulers.template import as_new_job, template_of_existing_gang, template_of_new_gang
from ..parsing.files import read_files
from ..parsing.objects import Objects
from ..what_if.references import find, has_kind_prefix

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from ...models.snapshot import Snapshot


def load_template(path: str | Path, snapshot: Snapshot) -> Template:
    """Read a template; priorities are those of the snapshot's PriorityClasses.

    Raises
    ------
    InputError
        If the API server would reject an object, or the file does not have exactly one pod template.
    """
    # Even a suspended or existing CronJob stands for the Job that it would create.
    objects = Objects(as_new_submission=True)
    file = str(path)
    for member, content in read_files([path]):
        objects.add_file(member, content)
    groups = objects.of(PodGroup)
    # The file's pods, or else its topmost workloads.
    sources: list[Pod | PodOwner] = [*objects.of(Pod)] or [
        item for item in owners_among(objects).workloads.values() if not objects.has(*owner_key(item))
    ]
    file_claim_templates = _missing(objects.of(ResourceClaimTemplate), snapshot.resource_claim_templates)
    claims = (
        *_missing(objects.of(ResourceClaim), snapshot.resource_claims),
        *_missing(objects.of(PersistentVolumeClaim), snapshot.persistent_volume_claims),
    )
    snapshot = replace(
        snapshot,
        resource_claim_templates=(*snapshot.resource_claim_templates, *file_claim_templates),
        priority_classes=(*snapshot.priority_classes, *objects.of(PriorityClass)),
        runtime_classes=(*snapshot.runtime_classes, *objects.of(RuntimeClass)),
    )
    pods = [_new_pod(source, snapshot, file) for source in sources]
    new_objects = (*sources, *groups, *file_claim_templates, *claims, *objects.custom_resources())
    # First case: a job of Kueue, Volcano or another system, which has to be translated.
    translated = template_of_new_gang(replace(snapshot, name=file), sources, pods, objects.custom_resources())
    if translated:
        gpu_claim_templates = _missing(translated.claim_templates, snapshot.resource_claim_templates)
        all_claim_templates = (*snapshot.resource_claim_templates, *gpu_claim_templates)
        for pod in translated.members or (translated.pod,):  # `members` is empty if all pods are equal
            _require_claim_sources(file, pod, replace(snapshot, resource_claim_templates=all_claim_templates))
        return replace(
            _with_rules_of(new_objects, translated, snapshot),
            claim_templates=(*file_claim_templates, *gpu_claim_templates),
            claims=(*translated.claims, *claims),
        )
    # Second case: one plain pod or workload, perhaps with a native PodGroup.
    if len(sources) != 1:
        raise InputError(
            file, "", "", f"has {len(sources)} Pods or workloads; exactly one is needed as the template"
        )
    if len(groups) > 1:
        raise InputError(file, "", "", f"has {len(groups)} PodGroups; expected one, the gang")
    classes = PriorityClasses(snapshot.priority_classes)
    [pod] = pods
    admitted = [admit(group, classes, file) for group in groups]
    if admitted and _group_of(pod) != admitted[0].key:
        message = f"has no member of PodGroup {admitted[0].key}; set podGroupName to {admitted[0].name}"
        raise InputError(file, f"Pod {pod.key}", "spec.schedulingGroup", message)
    return replace(
        _with_rules_of(new_objects, _template(file, pod, admitted, snapshot), snapshot),
        owner=sources[0],
        claim_templates=file_claim_templates,
        claims=claims,
    )


def _with_rules_of(new_objects: Iterable[KubeObject], template: Template, snapshot: Snapshot) -> Template:
    """Record on a template's pods the unmodelled rules of its file's objects, which the cluster lacks."""
    rules = UnmodelledRules(snapshot, new_objects)
    pod, *members = (with_names(each, rules.names(each)) for each in (template.pod, *template.members))
    return replace(template, pod=pod, members=tuple(members))


def _missing[Object: KubeObject](objects: Iterable[Object], existing: Iterable[Object]) -> tuple[Object, ...]:
    keys = {item.key for item in existing}
    return tuple(item for item in objects if item.key not in keys)


def _new_pod(source: Pod | PodOwner, snapshot: Snapshot, file: str) -> Pod:
    if not isinstance(source, Pod):
        labels = job_labels(source) if isinstance(source, Job) else None
        source = from_template(source, source.spec.template or PodTemplateSpec(), source.name, labels)
        if source.spec.node_name:
            source = pinned_to(source, source.spec.node_name)
    return PodFactory(snapshot).admitted(source, file)


def template_of(snapshot: Snapshot, name: str) -> Template:
    """Return a pod of a snapshot as a template, running or not.

    Parameters
    ----------
    name : str
        `namespace/name`, or a name that only one pod has, or a workload such as `deploy/web`.

    Raises
    ------
    KubestowError
        If there is no such pod, or it is a member of a group that is not a gang.
    """
    matches = [pod for pod in snapshot.pods if name in (pod.key, pod.name)]
    if not matches and has_kind_prefix(name, snapshot.custom_resources):
        return _template_of_reference(snapshot, name)
    if not matches:
        raise KubestowError(f"--pod: '{name}' is neither a file nor a pod of {snapshot.name}")
    if len(matches) > 1:
        raise KubestowError(
            f"--pod: '{name}' is ambiguous; choose from {', '.join(pod.key for pod in matches)}"
        )
    [pod] = matches
    if translated := template_of_existing_gang(snapshot, pod):
        return translated
    factory = PodFactory(snapshot)
    new_pod = as_new_job(factory.replacement(pod))
    template = _template(snapshot.name, new_pod, snapshot.pod_groups, snapshot)
    return replace(template, owner=factory.owners.of(pod))


def _template_of_reference(snapshot: Snapshot, reference: str) -> Template:
    """Return the template of an object of the snapshot that is named with its kind, such as `deploy/web`."""
    owners = Owners(snapshot)
    kinds = dict.fromkeys(("Pod", *OWNER_MODELS, *(kind for kind, _ in owners.workloads)))
    source = find(snapshot, reference, tuple(kinds))
    source = owners.workloads.get((source.kind, source.key), source)
    its_pods = (pod for pod in snapshot.pods if pod is source or owner_key(pod) == (source.kind, source.key))
    existing_pod = next(its_pods, None)
    new_pod = _new_pod(source, snapshot, snapshot.name)
    # If it is another system's gang, loading has translated its pods. Without pods, that is still to do.
    if existing_pod:
        translated = template_of_existing_gang(snapshot, existing_pod)
    else:
        translated = template_of_new_gang(snapshot, [source], [new_pod], custom=())
    if translated:
        return translated
    return replace(_template(snapshot.name, new_pod, snapshot.pod_groups, snapshot), owner=source)


def _group_of(pod: Pod) -> str:
    """Return the key of the PodGroup that a pod names; empty if it names none."""
    member_of = pod.spec.scheduling_group
    return "" if member_of is None else f"{pod.namespace}/{member_of.pod_group_name}"


def _require_claim_sources(file: str, pod: Pod, snapshot: Snapshot) -> None:
    """Reject a pod whose copies could never get their claims, because a claim template is missing."""
    templates = {item.key for item in snapshot.resource_claim_templates}
    for number, entry in enumerate(pod.spec.resource_claims):
        template_name = entry.resource_claim_template_name
        if template_name is not None and f"{pod.namespace}/{template_name}" not in templates:
            field = f"spec.resourceClaims[{number}].resourceClaimTemplateName"
            message = (
                f"names ResourceClaimTemplate {pod.namespace}/{template_name}, "
                f"which {snapshot.name} does not have"
            )
            raise InputError(file, f"Pod {pod.key}", field, message)
    classes = {item.name for item in snapshot.storage_classes}
    for number, volume in enumerate(pod.spec.volumes):
        claim_template = None if volume.ephemeral is None else volume.ephemeral.volume_claim_template
        class_name = None if claim_template is None else claim_template.spec.storage_class_name
        if class_name and class_name not in classes:
            field = f"spec.volumes[{number}].ephemeral.volumeClaimTemplate.spec.storageClassName"
            message = f"names StorageClass {class_name}, which {snapshot.name} does not have"
            raise InputError(file, f"Pod {pod.key}", field, message)


def _template(file: str, pod: Pod, groups: Iterable[PodGroup], snapshot: Snapshot) -> Template:
    """Return the template of a pod, with its native PodGroup if it names one of `groups`."""
    _require_claim_sources(file, pod, snapshot)
    if pod.spec.workload_ref is not None:
        message = "belongs to a v1alpha1 Workload, which cannot be copied; use schedulingGroup"
        raise InputError(file, f"Pod {pod.key}", "spec.workloadRef", message)
    key = _group_of(pod)
    if not key:
        return Template(pod)
    group = next((group for group in groups if group.key == key), None)
    if group is None:
        message = f"names PodGroup {key}, which is missing; add it, because the whole gang is copied"
        raise InputError(file, f"Pod {pod.key}", "spec.schedulingGroup", message)
    gang = group.spec.scheduling_policy.gang
    if gang is None or gang.min_count is None:
        message = "is not a gang; set minCount, the number of pods in each copy"
        raise InputError(file, f"PodGroup {group.key}", "spec.schedulingPolicy", message)
    return Template(pod, group)
