"""The plan document: a round's decisions in the JSON output format.

Models are frozen; ``model_dump(by_alias=True)`` is the output of `kubestow solve -o json`. Every value is
reported with its bound (`Tier`).

The objective is a list of *tiers* that are compared in order, such as the number of pods placed at each
priority. *Greedy* is the reproduction of kube-scheduler, which serves as the baseline. The documents of
`kubestow compare`, which contain plans, are defined here too.
"""

from collections.abc import Container, Iterable
from itertools import groupby
from typing import Any, Literal

from pydantic import Field, SerializerFunctionWrapHandler, model_serializer

from .budget_precondition import BudgetPrecondition
from .certificate import Certificate
from .node_precondition import NodePrecondition
from .pending import PendingCause
from .plan_model import DocumentModel, PlanModel, SparseModel
from .plan_objects import PlanObjects
from .search_point import SearchPoint

Sense = Literal["max", "min"]


Proof = Literal["counted", "certified", "solver only"]
"""The evidence for a bound (docs/proof.md)."""


class Tier(SparseModel):
    """One tier of the lexicographic objective (docs/model.md), most important first in a plan.

    `bound` holds given the values of the higher tiers; it is null if none was proven, as for greedy.
    `proof` is the evidence for the bound. `checked` is false if the check of a proof did not finish.
    """

    omitted_if_none = ("proof", "checked")

    name: str
    sense: Sense
    value: int
    bound: int | None
    proven: bool
    proof: Proof | None = None
    checked: Literal[False] | None = None


class Step(PlanModel):
    """One step of the plan; exactly one of `bind`, `mark`, `leave` and `deallocate` is set.

    `bind` binds a pod to `node`, `mark` requests a victim's eviction, `leave` waits until it is gone, and
    `deallocate` releases a ResourceClaim's devices.
    """

    is_instruction = True
    bind: str | None = None
    node: str | None = None
    mark: str | None = None
    leave: str | None = None
    deallocate: str | None = None

    @model_serializer
    def _only_what_is_set(self) -> dict[str, str]:
        return {name: value for name, value in vars(self).items() if value is not None}


class Binding(PlanModel):
    """A pod that can be bound now: after the earlier bindings, and before any victim is evicted."""

    pod: str
    node: str


class Nomination(SparseModel):
    """A pod that cannot be bound yet.

    `victims` are evicted for this pod. If it has none, `waits_for` names other pods' victims that must leave
    first, or nominated pods that must be bound first. The field is optional.
    """

    omitted_if_none = ("waits_for",)

    pod: str
    node: str
    victims: tuple[str, ...] = ()
    waits_for: tuple[str, ...] | None = None


class Eviction(PlanModel):
    """A running pod that is evicted for `preemptor`.

    `violates` lists the PodDisruptionBudgets that the eviction violates, given the order of the steps.
    """

    pod: str
    node: str
    preemptor: str | None
    violates: tuple[str, ...] = ()


class Placement(PlanModel):
    """The topology domain assigned to a pod group; `scheduled` counts new members."""

    pod_group: str
    key: str
    domain: str
    scheduled: int


class CompositePlacement(PlanModel):
    """The topology domain assigned to a composite pod group; `scheduled` counts new members."""

    composite_pod_group: str
    key: str
    domain: str
    scheduled: int


class Fallback(PlanModel):
    """A DoNotSchedule constraint whose fallback criteria all hold for the pod (KEP-3990).

    `applied` is true if the pod needs the fallback: its binding exceeds `max_skew`, or its node lacks the
    key. `skew` is measured at its binding, and is null if the pod is unscheduled or has no domain.
    """

    pod: str
    topology_key: str
    criteria: tuple[str, ...]
    applied: bool
    skew: int | None
    max_skew: int


class Unschedulable(PlanModel):
    """An unscheduled pod, with kube-scheduler's message for the plan's final state."""

    pod: str
    message: str
    blocked_by: tuple[str, ...] = ()


class MethodStats(PlanModel):
    """One search method's time and turns, and how often it improved the plan or a bound.

    Seconds are summed over threads and independent components. Under a work limit they are work units.
    """

    name: str
    seconds: float
    turns: int
    plans: int
    bounds: int


