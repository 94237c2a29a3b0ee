"""The provisioning problem, which evaluates a purchase by solving the round on the cluster with its nodes.

A *purchase* is a number of new nodes for each offer, and a *level* is a priority of pending pods. Purchases
are compared by placed pods, from the highest level down, then by price, then by number of nodes. No pod is
evicted.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from ...encoders.build import build_problem
from ...framework.build import build_cluster
from ...framework.rules.supported import require_supported
from ...framework.state.moves import Bind
from ...models import tiers
from ...models.inputs.changes import names_of_new_nodes
from ...models.lifecycle.daemons import is_daemon, is_mirror, target_node
from ...models.lifecycle.owners import owner_key
from ...models.notes import Note
from ...models.plan import Exposure, Plan, Stats
from ...outcomes.document import build_plan
from ...outcomes.objective import TierValue, evaluate_outcome
from ...outcomes.replay import replay
from ...outcomes.trivial_bounds import counted_bounds
from ...runtime.checkpoints import checkpoint
from ...runtime.memory import collection_paused
from ...runtime.progress import ignore_progress
from ...runtime.timetable import preference_seconds
from ...solver.api import solve_both, solve_greedy_round
from ...solver.decoder.decoding import apply_and_fill, salvage
from ...solver.decoder.deferring import apply_with_retries
from ...solver.polish.candidate import EditablePlan
from ...solver.polish.relocation import relocate
from ...solver.spare_core import SpareCoreTask, is_worth_forking
from ..packing.priced_model import NEW_NODES_TIER
from ..what_if.answer import with_daemons_and_budgets

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ...framework.index.cluster import Cluster
    from ...models.inputs.changes import ChangedCluster, ChangeSet
    from ...models.inputs.purchases import Catalogue
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import Outcome
    from ...runtime.deadline import Deadline
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback, SolveOptions

# Only the latest purchases keep their node objects.
_CACHED_CLUSTERS: Final = 4
_CYCLE_WORK: Final = 16  # the units that one scheduling cycle reports to `checkpoint`

ApplyChanges = Callable[["Snapshot", "ChangeSet"], "ChangedCluster"]

Counts = tuple[int, ...]
"""How many nodes are bought of each offer."""

Objective = tuple[Counts, int, int]
"""The negated placed pods of each level, the price in millionths, and the new nodes. Less is better."""


@dataclass(frozen=True)
class PurchaseEvaluation:
    """A purchase and the round after it.

    Attributes
    ----------
    placed_by_level : tuple of int
        Pods of each level that the plan places.
    proven : bool
        Whether no plan of that cluster places more, level by level.
    greedy, greedy_placed : Plan or None, tuple of int
        kube-scheduler's plan after the same purchase, and its pods of each level; empty if it has not run.
    """

    counts: Counts
    price: int
    placed_by_level: Counts
    proven: bool
    plan: Plan
    greedy: Plan | None
    greedy_placed: Counts

    @property
    def with_greedy_plan(self) -> PurchaseEvaluation:
        """The same purchase, with kube-scheduler's plan."""
        assert self.greedy is not None
        return replace(self, plan=self.greedy, placed_by_level=self.greedy_placed, proven=False)

    @property
    def exposure(self) -> Exposure:
        """The workloads that the plan leaves on one node or in one zone."""
        return self.plan.exposure or Exposure()

    @property
    def objective(self) -> Objective:
        """The objective value."""
        return objective(self.placed_by_level, self.price, sum(self.counts))


def objective(placed: Iterable[int], price: int, nodes: int) -> Objective:
    """Return the key by which purchases are compared."""
    return tuple(-n for n in placed), price, nodes


@dataclass(frozen=True)
class ExpandedCluster:
    """A cluster with more nodes.

    Attributes
    ----------
    snapshot : Snapshot
        With the DaemonSets' pods of the new nodes.
    nodes : tuple
        Names of the new nodes of each offer.
    daemons : tuple of str
        Keys of the DaemonSet pods of the new nodes.
    """

    snapshot: Snapshot
    nodes: tuple[tuple[str, ...], ...]
    daemons: tuple[str, ...]


