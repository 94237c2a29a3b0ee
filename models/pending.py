"""The parts of result documents that explain why pods stay pending."""

from collections.abc import Iterable, Iterator
from typing import Any, Final, Literal

from .fact_rules import FactRule
from .plan_model import DocumentModel, PlanModel, SparseModel, VerdictCondition

MAX_NAMES: Final = 3
"""The number of objects that a cause names."""

CauseKind = Literal[
    "held",
    "quota",
    "rejected",
    "nodes",
    "size",
    "capacity",
    "pinned",
    "constraint",
    "gang",
    "terminating",
    "order",
]
"""The kinds of root causes (docs/explain.md). The pods:

- `held`: are not tried, because of a scheduling gate, another scheduler or an incomplete group.
- `quota`: exceed the quota of a queue.
- `rejected`: fail before any node is tried, as with a missing claim.
- `nodes`: have no eligible node.
- `size`: are larger than every eligible node.
- `capacity`: find too little free capacity.
- `pinned`: need one particular node, which is full.
- `constraint`: are kept off free capacity by spread, affinity, ports or volumes.
- `gang`: fit alone, but not as a group.
- `terminating`: wait for terminating or nominated pods.
- `order`: are placed by a better plan than kube-scheduler's, in which no pod of their priority waits instead.
"""


def first_names(names: Iterable[str], total: int = 0, separator: str = ", ") -> str:
    """List the first few distinct names, and count the others, which may be part of a `total`."""
    distinct = list(dict.fromkeys(names))
    others = max(total, len(distinct)) - MAX_NAMES
    return separator.join(distinct[:MAX_NAMES]) + (f" and {others} more" if others > 0 else "")


class SuggestedStep(SparseModel):
    """One step: its kind, the object and field that it changes, its cost, and any `loss` of a rule.

    `supplies` is set if it gives a rule what that lacks, such as a further zone.
    """

    omitted_if_none = ("loss", "supplies")

    kind: str
    object: str
    text: str
    cost: int
    loss: str | None = None
    supplies: bool | None = None


class Fact(SparseModel):
    """The rule that decides a cause. docs/reference/facts.md lists the rules and their `values`.

    Attributes
    ----------
    objects : tuple of str
        Names that may differ between the pods of one cause, such as their claims.
    scope : Fact or None
        The rule that leaves the pods only some nodes, such as a volume's zone.
    also : tuple of Fact
        The facts that explain this one, or suggest a remedy.
    """

    omitted_if_none = ("scope",)

    rule: FactRule
    objects: tuple[str, ...] = ()
    values: dict[str, str | int] = {}
    scope: Fact | None = None
    also: tuple[Fact, ...] = ()

    def tree(self) -> Iterator[Fact]:
        """Yield this fact and all its further ones."""
        yield self
        for further in self.also:
            yield from further.tree()


class Amount(PlanModel):
    """A resource that a node lacks, in millicores, bytes or units; `total_free` sums the eligible nodes."""

    resource: str
    needed: int
    free: int
    allocatable: int
    total_free: int


class Holder(PlanModel):
    """A pod, or the `pods` of a namespace, with the amount that they request on a node."""

    name: str
    amount: int
    pods: int = 1
    terminating: bool = False


class Rejection(PlanModel):
    """A filter that rejects a node, and the unmet requirements, as `explain POD` lists them.

    `holders` request most of the resource that a cause's `second` node lacks.
    """

    node: str
    plugin: str
    missing: tuple[dict[str, Any], ...]
    holders: tuple[Holder, ...] = ()


class NoPreemption(PlanModel):
    """Why a pod does not preempt.

    It is its `policy`, or no pod has a lower `priority`, or those that have hold `too-little`, or they are
    `guarded`: only the priority `guard` may violate their `budgets`.
    """

    reason: Literal["policy", "priority", "too-little", "guarded"]
    priority: int
    victims: tuple[str, ...] = ()
    budgets: tuple[str, ...] = ()
    guard: int | None = None


class GangSize(PlanModel):
    """How many more members a group needs, and for how many there is capacity, within a domain of `key`."""

    group: str
    needed: int
    fitting: int
    key: str = ""


class PartialGang(PlanModel):
    """So many `members` of a group on nodes, in a `domain` such as `rack=a`, where some may be `running`."""

    group: str
    members: int
    domain: str = ""
    running: tuple[str, ...] = ()


class CauseDetails(SparseModel):
    """The numbers of a cause, for one of its pods.

    Attributes
    ----------
    nearest : Rejection or None
        The one of the `candidates` nodes that comes closest to taking the pod.
    amounts, holders
        What that node lacks, the scarcest resource first, and who requests most of that one.
    second : Rejection or None
        A node that satisfies the deciding rule, and the other rule that excludes it.
    facts : tuple of Fact
        Further objects to look at, such as a tainted device.
    beside : PartialGang or None
        Set if the numbers are those of a member that fails once others of its group are placed.
    """

    omitted_if_none = ("nearest", "second", "preemption", "gang", "beside")

    pod: str
    candidates: int
    nearest: Rejection | None = None
    amounts: tuple[Amount, ...] = ()
    holders: tuple[Holder, ...] = ()
    second: Rejection | None = None
    preemption: NoPreemption | None = None
    gang: GangSize | None = None
    facts: tuple[Fact, ...] = ()
    beside: PartialGang | None = None


class Stall(PlanModel):
    """A rollout that can stop with `updated` of its `desired` pods on the new template."""

    workload: str
    updated: int
    desired: int


class Manager(PlanModel):
    """The topmost `object` on which to make a change, and why a direct edit may not hold.

    The edited object is `owned` by it, or it is `queued` by a system such as Kueue, or it is `paused`,
    or its requests are `autoscaled`.
    """

    object: str
    reason: Literal["owned", "queued", "paused", "autoscaled"]


