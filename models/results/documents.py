"""Schemas of the documents that commands write as plain dictionaries, such as traces and explanations.

The models are not instantiated, because a large trace has hundreds of millions of values.
`tests/models/results/test_schemas.py` validates the output against these schemas. A field whose default is
None is omitted if unset.

The documents, each preceded by its parts, are `Trace`, `Explanation`, `HintVerdict`, `QueueReplay`,
`SimulationSummary`, `WhyAnswer` and `Checked`. *Greedy* is the simulated kube-scheduler.
"""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from ..plan import Limits, Sense
from ..plan_model import DocumentModel, PlanModel
from .simulated_jobs import SimulatedJobs


class Verdict(PlanModel):
    """A plugin's rejection of one node, or of the pod on all nodes."""

    plugin: str
    code: str
    reasons: list[str]


class TracedClaim(PlanModel):
    """The devices of a claim that a cycle allocated, as in a plan's `allocations`."""

    claim: str
    devices: list[dict[str, Any]]


class TracedCycle(PlanModel):
    """One pod's scheduling cycle in the greedy baseline."""

    pod: str
    pre_filter: Verdict | None = None
    filter: dict[str, Verdict]
    feasible: list[str]
    scores: dict[str, dict[str, int]] | None = None
    totals: dict[str, int] | None = None
    result: str
    node: str | None
    victims: list[str]
    pdb_violations: int
    allocations: list[TracedClaim] | None = None
    deallocated: list[str] | None = None
    message: str | None = None
    error: bool | None = None
    cleared_nominations: list[str] | None = None
    pod_group: str | None = None
    placement: str | None = None


class TracedMember(PlanModel):
    """A member of a pod group in one placement."""

    pod: str
    node: str | None
    permit: str | None = None
    requires_preemption: bool | None = None
    message: str | None = None


class TracedPlacement(PlanModel):
    """A placement of a pod group that was tried."""

    name: str
    nodes: list[str]
    status: str
    members: list[TracedMember]
    message: str | None = None
    scores: dict[str, int] | None = None
    total: int | None = None


class TracedPreemption(PlanModel):
    """The outcome of a pod group's preemption, and the number of trials it took."""

    code: str
    message: str | None = None
    tries: int


class TracedTreeGroup(PlanModel):
    """The outcome of one group of a tree, which is named by `pod_group` or by `composite_pod_group`."""

    pod_group: str | None = None
    composite_pod_group: str | None = None
    placement: str | None
    status: Literal["Success", "Unschedulable", "Error"]
    message: str | None = None


class TracedGroup(PlanModel):
    """The scheduling cycle of a pod group, or of a tree of groups.

    Instead of `pod_group`, a tree has its root in `composite_pod_group`, and those tried in `groups`.
    """

    pod_group: str | None = None
    composite_pod_group: str | None = None
    groups: list[TracedTreeGroup] | None = None
    pods: list[str]
    placements: list[TracedPlacement]
    placement: str | None
    result: str
    reason: str | None = None
    message: str | None = None
    preemption: TracedPreemption | None = None
    victims: list[str]


class Trace(DocumentModel):
    """`kubestow trace`: one pass over the pending pods, plus groups and gated pods if there are groups."""

    version: int
    cycles: list[TracedCycle]
    groups: list[TracedGroup] | None = None
    gated: list[str] | None = None


class ExplainedVictim(PlanModel):
    """A pod that preemption would evict on a node."""

    pod: str
    priority: int


class ExplainedPreemption(PlanModel):
    """Preemption on one node: `reasons` if it does not help, and the other fields if it does."""

    helps: bool
    reasons: list[str] | None = None
    guard: int | None = None  # the priority that could evict the guarded pods there
    victims: list[ExplainedVictim] | None = None
    violations: int | None = None
    chosen: bool | None = None


class ExplainedRejection(PlanModel):
    """A filter that rejects a node; each entry of `missing` has `what`, `text` and specific figures."""

    plugin: str
    code: str
    reasons: list[str]
    missing: list[dict[str, Any]]


class ExplainedNode(PlanModel):
    """A node's scores if the pod fits, or else its rejections, starting with kube-scheduler's."""

    node: str
    fits: bool
    scores: dict[str, int] | None = None
    total: int | None = None
    chosen: bool | None = None
    plugin: str | None = None
    code: str | None = None
    reasons: list[str] | None = None
    missing: list[dict[str, Any]] | None = None
    also: list[ExplainedRejection] | None = None  # the rejections by filters after the first
    nominated: list[str] | None = None
    preemption: ExplainedPreemption | None = None
    terminating: list[str] | None = None


