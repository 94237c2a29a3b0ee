"""The master problem of a purchase: the round's CP-SAT model, with a literal for each node on offer.

Every filter of the round applies to the nodes bought. In `encoders`, a node that is not bought has no
capacity, and a domain without nodes does not count. A solution is a purchase and a placement. The encoders
add only necessary conditions, so the optimum bounds every purchase. A round then evaluates the purchase; if
it provably places fewer pods, a no-good cut excludes it and the model is solved again.

The model has several equivalent nodes of each offer, its *copies*. To remove that symmetry, a copy can be
bought only if the previous one is. In a consolidation, it also has the moves, but not their order.

Counts alone cannot express affinity or spread over hostnames, or anti-affinity between different workloads. A
master without copies would have to refute each cheaper purchase by a round of its own.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import chain, pairwise
from typing import TYPE_CHECKING, Literal

from ...encoders.build import build_problem
from ...encoders.terms import Goal, Terms
from ...framework.build import build_cluster
from ...framework.rules.affinity import incoming_term_matches, repelling_keys, required_affinity
from ...framework.rules.spread import SOFT, hard_constraints, spread_matches
from ...models import tiers
from ...models.kubernetes.node import HOSTNAME
from ...models.kubernetes.pod import TopologySpreadConstraint
from ...runtime.deadline import OutOfTime
from ...runtime.progress import ProgressListener, ignore_progress
from ...solver.backends import cpsat
from ...solver.model.round_model import RoundModel
from ..packing.lexicographic import solve_lexicographic
from ..packing.priced_model import NEW_NODES_TIER
from ..rebalance.spread_rows import add_final_spread_rows

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ...encoders.context import Context
    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...models.inputs.purchases import SharedLimit
    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot
    from ...runtime.deadline import Deadline
    from ..packing.lexicographic import LexicographicResult
    from ..rebalance.round import MoveRound
    from .trial import Counts, ExpandedCluster, ProvisioningProblem

PRICE = tiers.PRICE

# A constraint that selects no pods. An empty list would enable the profile's defaults, which may be hard.
_NO_SPREAD = (TopologySpreadConstraint(max_skew=1, topology_key=HOSTNAME, when_unsatisfiable=SOFT),)


class PurchaseMaster:
    """The master problem, rebuilt for each search.

    Parameters
    ----------
    max_nodes : tuple of int
        The most nodes of each offer that can be useful; more are not modelled.
    budget : int or None
        The most that a purchase may cost, in millionths.
    cutoff : Deadline
        After it, building the problem or a model raises `OutOfTime`.
    round_on : callable, optional
        For a consolidation: builds the round of moves, in which a new node is paid for only if it is used.
    """

    def __init__(
        self,
        provisioning: ProvisioningProblem,
        max_nodes: Counts,
        budget: int | None,
        cutoff: Deadline,
        round_on: Callable[[Snapshot, ExpandedCluster], MoveRound] | None = None,
    ) -> None:
        self._provisioning = provisioning
        self._limits = provisioning.catalogue.linear_limits(budget)
        self._cutoff = cutoff
        if cutoff.expired:
            raise OutOfTime
        listener = cutoff.enforcing()
        with cutoff.enforced():
            expanded = provisioning.expand_with_fitting_daemons(max_nodes)
            if round_on is None:
                cluster, mobility = build_cluster(expanded.snapshot, listener), None
            else:
                round_ = round_on(expanded.snapshot, expanded)
                cluster, mobility = round_.cluster, round_.mobility
            # The round's own pods are relaxed, because replacements come from their controllers' templates.
            cluster = relax_daemon_pod_rules(cluster, chain(*expanded.nodes), listener)
            problem = build_problem(cluster, listener, mobility)
        self._nodes = tuple(tuple(cluster.node_index[name] for name in names) for names in expanded.nodes)
        optional = frozenset(n for nodes in self._nodes for n in nodes)
        self.problem: Problem = replace(problem, optional=optional)
        self.excluded: list[Counts] = []

    def search(self, deadline: Deadline) -> tuple[LexicographicResult, Counts | None]:
        """Find the best purchase that is not excluded, with bounds of the tiers."""
        context, bought, goals = self._model(self.excluded)
        result = solve_lexicographic(context.model, goals, self._provisioning.options, deadline)
        if result.solution is None:
            return result, None
        return result, purchase_in(result, bought)

    def rejects(
        self, counts: Counts, values: Mapping[str, int], node_by_pod: Mapping[str, str], deadline: Deadline
    ) -> bool:
        """Whether the model, without cuts, provably has no solution as good as a valid plan on its purchase.

        `values` are the plan's tiers. Its bindings, `node_by_pod`, only guide the search.
        """
        context, bought, goals = self._model(excluded=())
        model, cluster = context.model, self.problem.cluster
        for terms, count in zip(bought, counts, strict=True):
            model.add(terms.expression() <= count)
        for goal in goals:
            expression, value = goal.terms.expression(), values[goal.name]
            model.add(expression >= value if goal.sense == "max" else expression <= value)
        placed = Counter(
            (cls.index, cluster.node_index.get(node_by_pod.get(cluster.pods[i].key, "")))
            for cls in self.problem.classes
            for i in cls.pods
        )
        for place, variable in context.counts.items():
            model.add_hint(variable, placed[place])
        solver = cpsat.new_solver(replace(self._provisioning.options, workers=1), deadline.remaining)
        return cpsat.solve(solver, model, if_infeasible="proof").infeasible

    def _model(self, excluded: Iterable[Counts]) -> tuple[Context, list[Terms], list[Goal]]:
        """Build the model; return it with the nodes bought of each offer, and the goals."""
        with self._cutoff.enforced():
            model = RoundModel(self.problem, replace(self._provisioning.options, prefer="none"))
            if self.problem.mobility is not None:
                add_final_spread_rows(model.context)
        levels = [goal_of(model, tiers.scheduled(level), "max") for level in self._provisioning.levels]
        bought = add_purchase_rows(model.context, self._nodes, self._limits, excluded)
        price, nodes = Terms(), Terms()
        for terms, offer in zip(bought, self._provisioning.catalogue.offers, strict=True):
            price.extend(terms, offer.price)
            nodes.extend(terms)
        costs = [cost_goal(PRICE, price)]
        if self.problem.mobility is not None:  # the price then includes the existing nodes
            outages = [tiers.OUTAGES] if self.problem.mobility.only_replicas else []
            costs = [goal_of(model, name, "min") for name in (PRICE, *outages, tiers.MOVES)]
        return model.context, bought, [*levels, *costs, cost_goal(NEW_NODES_TIER, nodes)]


def add_purchase_rows(
    context: Context,
    nodes: Sequence[Sequence[int]],
    limits: Iterable[SharedLimit],
    excluded: Iterable[Counts],
) -> list[Terms]:
    """Add the purchase constraints; return the number of nodes bought of each offer.

    Parameters
    ----------
    nodes : sequence
        Each offer's candidate nodes; they are equivalent, and bought in this order.
    excluded : iterable
        Purchases that are not to be proposed.
    """
    model = context.model
    bought = []
    for copies in nodes:
        literals = [context.bought[n] for n in copies]
        for first, second in pairwise(literals):
            model.add_implication(second, first)
        bought.append(Terms(literals, coefficients=[1] * len(literals), uppers=[1] * len(literals)))
    for limit in limits:
        model.add(
            sum(weight * bought[k].expression() for k, weight in limit.weights.items()) <= limit.maximum
        )
    for counts in excluded:
        # Copies are bought in order, so a count differs from n if copy n + 1 is bought or copy n is not.
        differs: list[cp_model.LiteralT] = []
        for copies, n in zip(nodes, counts, strict=True):
            if n < len(copies):
                differs.append(context.bought[copies[n]])
            if n:
                differs.append(context.bought[copies[n - 1]].negated())
        model.add_bool_or(differs)
    return bought


def cost_goal(name: str, terms: Terms) -> Goal:
    """Return the goal of minimising an expression."""
    return Goal(name, "min", terms, terms.low, terms.high)


def goal_of(model: RoundModel, name: str, sense: Literal["max", "min"]) -> Goal:
    """Return a tier's goal. The model lacks a tier that no variable affects, whose value is always 0."""
    return model.goals.get(name) or Goal(name, sense, Terms(), low=0, high=0)


