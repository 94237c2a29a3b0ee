"""Simulate the controllers that create PodGroups for Workloads and Jobs.

Each template of a Workload becomes a PodGroup. A composite template becomes a CompositePodGroup, which its
children name as their parent.

If a Workload with one template refers to a Job, the Job's pods join that group. Otherwise an indexed Job that
runs all its completions at once gets its own gang, in releases with the gate WorkloadWithJob. A group is
deleted with the object that it was created for.

Sources: KEP-4671, KEP-5832, KEP-5547, KEP-6012; kubernetes pkg/controller/job.
"""

from ..framework.definitions.releases import release_of
from ..models.kubernetes.controllers import Job
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.scheduling import (
    CompositePodGroup,
    CompositePodGroupSpec,
    CompositePodGroupTemplate,
    GangPolicy,
    GroupSpec,
    PodGroup,
    PodGroupSpec,
    PodGroupTemplate,
    SchedulingPolicy,
    Workload,
    WorkloadTemplateReference,
)
from ..models.lifecycle.gang_marks import has_gang_marks
from ..models.lifecycle.owners import is_controller, owned_by, owner_key
from .agenda import LATE
from .world import World


class PodGroups:
    """Creates and deletes the pod groups of Workloads and Jobs.

    Parameters
    ----------
    world : World
    """

    def __init__(self, world: World) -> None:
        self._world = world
        self._enabled = world.gates.enabled("GenericWorkload")
        release = release_of(world.scenario.snapshot.kube_version)
        self._supports_trees = world.queue.trees.enabled
        self._creates_job_gangs = (
            self._enabled and release.gang_jobs and world.gates.enabled("WorkloadWithJob")
        )
        world.listeners.add(self._changed, "Workload", "Job")

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        item = new if new is not None else old
        if not self._enabled or not isinstance(item, (Workload, Job)):
            return
        if new is None:
            self._world.agenda.after(0, lambda: self._remove(item), LATE)
        elif isinstance(item, Workload):
            self._world.agenda.after(0, lambda: self._create_groups(item.key), LATE)

    def of_job(self, job: Job) -> str | None:
        """Return the name of the PodGroup of a Job's pods, creating it if missing; None if there is none."""
        if not self._enabled or job.spec.template.spec.scheduling_group is not None:
            return None
        for workload in self._world.objects.all(Workload):
            ref = workload.spec.controller_ref
            if (
                ref is not None
                and workload.namespace == job.namespace
                and (ref.kind, ref.name) == ("Job", job.name)
            ):
                templates = workload.spec.pod_group_templates
                return f"{workload.name}-{templates[0].name}" if len(templates) == 1 else None
        if has_gang_marks(job):  # it declares its own gang, by `spec.scheduling` or another system's labels
            return None
        spec = job.spec
        size = spec.parallelism or 1
        if (
            not self._creates_job_gangs
            or spec.completion_mode != "Indexed"
            or size < 2
            or spec.completions != size
        ):
            return None
        policy = SchedulingPolicy(gang=GangPolicy(min_count=size))
        self._create_if_missing(job, job.name, PodGroup, PodGroupSpec(scheduling_policy=policy))
        return job.name

    def _create_groups(self, key: str) -> None:
        workload = self._world.objects.get(Workload, key)
        if workload is None or workload.api_version.endswith("/v1alpha1"):  # its pods refer to it directly
            return
        for template in workload.spec.pod_group_templates:
            self._create_from_template(workload, template, None)
        if self._supports_trees:
            for tree in workload.spec.composite_pod_group_templates:
                self._create_tree(workload, tree, None)

    def _create_tree(
        self, workload: Workload, template: CompositePodGroupTemplate, parent: str | None
    ) -> None:
        """Create a composite group, then its descendants."""
        name = self._create_from_template(workload, template, parent)
        for child in template.composite_pod_group_templates:
            self._create_tree(workload, child, name)
        for group in template.pod_group_templates:
            self._create_from_template(workload, group, name)

    def _create_from_template(
        self, workload: Workload, template: PodGroupTemplate | CompositePodGroupTemplate, parent: str | None
    ) -> str:
        """Create the group of a template unless it exists, and return its name."""
        fields = {name: getattr(template, name) for name in GroupSpec.__pydantic_fields__}
        ref = WorkloadTemplateReference(workload_name=workload.name, template_name=template.name)
        fields |= {"workload_ref": ref, "parent_composite_pod_group_name": parent}
        name = f"{workload.name}-{template.name}"
        if isinstance(template, CompositePodGroupTemplate):
            composite_spec = CompositePodGroupSpec().model_copy(update=fields)
            self._create_if_missing(workload, name, CompositePodGroup, composite_spec)
        else:
            self._create_if_missing(workload, name, PodGroup, PodGroupSpec().model_copy(update=fields))
        return name

    def _create_if_missing(
        self,
        owner: KubeObject,
        name: str,
        model: type[PodGroup | CompositePodGroup],
        spec: PodGroupSpec,
    ) -> None:
        if self._world.objects.get(model, f"{owner.namespace}/{name}") is None:
            version = owner.api_version if isinstance(owner, Workload) else model().api_version
            fields = {"api_version": version, "metadata": owned_by(owner, name, {}), "spec": spec}
            self._world.put(model.model_validate(fields))

    def _remove(self, owner: KubeObject) -> None:
        """Delete the groups that were created for a deleted object."""
        objects = self._world.objects
        for group in (*objects.all(PodGroup), *objects.all(CompositePodGroup)):
            if owner_key(group) == (owner.kind, owner.key) and is_controller(owner, group):
                self._world.change(group, None)