class Explanation(DocumentModel):
    """`kubestow explain`: why a pod is placed on its node, or stays pending.

    `causes` are the underlying causes of the message. Each has a `kind`, `nodes`, `text` and fields specific
    to its kind.
    """

    instance: str
    pod: str
    priority: int
    place: int | None  # the pod's position in the queue
    queue: int  # the length of the queue
    result: str
    node: str | None
    message: str
    gates: list[str] | None = None  # the scheduling gates of a pod that is `gated`
    pod_group: str | None = None
    placement: str | None = None
    root_cause: dict[str, str] | None = None  # the `kind`, `rule`, `text` and `remedy` of a cause
    observations: list[dict[str, Any]] | None = None  # each is an `Observation`
    victims: list[str] | None = None  # preempted for the pod or its group
    causes: list[dict[str, Any]]
    nodes: list[ExplainedNode]


class HintVerdict(DocumentModel):
    """`kubestow hints`: the result of one case, printed as one line."""

    id: str
    events: list[str]
    registered: bool
    hint: str


class QueueStep(PlanModel):
    """A script step, with its original fields and the queue's contents afterwards."""

    at: float
    op: str
    auto: bool | None = None
    events: list[str] | None = None
    popped: str | None = None
    popped_from: str | None = None
    popped_with: list[str] | None = None
    active: list[str]
    backoff: list[str]
    unschedulable: list[str]
    gated: list[str]
    in_flight: list[str]
    backoff_expiration: dict[str, float]
    # For each queued pod: its attempts, those that found it unschedulable, and its consecutive errors.
    counts: dict[str, tuple[int, int, int]]


class QueueReplay(DocumentModel):
    """A `kubestow queue` script, with its original fields and the queue's state after each step."""

    trace: list[QueueStep]


class SimulatedPods(PlanModel):
    """Pods created without a node, including replacements, by outcome."""

    created: int
    scheduled: int
    waiting: int
    deleted: int


class Waits(PlanModel):
    """Seconds that the jobs waited; null if none arrived."""

    p50: float | None
    p99: float | None
    max: float | None


class Attempts(PlanModel):
    """Numbers of scheduling cycles, in total and without a placement."""

    total: int
    wasted: int


class MeanWaitBound(DocumentModel):
    """No scheduler has a lower mean wait without evictions. `unschedulable` jobs can never start."""

    mean_seconds: float
    proven: bool
    unschedulable: int
    rivals: tuple[str, ...] = ()


class HintCounts(PlanModel):
    """How often a queueing hint was consulted, returned `Queue`, and was actually executed."""

    asked: int
    queue: int
    run: int


class SampledTier(PlanModel):
    """A user's tier over time: its value at each of `seconds`, and the mean of those."""

    sense: Sense
    mean: float
    seconds: list[float]
    values: list[int]


class SimulatedRun(PlanModel):
    """Totals of one scheduler's run."""

    seconds: float
    jobs: SimulatedJobs | None = None
    pods: SimulatedPods
    time_to_schedule: Waits
    attempts: Attempts
    evictions: int
    violations: int
    fallbacks: int
    node_hours: float
    rounds: int
    proven_rounds: int | None = None
    knows_run_times: bool | None = None
    wait_bound: MeanWaitBound | None = None
    wait_above_bound_seconds: float | None = None
    hints: HintCounts
    notes: list[str]
    tiers: dict[str, SampledTier] | None = None


class SimulationSummary(DocumentModel):
    """`kubestow simulate`: the totals of each scheduler's run."""

    scenario: str
    title: str
    seconds: float
    seed: int
    warm_up_seconds: float | None = None
    runs: dict[str, SimulatedRun]


class CheckedClaim(PlanModel):
    """A statement that a document makes; `holds` is null if it was not checked."""

    claim: str
    holds: bool | None
    how: str


class PlanEvidence(PlanModel):
    """A plan's steps and device allocations, which `check` replays."""

    steps: list[dict[str, Any]]
    allocations: list[dict[str, Any]]