class ProvisioningProblem:
    """A round and the offers available to it.

    Parameters
    ----------
    options : SolveOptions
        The options of each round, apart from the time limit.
    change : callable
        Applies changes to a cluster (`instances.what_if.apply.apply_changes`).
    probes : int
        How many nodes of each offer are added to find out whether their DaemonSet pods fit. That cluster is
        cached, so pass the number that the caller needs next.

    Attributes
    ----------
    too_small : dict
        The offers whose nodes cannot hold their DaemonSet pods, as name -> reason. Their stock is set to 0.
    evaluations : dict
        The best evaluation of each purchase so far.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        catalogue: Catalogue,
        options: SolveOptions,
        change: ApplyChanges,
        progress: ProgressCallback | None = None,
        listener: ProgressListener = ignore_progress,
        *,
        probes: int = 2,
    ) -> None:
        self.catalogue = catalogue
        self._change = change
        self.options = replace(options, limits=replace(options.limits, evictions=0))
        self.snapshot = replace(snapshot, limits=self.options.limits)
        self.evaluations: dict[Counts, PurchaseEvaluation] = {}
        self._expanded: dict[Counts, ExpandedCluster] = {}
        self._last: Cluster | None = None  # the cluster that was indexed last
        self._progress = progress
        self._listener = listener
        self.too_small = self._too_small(probes)
        if self.too_small:
            offers = (replace(o, stock=0) if o.name in self.too_small else o for o in catalogue.offers)
            usable = {offer.group for offer in catalogue.offers if offer.name not in self.too_small}
            limits = (item if item.name in usable else replace(item, minimum=0) for item in catalogue.limits)
            self.catalogue = replace(catalogue, offers=tuple(offers), limits=tuple(limits))

    def on(self, snapshot: Snapshot) -> ProvisioningProblem:
        """Return the problem of the same offers for another cluster."""
        return ProvisioningProblem(
            snapshot, self.catalogue, self.options, self._change, listener=self._listener
        )

    def _too_small(self, probes: int) -> dict[str, str]:
        """Return the offers whose nodes cannot hold their own DaemonSet and static pods, with the reason."""
        has_node_pods = any(is_daemon(pod) or is_mirror(pod) for pod in self.snapshot.pods)
        if not self.snapshot.daemon_sets and not has_node_pods:
            return {}
        expanded = self.expanded((probes,) * len(self.catalogue.offers))
        pairs = zip(self.catalogue.offers, expanded.nodes, strict=True)
        offer_of = {name: offer.name for offer, names in pairs for name in names}
        reasons = {}
        for pod in expanded.snapshot.pods[len(self.snapshot.pods) :]:
            if not pod.spec.node_name:
                owner = " ".join(owner_key(pod)) if is_daemon(pod) else "its static pods"
                reasons[offer_of[target_node(pod)]] = f"too small for {owner}"
        return reasons

    @cached_property
    def pending(self) -> dict[str, int]:
        """The pending pods, with their priorities."""
        if all(pod.spec.node_name for pod in self.snapshot.pods):
            return {}
        # New nodes add only pods that are bound or that no plan places, so any indexed cluster will do.
        cluster = self._last or self.cluster_of(self.expanded(()))
        return {cluster.pods[i].key: cluster.pods[i].priority for i in cluster.pending}

    @cached_property
    def levels(self) -> tuple[int, ...]:
        """The priorities of pending pods, highest first."""
        return tuple(sorted({*self.pending.values()}, reverse=True))

    @cached_property
    def max_placed(self) -> Counts:
        """An upper bound on the placed pods of each level."""
        return self._by_level(self.pending)

    def counted_bound(self, name: str) -> int:
        """Return all pending pods for a placement tier, and 0 for a cost."""
        return sum(n for level, n in Counter(self.pending.values()).items() if tiers.scheduled(level) == name)

    def tier_values(self, evaluation: PurchaseEvaluation) -> tuple[TierValue, ...]:
        """Return the tiers of a purchase."""
        placed = zip(self.levels, evaluation.placed_by_level, strict=True)
        return (
            *(TierValue(tiers.scheduled(level), "max", n) for level, n in placed),
            TierValue(tiers.PRICE, "min", evaluation.price),
            TierValue(NEW_NODES_TIER, "min", sum(evaluation.counts)),
        )

    def set_placeable_pods(self, pods: Iterable[str]) -> None:
        """Lower `max_placed` to these pods, because no node and no offer can take the others."""
        self.max_placed = self._by_level(pods)

    def _by_level(self, pods: Iterable[str]) -> Counts:
        counts = Counter(self.pending[pod] for pod in pods if pod in self.pending)
        return tuple(counts[level] for level in self.levels)

    def expanded(self, counts: Counts) -> ExpandedCluster:
        """Return the cluster with a purchase."""
        if not any(counts):
            return ExpandedCluster(self.snapshot, ((),) * len(counts), ())
        if counts not in self._expanded:
            if len(self._expanded) == _CACHED_CLUSTERS:
                del self._expanded[next(iter(self._expanded))]
            changed = self._change(self.snapshot, self.catalogue.change_set(counts))
            snapshot, daemons = with_daemons_and_budgets(self.snapshot, changed)
            self._expanded[counts] = ExpandedCluster(snapshot, self.new_node_names(counts), daemons)
        return self._expanded[counts]

    def cluster_of(self, expanded: ExpandedCluster) -> Cluster:
        """Index a cluster, reusing the pod data of the previous one."""
        self._last = build_cluster(expanded.snapshot, self._listener, like=self._last)
        return self._last

    def reuse(self, cluster: Cluster) -> None:
        """Take another index of the cluster, with or without new nodes, so that none has to be built."""
        self._last = self._last or cluster

    def new_node_names(self, counts: Counts) -> tuple[tuple[str, ...], ...]:
        """Return the names of the new nodes of each offer, without building them."""
        used = {node.name for node in self.snapshot.nodes}
        pairs = zip(self.catalogue.offers, counts, strict=True)
        return tuple(names_of_new_nodes(offer.name, count, used) for offer, count in pairs)

    def expand_with_fitting_daemons(self, counts: Counts) -> ExpandedCluster:
        """Return the cluster with a purchase, omitting DaemonSet pods that do not fit on the new nodes.

        They would need evictions, so no plan of these rounds places them.
        """
        expanded = self.expanded(counts)
        daemons = set(expanded.daemons)
        pods = tuple(pod for pod in expanded.snapshot.pods if pod.spec.node_name or pod.key not in daemons)
        return replace(expanded, snapshot=replace(expanded.snapshot, pods=pods))

    def evaluate(
        self, counts: Counts, seconds: float, hint: Mapping[str, str] | None = None
    ) -> PurchaseEvaluation:
        """Solve the round after a purchase, starting from the nodes that `hint` gives to pods.

        With `seconds` at 0, the plan is kube-scheduler's. A purchase with a proven plan is not solved again.
        """
        if seconds <= 0:
            return self.evaluate_greedy(counts)
        previous = self.evaluations.get(counts)
        if previous is not None and previous.proven:
            return previous
        expanded = self.expanded(counts)
        warm_start = None if hint is None else _admissible_part(self.cluster_of(expanded), hint)
        plan, greedy = solve_both(
            expanded.snapshot,
            replace(self.options, time_limit=max(seconds, 1e-6), outer_time_limit=self.options.time_limit),
            self._progress,
            watch=self._listener,
            known=warm_start,
            like=self._last,
        )
        # This round's time limit is not the user's, so its overrun is not worth a note.
        notes = tuple(note for note in plan.notes if Note.of(note).kind != "late")
        return self.record(self._evaluation(counts, plan.model_copy(update={"notes": notes}), greedy))

    def evaluate_bindings(
        self, counts: Counts, nodes: Mapping[str, str], end: Deadline
    ) -> PurchaseEvaluation:
        """Evaluate a purchase with given bindings, as far as they are valid, without greedy.

        The only search is that for preferences. The pods that stay pending are diagnosed until `end`.
        """
        expanded, prefer = self.expanded(counts), self.options.prefer
        cluster = self.cluster_of(replace(expanded, snapshot=self.options.applied_to(expanded.snapshot)))
        require_supported(cluster)
        with collection_paused():
            outcome = _admissible_part(cluster, nodes)
            edited = EditablePlan(cluster, outcome, evaluate_outcome(cluster, outcome, prefer), prefer)
            relocate(edited, {}, preference_seconds(self.options.time_limit))
            outcome, value, stats = edited.outcome, edited.value, Stats(verified=True, admissible=True)
            bounds = counted_bounds(cluster, value.by_name())
            plan = build_plan(cluster, outcome, value, bounds, "optimal", stats, end)
            replay(cluster, plan, prefer, self._listener)
        return self.record(self._evaluation(counts, plan, None))

    def unevaluated(self, counts: Counts) -> PurchaseEvaluation:
        """Return a purchase on which no pod is placed. Its plan only stands in until a real one is built."""
        plan = Plan(instance="", scheduler="given", status="FEASIBLE", tiers=(), stats=Stats())
        return replace(self._evaluation(counts, plan, None), proven=False)

    def record(self, evaluation: PurchaseEvaluation) -> PurchaseEvaluation:
        """Merge an evaluation with any earlier one of its purchase, and return the result."""
        both = evaluation, self.evaluations.get(evaluation.counts, evaluation)
        best = min(both, key=lambda each: each.objective)
        if best.greedy is None and (other := next((each for each in both if each.greedy), None)):
            best = replace(best, greedy=other.greedy, greedy_placed=other.greedy_placed)
        self.evaluations[best.counts] = best
        return best

    def with_greedy_plan(self, counts: Counts) -> PurchaseEvaluation | None:
        """Return a purchase with kube-scheduler's plan, if that is known."""
        evaluation = self.evaluations.get(counts)
        return evaluation.with_greedy_plan if evaluation and evaluation.greedy else None

    @property
    def has_spare_core(self) -> bool:
        """Whether a second estimate or evaluation should run in a process of its own."""
        return is_worth_forking(self.options, len(self.pending))

    def evaluate_greedy(self, counts: Counts, likely_next: Counts | None = None) -> PurchaseEvaluation:
        """Return a purchase's evaluation; a new one has kube-scheduler's plan.

        Meanwhile, a spare core adds the purchase `likely_next` to `evaluations`.
        """
        if self.with_greedy_plan(counts) is None:
            other = likely_next or counts
            forked = other != counts and other not in self.evaluations and self.has_spare_core
            with SpareCoreTask(partial(self.run_greedy, other, ignore_progress), forked=forked) as prefetch:
                evaluation = self.record(self.run_greedy(counts, self._listener))
                if forked and not evaluation.plan.stats.interrupted:
                    self.record(prefetch.result())
        return self.evaluations[counts]

    def run_greedy(self, counts: Counts, listener: ProgressListener) -> PurchaseEvaluation:
        """Return a purchase with kube-scheduler's plan, without recording it."""

        def watch(phase: str, done: int = 0, total: int = 0) -> None:
            listener(phase, done, total)
            checkpoint(_CYCLE_WORK)

        snapshot = self.expanded(counts).snapshot
        plan = solve_greedy_round(snapshot, self.options.prefer, watch=watch, like=self._last).plan
        return self._evaluation(counts, plan, plan)

    def _evaluation(self, counts: Counts, plan: Plan, greedy: Plan | None) -> PurchaseEvaluation:
        return PurchaseEvaluation(
            counts=counts,
            price=self.catalogue.price(counts),
            placed_by_level=self._by_level(plan.placed()),
            proven=self._proven(plan),
            plan=plan,
            greedy=greedy,
            greedy_placed=self._by_level(greedy.placed()) if greedy else (),
        )

    def _proven(self, plan: Plan) -> bool:
        """Whether a plan is proven down to the last tier that counts placed pods."""
        placed = {tiers.scheduled(level) for level in self.levels}
        lowest = max((k for k, tier in enumerate(plan.tiers) if tier.name in placed), default=-1)
        return all(tier.proven for tier in plan.tiers[: lowest + 1])


def _admissible_part(cluster: Cluster, nodes: Mapping[str, str]) -> Outcome:
    """Bind pods to the given nodes as far as the filters and their groups allow."""
    attempted = apply_with_retries(
        cluster, [Bind(cluster.pod_index[pod], cluster.node_index[n]) for pod, n in nodes.items()]
    )
    if (outcome := attempted.outcome()) is not None:
        return outcome
    problem = build_problem(cluster)
    return apply_and_fill(problem, salvage(problem, attempted.moves, {}), {}).outcome