class Fix(SparseModel):
    """A change for `subject`, after which kube-scheduler `places` so many of a cause's pods.

    `partial` is true if the input lacks pods that may hold the capacity. Only an unconfirmed change
    has `stalls` or a `manager`, or `needs_plan` because kube-scheduler would choose other nodes. `conditions`
    are those that the change adds to the answer's. The nodes `cordoned` must be so while pods move.
    The `displaced` pods, which kube-scheduler would have placed, stay pending instead, and preempting the
    `evicted` ones `violates` some PDBs.
    """

    omitted_if_none = ("manager",)

    subject: str
    steps: tuple[SuggestedStep, ...]
    places: int
    evicted: tuple[str, ...] = ()
    kubectl: tuple[str, ...] = ()
    partial: bool = False
    stalls: tuple[Stall, ...] = ()
    conditions: tuple[VerdictCondition, ...] = ()
    needs_plan: bool = False
    cordoned: tuple[str, ...] = ()
    manager: Manager | None = None
    displaced: tuple[str, ...] = ()
    violates: tuple[str, ...] = ()

    @property
    def works(self) -> bool:
        """Whether it places pods and its rollouts complete, provided that any `manager` accepts it."""
        return self.places > 0 and not self.stalls


class ConflictRule(PlanModel):
    """One rule of a minimal conflict, as in the `core` of `explain --why`."""

    kind: str
    object: str
    text: str


class PendingCause(SparseModel):
    """A root cause, the pods that it keeps pending, and their fixes. The `remedy` has not been tried.

    `text` and `remedy` put `fact` into words. `fixes` is None unless the search for them gave an answer.
    `unconfirmed` is the best change that is no fix, if it is worth checking; `unconfirmed_first` is set if it
    works and ranks before the fixes. `conflict` has the rules that together keep its first workload pending,
    if they were proven.
    """

    sentence_field = "text"
    omitted_if_none = ("remedy", "fact", "details", "fixes", "unconfirmed", "unconfirmed_first", "conflict")

    kind: CauseKind
    text: str = ""
    pods: tuple[str, ...]
    remedy: str | None = None
    fact: Fact | None = None
    details: CauseDetails | None = None
    fixes: tuple[Fix, ...] | None = None
    unconfirmed: Fix | None = None
    unconfirmed_first: bool | None = None
    conflict: tuple[ConflictRule, ...] | None = None


ObservationKind = Literal[
    "rejected", "different", "error", "untried", "provisioning", "preempted", "uncreated"
]
"""What the cluster recorded, and the prediction does not show. The pods:

- `rejected`: fit, but their scheduler found no node.
- `different`: stay pending, but their scheduler gave another reason. For both, `objects` are unbound claims.
- `error`: have a scheduling error.
- `untried`: have no verdict; `objects` are the scheduler's pods that are not ready.
- `provisioning`: wait for the provisioner `source` to create the volumes of the claims `objects`.
- `preempted`: replace the preempted pods `objects`.
- `uncreated`: do not exist, as the workloads `objects` fail to create them.
"""


class Observation(SparseModel):
    """Something that the cluster recorded about some pods.

    `message` is the cluster's own, for the first pod, and `seconds` its age. `requests` are that pod's, of
    the resources that the message calls insufficient. `likely` is the probable reason for a difference: the
    input is `partial`, the nodes have `changed`, or the verdict is `stale`.
    """

    omitted_if_none = ("seconds", "likely")

    kind: ObservationKind
    pods: tuple[str, ...] = ()
    objects: tuple[str, ...] = ()
    source: str = ""
    message: str = ""
    requests: dict[str, int] = {}
    seconds: int | None = None
    likely: Literal["partial", "changed", "stale"] | None = None


class IneffectiveSelector(PlanModel):
    """A workload's rule that counts none of its replicas, and their numbers in the fullest domains.

    `selector` is None if the rule has none.
    """

    workload: str
    rule: Literal["topology spread", "pod affinity", "pod anti-affinity"]
    topology_key: str
    selector: str | None
    pods: tuple[str, ...]
    counts: tuple[int, ...]


class BrokenRule(PlanModel):
    """Running `pods` of a workload that a `plugin` would now reject on their nodes, and why for the first."""

    workload: str
    plugin: str
    pods: tuple[str, ...]
    text: str


class StartingPods(PlanModel):
    """Pods that have a node but have not started, and why. `message` is the kubelet's, for the first pod."""

    text: str
    pods: tuple[str, ...]
    message: str = ""


class Victim(PlanModel):
    """A pod that kube-scheduler preempts, and the PodDisruptionBudgets that this `violates`."""

    pod: str
    node: str
    preemptor: str | None
    violates: tuple[str, ...] = ()


class PendingSummary(DocumentModel):
    """`kubestow explain` without a pod: why kube-scheduler leaves pods pending.

    kube-scheduler places `scheduled` of the `pending` pods, with `evictions` victims. Each remaining pod is
    listed under one of the `causes`. `complete` is false if a better order, which the search did not find,
    might place more. `interrupted` is true after Ctrl-C. The `starting` pods are not counted as pending.
    """

    omitted_if_empty = ("starting", "observations", "ineffective_selectors", "victims", "broken_rules")

    instance: str
    pending: int
    scheduled: int
    evictions: int
    causes: tuple[PendingCause, ...]
    complete: bool
    interrupted: bool = False
    starting: tuple[StartingPods, ...] = ()
    observations: tuple[Observation, ...] = ()
    ineffective_selectors: tuple[IneffectiveSelector, ...] = ()
    victims: tuple[Victim, ...] = ()
    broken_rules: tuple[BrokenRule, ...] = ()
