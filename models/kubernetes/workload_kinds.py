"""The table of controller kinds: where their pod sets are, and how their pods start and are replaced.

A *pod set* is a number of identical pods, and a *unit* is one independent copy of all of a workload's pod
sets. A path is a dotted list of fields; `|` separates alternatives. Each *row* of the table is a
`WorkloadKindSpec`, and users add one with a `WorkloadKind` object.

Sources: kubernetes pkg/controller; each project's API types, and kueue pkg/controller/jobs.
"""

from collections.abc import Iterable, Mapping
from typing import Final, Literal, Self

from pydantic import Field, model_validator

from .base import Bool, Texts
from .custom import ClusterResource, Count, CustomPart
from .meta import KubeObject
from .pod import Pod
from .ray import CLUSTER_PATHS


class PodSetPaths(CustomPart):
    """The location of some pod sets.

    Attributes
    ----------
    each : str
        A list or map with one pod set per entry; the other paths then start at the entry.
    name, name_path : str
        A fixed name, or the path of one. The default is the entry's key.
    count : tuple of str
        Paths whose values are multiplied; an absent value is 1. `at_most` caps the last, and `less` is
        subtracted from the product.
    min_replicas, max_replicas : str
        The paths of bounds on the first value of `count`. With `min_replicas`, that value and its lower
        bound are 0 if absent.
    suspend : str
        The path of a Boolean; if it is true, the pod set has no pods.
    """

    each: str = ""
    name: str = ""
    name_path: str = ""
    template: str = "template"
    count: Texts = ()
    at_most: str = ""
    less: Count = 0
    min_replicas: str = ""
    max_replicas: str = ""
    suspend: str = ""


class WorkloadKindSpec(CustomPart):
    """One row of the table.

    Attributes
    ----------
    manages : str or None
        How many pods the controller keeps: a number of interchangeable `replicas`, one for each of its
        `ordinals`, enough for its `completions`, or one on each of the `nodes`. None for an operator's units.
    replaces : str
        When a deleted pod is replaced: `at-once`, `after-termination`, or `never`, because its loss ends the
        job or step. A Job's own policy overrides this.
    template_edit : str
        Whether an edited template `rolls-out`, applies to `new-pods` only, or is `rejected`.
    max_surge, max_unavailable, partition : str
        The paths of a rollout's limits: the first two for `replicas`, the last for `ordinals`.
    revision_label : str
        For a kind that has a ReplicaSet for each revision: the pod label that ends the ReplicaSet's name.
    wraps : str
        A list whose entries have a `template` that is another workload.
    submits, submits_from : str
        For a kind that submits other objects instead of pods: the format and the path of their description.
    units : str
        The path of the number of independent copies of the pod sets.
    starts_together : bool
        Whether a unit is useless until all its pods run.
    restarts_together : bool
        Whether losing one pod recreates its whole unit.
    leader_owns_workers : bool
        Whether a pod owns the workload that has its name, whose pods are therefore deleted with it.
    restart_policy, restarts_alone : str, tuple of str
        The path of a field, and the values of that field that turn `restarts_together` off. The empty string
        stands for an absent field. For a kind that never replaces pods, the values under which it does not
        start the job again either.
    name_label, unit_label : str
        The pod labels that hold the object's name and the number of the unit.
    opens_own_budget : bool
        Whether the operator reacts to a drain by lifting its own PodDisruptionBudget.
    switches_over : bool
        Whether it lifts the budget only once another ready pod has taken over.
    stops_with_node : bool
        Whether the pod serves only its own node, and so is not replaced.
    migrates : bool
        Whether a pod with such a budget keeps running until its replacement has taken over.
    may_retry : bool
        For a kind that never replaces pods: whether it may start the job or step again.
    needs_restarting_pods : bool
        Whether the job may fail if it loses a pod with `restartPolicy: Never`.
    policy_object : str
        If the object's own policy decides how a pod is replaced: its name in the condition that it is absent.
    """

    group: str = Field(min_length=1)
    kind: str = Field(min_length=1)
    pod_sets: tuple[PodSetPaths, ...] = ()
    manages: Literal["replicas", "ordinals", "completions", "nodes"] | None = None
    replaces: Literal["at-once", "after-termination", "never"] = "at-once"
    template_edit: Literal["rolls-out", "new-pods", "rejected"] = "new-pods"
    max_surge: str = ""
    max_unavailable: str = ""
    partition: str = ""
    revision_label: str = ""
    wraps: str = ""
    submits: Literal["job-template", "argo-steps", "volcano-flows"] | None = None
    submits_from: str = "spec.jobTemplate"
    units: str = ""
    starts_together: Bool = False
    restarts_together: Bool = False
    leader_owns_workers: Bool = False
    restart_policy: str = ""
    restarts_alone: Texts = ()
    name_label: str = ""
    unit_label: str = ""
    opens_own_budget: Bool = False
    switches_over: Bool = False
    stops_with_node: Bool = False
    migrates: Bool = False
    may_retry: Bool = False
    needs_restarting_pods: Bool = False
    policy_object: str = ""

    @property
    def has_replicas(self) -> bool:
        """Whether the controller keeps a stated number of pods, however often they are deleted."""
        return self.manages in ("replicas", "ordinals")

    @property
    def rollout_paths(self) -> dict[str, str]:
        """The paths of a rollout's limits, by their names in Kubernetes."""
        paths = {
            "maxSurge": self.max_surge,
            "maxUnavailable": self.max_unavailable,
            "partition": self.partition,
        }
        return {name: path for name, path in paths.items() if path}

    def restarts_together_under(self, policy: str) -> bool:
        """Whether losing one pod recreates its unit, given the object's restart policy; empty if unset."""
        return self.restarts_together and policy not in self.restarts_alone