def purchase_in(result: LexicographicResult, nodes_bought: Iterable[Terms]) -> Counts:
    """Return a solution's purchase, given the expressions that `add_purchase_rows` returned."""
    return tuple(result.value(cost_goal("nodes of one offer", terms)) for terms in nodes_bought)


def relax_daemon_pod_rules(
    cluster: Cluster, new_nodes: Iterable[str], listener: ProgressListener = ignore_progress
) -> Cluster:
    """Return the cluster without the inter-pod constraints that involve the DaemonSet pods of new nodes.

    The model treats those *daemons* as running even if their node is not bought. Through spread or affinity
    over zones, they could then wrongly keep a pod off other nodes. So each pod that a daemon can affect loses
    all its spread, affinity and anti-affinity constraints, and so do the daemons. That only adds solutions,
    so the model's optimum remains a bound. All pods and nodes keep their indices.
    """
    new = {cluster.node_index[name] for name in new_nodes}
    on_new_nodes = {i for i in cluster.bound if cluster.pods[i].initial_node in new}
    # One daemon stands for its count class: all pods that selectors cannot tell apart.
    daemons = tuple({cluster.pods[i].count_class: i for i in on_new_nodes}.values())
    one_pod_by_class = {cluster.pods[i].cls: i for i in cluster.pending}
    affected_classes = {
        cls for cls, i in one_pod_by_class.items() if _depends_on_daemons(cluster, i, daemons)
    }
    if not affected_classes:
        return cluster
    keys = {cluster.pods[i].key for i in cluster.pending if cluster.pods[i].cls in affected_classes}
    keys |= {cluster.pods[i].key for i in on_new_nodes}
    pods = (_without_pod_constraints(pod) if pod.key in keys else pod for pod in cluster.snapshot.pods)
    return build_cluster(replace(cluster.snapshot, pods=tuple(pods)), listener)


def _without_pod_constraints(pod: Pod) -> Pod:
    """Return the pod without its constraints on other pods."""
    affinity = pod.spec.affinity
    if affinity is not None:
        affinity = affinity.model_copy(update={"pod_affinity": None, "pod_anti_affinity": None})
    spec = pod.spec.model_copy(update={"affinity": affinity, "topology_spread_constraints": _NO_SPREAD})
    return pod.model_copy(update={"spec": spec})


def _depends_on_daemons(cluster: Cluster, i: int, daemons: Sequence[int]) -> bool:
    """Whether one of `daemons` can affect pod i's feasibility on other nodes than its own."""
    spread = [c for c in hard_constraints(cluster, i) if c.topology_key != HOSTNAME]
    # Affinity counts with any key: a pod may ignore its own terms only if no pod on any node matches them.
    return any(
        any(spread_matches(cluster, constraint, i, daemon) for constraint in spread)
        or any(incoming_term_matches(cluster, term, daemon) for term in required_affinity(cluster, i))
        or repelling_keys(cluster, i, daemon) - {HOSTNAME}
        for daemon in daemons
    )
