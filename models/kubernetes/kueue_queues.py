"""Kueue's queues and their quotas. Source: kubernetes-sigs/kueue apis/kueue."""

from typing import Final, Literal

from pydantic import AliasChoices, Field

from .base import Int32, Texts, shared
from .custom import ClusterResource, CustomPart, CustomResource
from .label_selectors import LabelSelector
from .quantity import QuotaField

_VERSION: Final = "kueue.x-k8s.io/v1beta2"
StopPolicy = Literal["None", "Hold", "HoldAndDrain"]


class LocalQueueSpec(CustomPart):
    """The ClusterQueue behind a LocalQueue."""

    cluster_queue: str = ""
    stop_policy: StopPolicy = "None"


class LocalQueue(CustomResource):
    """The queue that jobs name."""

    api_version: str = _VERSION
    kind: str = "LocalQueue"
    spec: LocalQueueSpec = shared(LocalQueueSpec)


class FlavorQuota(CustomPart):
    """The quota of one resource."""

    name: str
    nominal_quota: QuotaField
    borrowing_limit: QuotaField | None = None
    lending_limit: QuotaField | None = None


class FlavorReference(CustomPart):
    """A flavor of a queue. A stored snapshot may lack `resources`."""

    name: str
    resources: tuple[FlavorQuota, ...] = ()


class ResourceGroup(CustomPart):
    """Resources that a pod set takes from a single flavor."""

    covered_resources: Texts = ()
    flavors: tuple[FlavorReference, ...] = ()


class FairSharing(CustomPart):
    """Fair sharing settings; only their presence is read."""


class CohortSpec(CustomPart):
    """Quotas, and the cohort that they are shared in."""

    parent_name: str = ""
    resource_groups: tuple[ResourceGroup, ...] = ()
    fair_sharing: FairSharing | None = None


class Cohort(ClusterResource):
    """Queues and cohorts that borrow from each other."""

    api_version: str = _VERSION
    kind: str = "Cohort"
    spec: CohortSpec = shared(CohortSpec)


class BorrowWithinCohort(CustomPart):
    """Whether a Workload that borrows may preempt in other queues."""

    policy: Literal["Never", "LowerPriority"] = "Never"
    max_priority_threshold: Int32 | None = None


class QueuePreemption(CustomPart):
    """The Workloads that a queue's Workloads may preempt."""

    within_cluster_queue: Literal["Never", "LowerPriority", "LowerOrNewerEqualPriority"] = "Never"
    reclaim_within_cohort: Literal["Never", "LowerPriority", "Any"] = "Never"
    borrow_within_cohort: BorrowWithinCohort = shared(BorrowWithinCohort)


class FlavorFungibility(CustomPart):
    """The order in which Kueue tries borrowing, preemption and the next flavor."""

    when_can_preempt: Literal["TryNextFlavor", "MayStopSearch", "Preempt"] = "TryNextFlavor"
    preference: Literal["BorrowingOverPreemption", "PreemptionOverBorrowing"] | None = None

    @property
    def prefers_preemption(self) -> bool:
        """Whether a Workload may preempt although a later flavor has quota."""
        return self.when_can_preempt != "TryNextFlavor" or self.preference == "PreemptionOverBorrowing"


class AdmissionCheckRule(CustomPart):
    """The name of an admission check."""

    name: str


class AdmissionChecksStrategy(CustomPart):
    """The admission checks of a queue."""

    admission_checks: tuple[AdmissionCheckRule, ...] = ()


class ClusterQueueSpec(CustomPart):
    """The flavors, quotas and policies of a queue."""

    cohort_name: str = Field(default="", validation_alias=AliasChoices("cohortName", "cohort"))
    resource_groups: tuple[ResourceGroup, ...] = ()
    fair_sharing: FairSharing | None = None
    namespace_selector: LabelSelector | None = None
    queueing_strategy: Literal["StrictFIFO", "BestEffortFIFO"] = "BestEffortFIFO"
    flavor_fungibility: FlavorFungibility = shared(FlavorFungibility)
    preemption: QueuePreemption = shared(QueuePreemption)
    stop_policy: StopPolicy = "None"
    admission_checks: Texts = ()
    admission_checks_strategy: AdmissionChecksStrategy = shared(AdmissionChecksStrategy)

    @property
    def has_quotas(self) -> bool:
        """Whether the input includes the quotas."""
        return all(flavor.resources for group in self.resource_groups for flavor in group.flavors)


class ClusterQueueStatus(CustomPart):
    """A queue's status, which has `fair_sharing` only if Kueue's configuration enables it."""

    fair_sharing: FairSharing | None = None


class ClusterQueue(ClusterResource):
    """A pool of flavors."""

    api_version: str = _VERSION
    kind: str = "ClusterQueue"
    spec: ClusterQueueSpec = shared(ClusterQueueSpec)
    status: ClusterQueueStatus = shared(ClusterQueueStatus)


class WorkloadPriorityClass(ClusterResource):
    """A priority for queueing and preemption, apart from that of the pods."""

    api_version: str = _VERSION
    kind: str = "WorkloadPriorityClass"
    value: Int32 = 0