class WorkloadKind(ClusterResource):
    """A user's row of the table."""

    api_version: str = "kubestow/v1"
    kind: str = "WorkloadKind"
    spec: WorkloadKindSpec

    @model_validator(mode="after")
    def _check_managed_pods(self) -> Self:
        row = self.spec
        if row.manages and row.pod_sets:
            paths, *others = row.pod_sets
            if not row.has_replicas:
                raise ValueError("spec.manages must be replicas or ordinals")
            if others or paths.each or paths.less or len(paths.count) > 1:
                raise ValueError("spec.manages requires one pod set with one count, without each or less")
            if row.units or row.starts_together or row.restarts_together:
                raise ValueError(
                    "spec.manages cannot be combined with units, startsTogether or restartsTogether"
                )
        return self


def _kubeflow(kind: str, field: str) -> WorkloadKindSpec:
    return WorkloadKindSpec(
        group="kubeflow.org",
        kind=kind,
        pod_sets=(PodSetPaths(each=f"spec.{field}ReplicaSpecs", count=("replicas",)),),
        replaces="after-termination",
        starts_together=True,
        name_label="training.kubeflow.org/job-name",
        needs_restarting_pods=True,
    )


def _ray(kind: str, cluster: str) -> WorkloadKindSpec:
    workers = PodSetPaths(
        each=f"{cluster}.workerGroupSpecs",
        name_path="groupName",
        count=("replicas", "numOfHosts"),
        min_replicas="minReplicas",
        max_replicas="maxReplicas",
        suspend="suspend",
    )
    return WorkloadKindSpec(
        group="ray.io",
        kind=kind,
        pod_sets=(PodSetPaths(name="head", template=f"{cluster}.headGroupSpec.template"), workers),
        replaces="after-termination",  # the operator counts terminating pods
        name_label="ray.io/cluster" if kind == "RayCluster" else "",
    )


SPARK: Final = ("sparkoperator.k8s.io", "SparkApplication")
_EXECUTORS: Final = "spec.executor.instances|spec.dynamicAllocation.initialExecutors"
_LEADER_WORKER: Final = "spec.leaderWorkerTemplate"
_JOB_SPEC: Final = "template.spec"
_REPLICAS: Final = (PodSetPaths(template="spec.template", count=("spec.replicas",)),)

TEMPLATE_HASH: Final = "pod-template-hash"

BUILT_IN_KINDS: Final = {
    row.kind: row
    for row in (
        WorkloadKindSpec(
            group="apps",
            kind="Deployment",
            pod_sets=_REPLICAS,
            manages="replicas",
            template_edit="rolls-out",
            revision_label=TEMPLATE_HASH,
        ),
        WorkloadKindSpec(group="apps", kind="ReplicaSet", pod_sets=_REPLICAS, manages="replicas"),
        WorkloadKindSpec(
            group="apps",
            kind="StatefulSet",
            pod_sets=_REPLICAS,
            manages="ordinals",
            replaces="after-termination",
            template_edit="rolls-out",
        ),
        WorkloadKindSpec(group="v1", kind="ReplicationController", pod_sets=_REPLICAS, manages="replicas"),
        WorkloadKindSpec(
            group="apps",
            kind="DaemonSet",
            manages="nodes",
            replaces="after-termination",
            template_edit="rolls-out",
        ),
        WorkloadKindSpec(
            group="batch",
            kind="Job",
            pod_sets=(
                PodSetPaths(
                    template="spec.template", count=("spec.parallelism",), at_most="spec.completions"
                ),
            ),
            manages="completions",
            template_edit="rejected",
        ),
    )
}
"""The rows of Kubernetes' own controllers, which have typed models, by kind."""