class WithoutRule(PlanEvidence):
    """A plan that places the pods once one rule of the core is removed.

    `others` says whether the rules outside the core still apply (`standing`) or are removed too (`lifted`).
    """

    others: Literal["standing", "lifted"]
    placed: dict[str, str]
    evicted: list[str]


class CoreRule(PlanModel):
    """A rule of a core, which is a minimal set of rules that keep the pods pending.

    `counts` applies to spread constraints.
    """

    key: str | None = None  # identifies the rule for `check`, whatever its `text`
    origin: str | None = None  # the object of another system that imposes the rule
    kind: str
    object: str
    field: str
    text: str
    location: str | None = None
    facts: dict[str, Any]
    counts: dict[str, Any] | None = None
    without: WithoutRule


class WhyProof(PlanModel):
    """Why no plan places the pods: totals by node or domain, or a solver proof (docs/explain.md)."""

    kind: Literal["counting", "countingByDomain", "search"]
    staying: list[str] | None = None
    nodes: list[dict[str, Any]] | None = None
    key: str | None = None
    domains: list[dict[str, Any]] | None = None


class WhyCore(PlanModel):
    """Another minimal set of blocking rules, and its proof."""

    core: list[CoreRule]
    proof: WhyProof


class WhyTier(PlanModel):
    """The first tier that placing the pods worsens: its optimal value, and its best value with them.

    `proven` says that both values are optimal, so the cost is exact. `certain` is weaker: the bounds show
    that there is some cost.
    """

    name: str
    sense: Literal["max", "min"]
    best: int
    best_bound: int | None
    with_: int = Field(alias="with")
    with_bound: int | None
    proven: bool
    certain: bool | None = None


class WhyAnswer(DocumentModel):
    """`kubestow explain --why`; the fields present depend on `answer` (docs/explain.md).

    The *subject* is the pod or group in question, and `pods` are its pods. If the optimal plan leaves them
    pending, it is compared with the *forced* plan: the best one that places them.

    Attributes
    ----------
    placed : dict
        The node of each of the subject's pods.
    victims, terminating : list of str
        If the optimal plan places the subject: the pods evicted for it, and those that it waits for.
    greedy, greedy_messages : dict
        kube-scheduler's node for each of these pods, and its message for those that it leaves pending.
    left_out : list of str
        The pods that the optimal plan places and the forced plan does not.
    evicted, spared : list of str
        The pods that only the forced plan evicts, and those that only the optimal plan evicts. If the answer
        is "placeable", `evicted` has the victims of the plan that was found.
    custom_constraints : list of str
        Those that reject the subject in the optimal plan, or a pod of `left_out` in the forced plan.
    evidence, best_evidence : PlanEvidence
        The plan that places the subject, and the optimal plan if that is another.
    core, proof
        If no plan places the subject: a minimal set of rules that block it, and why they do.
    beside : str
        "what runs" if the core is proven only against the running pods, without the other pending pods.
    other_cores, all_cores
        Further such sets, and whether these are all that exist.
    rounds_asked : int
        The rounds solved to show that the core is minimal.
    timed_out : bool
        If the answer is "open": whether the time limit is the reason.
    """

    instance: str
    subject: str
    priority: int
    pods: list[str]
    answer: Literal["placed", "atACost", "placeable", "impossible", "open"]
    status: Literal["OPTIMAL", "FEASIBLE"] | None = None
    tier: WhyTier | None = None
    placed: dict[str, str] | None = None
    victims: list[str] | None = None
    terminating: list[str] | None = None
    greedy: dict[str, str | None] | None = None
    greedy_messages: dict[str, str] | None = None
    left_out: list[str] | None = None
    evicted: list[str] | None = None
    spared: list[str] | None = None
    custom_constraints: list[str] | None = None
    evidence: PlanEvidence | None = None
    best_evidence: PlanEvidence | None = None
    core: list[CoreRule] | None = None
    proof: WhyProof | None = None
    domains: list[dict[str, Any]] | None = None
    beside: str | None = None
    other_cores: list[WhyCore] | None = None
    all_cores: bool | None = None
    rounds_asked: int | None = None
    timed_out: bool | None = None
    root_cause: dict[str, str] | None = None
    limits: Limits | None = None


class Checked(DocumentModel):
    """`kubestow check`: each claim of a document, and whether all that were checked hold."""

    instance: str
    holds: bool
    claims: list[CheckedClaim]