class Stats(PlanModel):
    """How the plan was computed and verified.

    `admissible` is false only if greedy wasted an eviction, evicted a pod that it had bound, or evicted part
    of a group that must be evicted as a whole. `interrupted` is true after Ctrl-C. `wall_seconds` covers
    loading through replay, but not start-up or output. `progress` records incumbents and bounds over time,
    and `methods` the work of each search method. Both are omitted if no search was needed.
    """

    wall_seconds: float = 0.0
    variables: int = 0
    constraints: int = 0
    verified: bool = False
    admissible: bool = True
    interrupted: bool = False
    progress: tuple[SearchPoint, ...] = ()
    methods: tuple[MethodStats, ...] = ()

    @model_serializer(mode="wrap")
    def _omit_empty_search_records(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        document: dict[str, Any] = write(self)
        for name in ("progress", "methods"):
            if not getattr(self, name):
                document.pop(name, None)
        return document


Rights = Literal["full", "kube-scheduler"]
"""The preemptions that the optimum may make: any admissible one, or only kube-scheduler's (docs/model.md)."""


Disruption = Literal["greedy", "any"]
"""The harm that the optimum may do to PDBs and protected pods: at most greedy's, or any (docs/model.md)."""


class DisruptionLimits(PlanModel):
    """Greedy's evictions of each PDB that it exceeds, and its protected victims. A plan may do the same."""

    pdb_evictions: dict[str, int] = Field(default_factory=dict)
    protected_victims: tuple[str, ...] = ()


class Limits(SparseModel):
    """The round's eviction limits; null or an empty list means no limit.

    `rights` is omitted if full, and `disruption` under `--disruption any` or if no pod may be evicted.
    """

    omitted_if_none = ("rights", "disruption")

    max_evictions: int | None = None
    max_violations: int | None = None
    never_evict: tuple[str, ...] = ()
    rights: Literal["kube-scheduler"] | None = None
    disruption: DisruptionLimits | None = None


class UnmetSoftConstraints(PlanModel):
    """How many newly placed pods miss each kind of soft constraint."""

    node_affinity: int
    taints: int
    pod_affinity: int
    pod_anti_affinity: int
    topology_spread: int

    @property
    def total(self) -> int:
        """The sum over the kinds."""
        return sum(count for _, count in self)


class ExposedWorkload(SparseModel):
    """A workload whose several replicas all run on one `node`, or in one `zone` of several, or both."""

    omitted_if_none = ("node", "zone")

    workload: str
    replicas: int
    node: str | None = None
    zone: str | None = None


class Exposure(PlanModel):
    """The workloads that get a pod, have several, and would go down with one node or with one zone."""

    single_node: int = 0
    single_zone: int = 0
    workloads: tuple[ExposedWorkload, ...] = ()

    @classmethod
    def of(cls, workloads: Iterable[ExposedWorkload]) -> Exposure:
        """Count some workloads, and list those on one node first."""
        listed = tuple(sorted(workloads, key=lambda each: (each.node is None, each.workload)))
        on_node, in_zone = sum(bool(each.node) for each in listed), sum(bool(each.zone) for each in listed)
        return cls(single_node=on_node, single_zone=in_zone, workloads=listed)

    @property
    def counts(self) -> tuple[int, int]:
        """The two counts, the more serious first."""
        return self.single_node, self.single_zone


class WithoutViolations(PlanModel):
    """The best plan found with `--max-violations 0`, and whether it is proven optimal under that limit.

    `first_difference` is the first `scheduled` tier in which it differs; it places `loss` fewer pods there.
    """

    scheduled: int
    evictions: int
    proven: bool
    first_difference: str | None
    loss: int


class Losses(PlanModel):
    """A plan's excess over greedy in violations, evictions and broken gangs, and its lack of running pods.

    `first_difference` is the tier whose gain they pay for, if any, and `gain` its distance from greedy's.
    """

    violations: int
    evictions: int
    running_pods: int
    broken_gangs: int = 0
    first_difference: str | None = None
    gain: int = 0


class BrokenGang(PlanModel):
    """A running gang that a plan's evictions leave with fewer `members` than its `min_count`."""

    pod_group: str
    members: int
    min_count: int


Protection = Literal["static", "daemonSet", "notSafeToEvict", "doNotDisrupt", "noController"]
"""Why a running pod is protected from eviction by default (docs/model.md)."""


class ProtectedVictim(PlanModel):
    """A protected pod that a plan evicts."""

    pod: str
    protection: Protection


class ExtraRight(PlanModel):
    """The placed pods of one priority that rely on a `right` which kube-scheduler lacks (docs/model.md)."""

    right: str
    priority: int
    pods: tuple[str, ...]


class GreedyVariant(PlanModel):
    """The tier values of greedy with one change.

    For `scoring`, it has NodeResourcesFit's `strategy` and `resources`, and otherwise a random `seed`.
    """

    change: Literal["scoring", "ties", "order"]
    strategy: str | None = None
    resources: tuple[str, ...] = ()
    seed: int | None = None
    values: dict[str, int] = {}
    admissible: bool = True
    exceeds_limits: bool = False


class Plan(DocumentModel):
    """The result of one scheduling round (docs/output.md).

    `objects` has the data needed to apply the plan. A stored plan may lack it, or `exposure`.
    `limits` is omitted if evictions were unlimited. Only a comparison's plans have `unmet_soft_constraints`.
    `pending_causes` groups the unscheduled pods of `solve`, and of greedy in `compare`, by root cause. Their
    optimal plan has `without_violations` if it violates a PodDisruptionBudget, and `extra_rights`; if those
    could not be counted in time, it has `extra_rights_unknown` instead. That of `solve` has its `losses`.
    The plans of `solve` and `compare` list their `broken_gangs` and their `protected_victims`.
    A plan with victims has `immediate_bindings` if they are valid before any victim leaves.
    A plan that is a run of greedy with other settings, ties or order names that `greedy_variant`.
    kube-scheduler can put none of the plan's pods on the `open_nodes` while the plan is applied.
    Greedy's plan names the `other_systems`, such as Kueue, that decide on its pods in the real cluster.
    A given plan may use the quota of `released_jobs`, which Kueue has evicted; it is then inadmissible.
    """

    instance: str
    scheduler: Literal["optimal", "greedy", "given"]
    status: Literal["OPTIMAL", "FEASIBLE"]
    tiers: tuple[Tier, ...]
    steps: tuple[Step, ...] = ()
    bindings: tuple[Binding, ...] = ()
    nominations: tuple[Nomination, ...] = ()
    immediate_bindings: bool = False
    evictions: tuple[Eviction, ...] = ()
    allocations: tuple[dict[str, Any], ...] = ()
    placements: tuple[Placement, ...] = ()
    composite_placements: tuple[CompositePlacement, ...] = ()
    fallbacks: tuple[Fallback, ...] = ()
    unschedulable: tuple[Unschedulable, ...] = ()
    pending_causes: tuple[PendingCause, ...] = ()
    without_violations: WithoutViolations | None = None
    extra_rights: tuple[ExtraRight, ...] = ()
    extra_rights_unknown: bool = False
    losses: Losses | None = None
    broken_gangs: tuple[BrokenGang, ...] = ()
    protected_victims: tuple[ProtectedVictim, ...] = ()
    limits: Limits | None = None
    weight_by: str = ""
    certificates: tuple[Certificate, ...] = ()
    stats: Stats
    objects: PlanObjects | None = None
    unmet_soft_constraints: UnmetSoftConstraints | None = None
    exposure: Exposure | None = None
    preconditions: tuple[NodePrecondition, ...] = ()
    budget_preconditions: tuple[BudgetPrecondition, ...] = ()
    open_nodes: tuple[str, ...] = ()
    other_systems: tuple[str, ...] = ()
    released_jobs: tuple[str, ...] = ()
    greedy_variant: GreedyVariant | None = None

    omitted_if_empty = (
        "greedy_variant",
        "immediate_bindings",
        "other_systems",
        "released_jobs",
        "limits",
        "weight_by",
        "certificates",
        "preconditions",
        "budget_preconditions",
        "open_nodes",
        "unmet_soft_constraints",
        "exposure",
        "pending_causes",
        "without_violations",
        "extra_rights",
        "extra_rights_unknown",
        "losses",
        "broken_gangs",
        "protected_victims",
    )

    def valid_releases(self) -> tuple[str, ...]:
        """Return the `released_jobs` that a replay accepts: only those of a given, inadmissible plan."""
        return self.released_jobs if self.scheduler == "given" and not self.stats.admissible else ()

    def vector(self) -> tuple[int, ...]:
        """Tier values with `max` tiers negated: the lexicographically smaller vector is the better one."""
        return tuple(-t.value if t.sense == "max" else t.value for t in self.tiers)

    def asked(self) -> list[Step]:
        """Return the steps in the order in which they are sent to an API server."""
        return in_request_order(self.steps, {e.pod for e in self.evictions if e.violates})

    def placed(self) -> dict[str, str]:
        """Pod -> node of every pod that the plan places, bound or nominated."""
        places = {b.pod: b.node for b in self.bindings}
        places.update((n.pod, n.node) for n in self.nominations)
        return places


def in_request_order(steps: Iterable[Step], violating: Container[str | None]) -> list[Step]:
    """Return the steps in the order in which they are sent to an API server.

    Among consecutive eviction requests (`mark` steps), those within their PDBs come first. The Eviction API
    grants requests in order, and no filter runs between them.
    """
    ordered: list[Step] = []
    for are_marks, run in groupby(steps, key=lambda step: step.mark is not None):
        group = list(run)
        ordered += sorted(group, key=lambda step: step.mark in violating) if are_marks else group
    return ordered


class ComparedTier(SparseModel):
    """One tier of both schedulers side by side."""

    omitted_if_none = ("proof", "checked")

    name: str
    sense: Sense
    optimal: int
    bound: int | None
    proven: bool
    greedy: int
    proof: Proof | None = None
    checked: Literal[False] | None = None


class ComparedPod(PlanModel):
    """A pod that the two schedulers place differently; null means unscheduled."""

    pod: str
    greedy: str | None
    optimal: str | None


class ReliantPod(PlanModel):
    """A pod that the optimum places by preemption, and its node without evictions (null if none)."""

    pod: str
    optimal: str
    without_evictions: str | None


class WithoutEvictions(PlanModel):
    """The best plan without evictions, and its outcome for the pods that otherwise preempt."""

    plan: Plan
    pods: tuple[ReliantPod, ...]


class Hindsight(PlanModel):
    """The result of `compare --reschedule`.

    `rescheduled` are the running pods treated as pending. The best plan places the `admitted` pods, which are
    pending today, but not the `displaced`, which run today. Today's running pods use `nodes_used` nodes and
    fit on `nodes_sufficient`; DaemonSet, mirror and terminating pods do not count.
    """

    rescheduled: tuple[str, ...]
    admitted: tuple[str, ...]
    displaced: tuple[str, ...]
    nodes_used: int
    nodes_sufficient: int


class RunningPods(SparseModel):
    """The number of pods of one priority that run before the round, and after each plan."""

    omitted_if_none = ("equal_rights",)

    priority: int
    before: int
    optimal: int
    greedy: int
    equal_rights: int | None = None


class GreedyVariants(PlanModel):
    """The other runs of greedy that ended within their share of the limit."""

    runs: tuple[GreedyVariant, ...]


class Comparison(DocumentModel):
    """The document of `kubestow compare`.

    `without_evictions`, `given` (an external or today's placement) and `hindsight` appear only on request.
    If the optimum has `extra_rights`, `equal_rights` is the best plan found with kube-scheduler's own.
    """

    optimal: Plan
    greedy: Plan
    tiers: tuple[ComparedTier, ...]
    first_difference: str | None
    pods: tuple[ComparedPod, ...]
    running: tuple[RunningPods, ...] = ()
    without_evictions: WithoutEvictions | None = None
    given: Plan | None = None
    hindsight: Hindsight | None = None
    greedy_variants: GreedyVariants | None = None
    equal_rights: Plan | None = None

    omitted_if_empty = (
        "running",
        "without_evictions",
        "given",
        "hindsight",
        "greedy_variants",
        "equal_rights",
    )


PodChange = Literal["starts", "waits", "moves", "evicted", "spared"]
"""The effect of an upgrade on a pod.

`starts`: it is now placed. `waits`: it is now pending. `moves`: it gets another node. `evicted` and `spared`:
only the new release, or only the old one, evicts it.
"""


class ChangedTier(PlanModel):
    """One tier of the greedy baseline under two releases."""

    name: str
    sense: Sense
    before: int
    after: int


class ChangedPod(PlanModel):
    """A pod that two releases treat differently; null means unscheduled."""

    pod: str
    before: str | None
    after: str | None
    change: PodChange


class Upgrade(DocumentModel):
    """The document of `kubestow compare --against`: greedy's plans before and after an upgrade."""

    kube_version: str
    against: str
    before: Plan
    after: Plan
    tiers: tuple[ChangedTier, ...]
    first_difference: str | None
    pods: tuple[ChangedPod, ...]