UNKNOWN_KIND: Final = WorkloadKindSpec(group="unknown", kind="Unknown")
"""The row of any other controller. A copy replaces a deleted pod at once, and the answer is conditional."""

WORKLOAD_KINDS: Final = (
    WorkloadKindSpec(
        group="argoproj.io",
        kind="Rollout",
        manages="replicas",
        template_edit="rolls-out",
        revision_label="rollouts-pod-template-hash",
    ),
    WorkloadKindSpec(
        group="jobset.x-k8s.io",
        kind="JobSet",
        pod_sets=(
            PodSetPaths(
                each="spec.replicatedJobs",
                name_path="name",
                template=f"{_JOB_SPEC}.template",
                count=("replicas", f"{_JOB_SPEC}.parallelism"),
                at_most=f"{_JOB_SPEC}.completions",
            ),
        ),
        starts_together=True,
        restarts_together=True,
        restarts_alone=("",),  # without the object; otherwise see `jobset.restarts_left`
        name_label="jobset.sigs.k8s.io/jobset-name",
    ),
    WorkloadKindSpec(
        group="leaderworkerset.x-k8s.io",
        kind="LeaderWorkerSet",
        pod_sets=(
            PodSetPaths(
                name="leader", template=f"{_LEADER_WORKER}.leaderTemplate|{_LEADER_WORKER}.workerTemplate"
            ),
            PodSetPaths(
                name="worker",
                template=f"{_LEADER_WORKER}.workerTemplate",
                count=(f"{_LEADER_WORKER}.size",),
                less=1,
            ),
        ),
        units="spec.replicas",
        starts_together=True,
        restarts_together=True,
        leader_owns_workers=True,
        replaces="after-termination",  # through StatefulSets
        restart_policy=f"{_LEADER_WORKER}.restartPolicy",
        restarts_alone=("None", "Default"),
        name_label="leaderworkerset.sigs.k8s.io/name",
        unit_label="leaderworkerset.sigs.k8s.io/group-index",
    ),
    *(_kubeflow(f"{name}Job", name.lower()) for name in ("PyTorch", "TF", "MPI", "Paddle", "JAX")),
    _kubeflow("XGBoostJob", "xgb"),
    *(_ray(kind, path) for kind, path in CLUSTER_PATHS.items()),
    WorkloadKindSpec(
        group="workload.codeflare.dev",
        kind="AppWrapper",
        wraps="spec.components",
        replaces="never",  # a bare pod among its components; the others have their own controllers
        name_label="workload.codeflare.dev/appwrapper",
        may_retry=True,
    ),
    WorkloadKindSpec(
        group="agents.x-k8s.io",
        kind="Sandbox",
        replaces="after-termination",
        pod_sets=(PodSetPaths(name="main", template="spec.podTemplate", count=("spec.replicas",)),),
    ),
    WorkloadKindSpec(
        group=SPARK[0],
        kind=SPARK[1],
        pod_sets=(
            PodSetPaths(name="driver", template="spec.driver.template"),
            PodSetPaths(name="executor", template="spec.executor.template", count=(_EXECUTORS,)),
        ),
        replaces="never",  # the driver, which itself owns and replaces the executors
        restart_policy="spec.restartPolicy.type",
        restarts_alone=("", "Never"),
        name_label="sparkoperator.k8s.io/app-name",
        may_retry=True,
    ),
    WorkloadKindSpec(group="batch", kind="CronJob", submits="job-template"),
    WorkloadKindSpec(group="batch.volcano.sh", kind="CronJob", submits="job-template"),
    WorkloadKindSpec(
        group="argoproj.io", kind="Workflow", submits="argo-steps", replaces="never", may_retry=True
    ),
    WorkloadKindSpec(
        group="batch.volcano.sh",
        kind="Job",
        manages="completions",
        replaces="after-termination",
        template_edit="rejected",
        policy_object="Volcano Job",
    ),
    WorkloadKindSpec(group="apps.kruise.io", kind="CloneSet", manages="replicas"),
    WorkloadKindSpec(
        group="apps.kruise.io", kind="StatefulSet", manages="ordinals", replaces="after-termination"
    ),
    WorkloadKindSpec(group="apps.kruise.io", kind="DaemonSet", manages="nodes", replaces="after-termination"),
    WorkloadKindSpec(group="core.strimzi.io", kind="StrimziPodSet", replaces="after-termination"),
    WorkloadKindSpec(
        group="flow.volcano.sh", kind="JobFlow", submits="volcano-flows", submits_from="spec.flows"
    ),
    WorkloadKindSpec(
        group="postgresql.cnpg.io",
        kind="Cluster",
        replaces="after-termination",
        opens_own_budget=True,
        switches_over=True,
    ),
    WorkloadKindSpec(
        group="longhorn.io", kind="InstanceManager", opens_own_budget=True, stops_with_node=True
    ),
    WorkloadKindSpec(
        group="kubevirt.io",
        kind="VirtualMachineInstance",
        replaces="after-termination",
        opens_own_budget=True,
        migrates=True,
        policy_object="VirtualMachineInstance",  # it has a budget even if it cannot migrate
    ),
)
"""The rows of other projects' kinds."""


class KindTable:
    """The rows above, and those among some objects, which take precedence."""

    def __init__(self, objects: Iterable[object] = ()) -> None:
        user_rows = (item.spec for item in objects if isinstance(item, WorkloadKind))
        self._rows = {
            (row.group, row.kind): row for row in (*BUILT_IN_KINDS.values(), *WORKLOAD_KINDS, *user_rows)
        }
        self._labelled = [row for row in self._rows.values() if row.name_label]
        self._name_labels = {row.name_label for row in self._labelled}
        self._revisioned = [row for row in self._rows.values() if row.revision_label]

    def row(self, kind: str, api_version: str) -> WorkloadKindSpec | None:
        """Return the row of an object or owner reference."""
        return self._rows.get((api_version.partition("/")[0], kind))

    def row_of(self, item: KubeObject) -> WorkloadKindSpec:
        """Return the row of a workload."""
        return self.row(item.kind, item.api_version) or UNKNOWN_KIND

    def scalable_kinds(self) -> tuple[str, ...]:
        """Return the kinds whose controllers keep a stated number of pods."""
        return tuple(row.kind for row in self._rows.values() if row.manages and row.pod_sets)

    def kinds_with_units(self) -> tuple[str, ...]:
        """Return the kinds that scale by whole units, whose numbers their pods show."""
        return tuple(row.kind for row in self._rows.values() if row.units and row.unit_label)

    def controller_row(self, item: KubeObject) -> WorkloadKindSpec:
        """Return the row of an object's controller. Hand-written references may omit a built-in API group."""
        owner = item.metadata.controller
        if owner is None:
            return UNKNOWN_KIND
        if "." not in owner.api_version and owner.kind in BUILT_IN_KINDS:
            return self.row(owner.kind, owner.api_version) or BUILT_IN_KINDS[owner.kind]
        return self.row(owner.kind, owner.api_version) or UNKNOWN_KIND

    def revision_owner(self, item: KubeObject) -> tuple[str, str] | None:
        """Return the kind and key of the workload behind a pod's ReplicaSet, from its name NAME-HASH."""
        owner = item.metadata.controller
        if owner is None or owner.kind != "ReplicaSet":
            return None
        return self.replica_set_owner(f"{item.namespace}/{owner.name}", item.metadata.labels)

    def replica_set_owner(self, name: str, pod_labels: Mapping[str, str]) -> tuple[str, str] | None:
        """Return the kind and name of the workload that a ReplicaSet is named after, given a pod's labels."""
        for row in self._revisioned:
            if name.endswith(suffix := "-" + pod_labels.get(row.revision_label, "")):
                return row.kind, name.removesuffix(suffix)
        return None

    def workload_unit_of(self, pod: Pod) -> tuple[WorkloadKindSpec, str, str] | None:
        """Return the row and key of a pod's workload, and the number of its unit; None if no row applies.

        Kinds that share a label are told apart only for pods that the object controls directly.
        """
        labels, owner = pod.metadata.labels, pod.metadata.controller
        row = self.row(owner.kind, owner.api_version) if owner else None
        if owner and row and not (row.submits or row.manages):
            return row, f"{pod.namespace}/{owner.name}", labels.get(row.unit_label, "")
        for row in () if self._name_labels.isdisjoint(labels) else self._labelled:
            if name := labels.get(row.name_label):
                return row, f"{pod.namespace}/{name}", labels.get(row.unit_label, "")
        return None
