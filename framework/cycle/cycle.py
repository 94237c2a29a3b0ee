"""One scheduling cycle: filter, score and bind a pod, or else try preemption.

Every tie that kube-scheduler breaks at random goes to the smallest node name, and every node is scored.
`apply` binds the pod (DefaultBinder), with the devices that DynamicResources reserved.

`schedule_one` runs `find_node` and, if that fails, `run_post_filter`. Neither changes the state: they return
a `Cycle`, which `apply` then carries out. Most cycles take their node from a *view*, the cached results of a
class of equivalent pods (`class_view`).

Source: kube-scheduler 1.34.1 schedule_one.go.

Pods (`i`) and nodes (`n`) are indices into the `Cluster`. N is the number of nodes, and K of feasible nodes.
"""

from collections.abc import Iterable, Mapping
from dataclasses import field
from typing import TYPE_CHECKING, Final, Literal

import numpy as np

from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.default_plugins import POST_FILTER, PRE_FILTER
from ..definitions.message import NO_NODES, fit_error
from ..definitions.status import Code, Status
from ..dra.allocation import Allocation
from ..plugins.dynamic_resources import NO_STATE
from ..state.state import NO_ALLOCATIONS
from .filter_result import FilterResult
from .pdb_tracker import PdbTracker
from .preemption import Preemption, preempt

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State
    from .class_view import ClassView
    from .runtime import Framework

Outcome = Literal["bound", "nominated", "unschedulable"]

_NO_NODES: Final[Ints] = np.zeros(0, dtype=np.int64)


@dataclass(slots=True)
class Cycle:
    """The result of one pod's cycle.

    Attributes
    ----------
    pod : int
    result : FilterResult or None
        The filter results. None if the pod fits on its nominated node, if filtering did not finish, or if
        the cycle is `brief`.
    feasible : int64[K]
        The nodes that passed, in input order; empty if the cycle is brief.
    scores : dict of plugin to int64[K]
        Weighted; empty with fewer than two feasible nodes, or if the cycle is brief.
    outcome : str
    node : int
        The node on which it was bound or nominated, -1 for none.
    preemption : Preemption or None
        The result of PostFilter, if it ran.
    post_filter : tuple of str
        The messages of the PostFilter plugins that ran before preemption.
    error : str
        The text of an attempt that ended in an error.
    keeps_nomination : bool
        Whether a failed pod keeps its nominated node.
    considered_nodes : bool[N] or None
        The nodes that were considered (a pod group's placement); None for all.
    allocations : mapping
        The devices allocated to a bound pod, by claim.
    deallocated : str
        The claim that PostFilter frees, empty for none.
    brief : bool
        Whether the node was chosen from cached results, without recording per-node verdicts and scores.
        `fill_in_details` adds them.
    """

    pod: int
    result: FilterResult | None = None
    feasible: Ints = field(default_factory=lambda: _NO_NODES)
    scores: dict[str, Ints] = field(default_factory=dict)
    outcome: Outcome = "unschedulable"
    node: int = -1
    preemption: Preemption | None = None
    post_filter: tuple[str, ...] = ()
    error: str = ""
    keeps_nomination: bool = False
    considered_nodes: Bools | None = None
    allocations: Mapping[str, Allocation] = field(default_factory=lambda: NO_ALLOCATIONS)
    deallocated: str = ""
    brief: bool = False

    @property
    def victims(self) -> tuple[int, ...]:
        """The victims of a nominated pod, the most important first."""
        best = self.preemption.best if self.preemption else None
        return best.victims if best else ()

    @property
    def violations(self) -> int:
        """How many of the victims violate a PodDisruptionBudget (PDB), as kube-scheduler counts them."""
        best = self.preemption.best if self.preemption else None
        return best.violations if best else 0

    @property
    def is_guarded(self) -> bool:
        """Whether a guard stopped the pod's preemption (KEP-4664); known after `message`."""
        return self.preemption is not None and self.preemption.is_guarded

    @property
    def totals(self) -> Ints:
        """The sum of the scores; int64[K]."""
        total: Ints = np.zeros(len(self.feasible), dtype=np.int64)
        for scores in self.scores.values():
            total = total + scores
        return total

    def message(self, n_nodes: int) -> str:
        """Return the pod's condition message, empty if it was bound. Call before the state changes."""
        if self.outcome == "bound":
            return ""
        if self.error or self.result is None:
            return self.error  # nothing else is known about a pod without nodes or without scores
        pre_filter = self.result.pre_filter
        reasons = {} if pre_filter is not None else self.result.reason_counts(self.considered_nodes)
        post: list[str] = []
        if self.outcome == "unschedulable":
            post = [*self.post_filter]
            if self.preemption is not None:
                post.append(self.preemption.message(n_nodes))
        n_considered = n_nodes if self.considered_nodes is None else int(self.considered_nodes.sum())
        return fit_error(n_considered, reasons, pre_filter=pre_filter, post_filter=", ".join(post))


def schedule_one(framework: Framework, state: State, i: int, pdb_tracker: PdbTracker) -> Cycle:
    """Try to place pod i, without changing the state.

    Parameters
    ----------
    framework : Framework
        The framework of the pod's profile.
    state : State
        The state, including the nominated pods to account for.
    i : int
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    """
    cycle = find_node(framework, state, i)
    if cycle.outcome != "bound" and not cycle.error:
        run_post_filter(framework, state, cycle, pdb_tracker)
    return cycle


def find_node(framework: Framework, state: State, i: int, within: Bools | None = None) -> Cycle:
    """Filter and score nodes for pod i, without PostFilter and without changing the state.

    Parameters
    ----------
    framework : Framework
        The framework of the pod's profile.
    state : State
        The state, including the nominated pods to account for.
    i : int
    within : bool[N], optional
        The nodes to consider; plugins still see all nodes.
    """
    cluster = framework.cluster
    cycle = Cycle(i, considered_nodes=within)
    if not cluster.n_nodes:
        cycle.error = NO_NODES
        return cycle
    nominated = state.nominated.get(i)
    if (
        nominated is not None
        and (within is None or within[nominated])
        and framework.filter_nominated(state, i, nominated).ok
    ):
        cycle.feasible = np.array([nominated], dtype=np.int64)
        _bind(framework, state, cycle, nominated)
        return cycle
    chosen = _choose_node(framework, state, cycle)
    framework.last_failed = chosen is None
    if isinstance(chosen, Status):
        cycle.error = chosen.message
    elif chosen is not None:
        _bind(framework, state, cycle, chosen)
    return cycle


def _choose_node(framework: Framework, state: State, cycle: Cycle) -> int | Status | None:
    """Return the best node; a `Status` if a scorer fails, and None if no node passes or a filter fails.

    The class's view is tried first. Filtering all nodes is slower, but gives the reasons that the message of
    an unschedulable pod needs.
    """
    result = None
    if framework.last_failed:
        # After a failed cycle the next one probably fails too, so filter all nodes at once.
        result = framework.filter_all(state, cycle.pod, nominated=True, within=cycle.considered_nodes)
        if not len(result.feasible):
            return _choose_among_all(framework, state, cycle, result)
    view = framework.class_view(state, cycle.pod)
    chosen = None
    if view is not None:
        chosen = _choose_by_view(framework, view, state, cycle)
    elif with_devices := framework.view_with_devices(state, cycle.pod, cycle.considered_nodes):
        view, passed = with_devices
        chosen = best_node(framework, view, state, cycle.pod, passed)
    if chosen is not None:
        cycle.brief = True
        return chosen
    return _choose_among_all(framework, state, cycle, result)


def _choose_among_all(
    framework: Framework, state: State, cycle: Cycle, result: FilterResult | None
) -> int | Status | None:
    """Choose as `_choose_node` does, recording every node's results in `cycle`; reuse `result` if given."""
    totals = _filter_and_score(framework, state, cycle, result)
    if isinstance(totals, Status):
        return totals
    if cycle.error or not len(cycle.feasible):
        return None
    return _select_host(framework.cluster, cycle.feasible, totals)


def _choose_by_view(framework: Framework, view: ClassView, state: State, cycle: Cycle) -> int | Status | None:
    """Return the best node by the view; None if no node passes, and a `Status` if a scorer fails."""
    i = cycle.pod
    if view.has_final_ranks and cycle.considered_nodes is None:
        # A shortcut that checks only the top-ranked node. If it gives no answer, another node may still pass.
        best = framework.best_node_if_feasible(view, state, i)
        if best is not None:
            return best
    return best_node(
        framework, view, state, i, framework.feasible_mask(view, state, i, cycle.considered_nodes)
    )


def best_node(
    framework: Framework, view: ClassView, state: State, i: int, passed: Bools
) -> int | Status | None:
    """Return the best of some feasible nodes; None if there is none, and a `Status` if a scorer fails."""
    if view.has_final_ranks:
        return view.best(passed)
    if (best := framework.best_node_by_loop(view, state, i, passed)) is not None:
        return best if best >= 0 else None
    nodes = passed.nonzero()[0]
    if not len(nodes):
        return None
    totals = framework.totals(view, state, i, nodes) if len(nodes) > 1 else None
    return totals if isinstance(totals, Status) else _select_host(framework.cluster, nodes, totals)


def _filter_and_score(
    framework: Framework, state: State, cycle: Cycle, result: FilterResult | None = None
) -> Ints | Status | None:
    """Filter and score all nodes, and record the results in `cycle`.

    Return the total scores, a `Status` if scoring fails, or None if there is no choice between nodes.
    """
    i, within = cycle.pod, cycle.considered_nodes
    result = result or framework.filter_all(state, i, nominated=True, within=within)
    error = result.error(within)
    if error:
        cycle.error = error
        return None
    feasible = result.feasible
    cycle.result = result
    cycle.feasible = feasible if within is None else feasible[within[feasible]]
    if len(cycle.feasible) < 2:
        return None
    scores = framework.score(state, i, cycle.feasible)
    if isinstance(scores, Status):
        return scores
    cycle.scores = scores
    return cycle.totals


def fill_in_details(framework: Framework, state: State, cycle: Cycle) -> None:
    """Fill in the verdicts and scores of a brief cycle; the state must be unchanged."""
    if cycle.brief:
        _filter_and_score(framework, state, cycle)
        cycle.brief = False


def _bind(framework: Framework, state: State, cycle: Cycle, n: int) -> None:
    """Record in `cycle` that its pod is bound to node n, or the error of Reserve or PreBind."""
    failed = framework.binding_error(state, cycle.pod)
    if failed is not None:
        cycle.error = failed.message
        return
    cycle.outcome = "bound"
    cycle.node = n
    cycle.allocations = framework.reserve(state, cycle.pod, n)


def _select_host(cluster: Cluster, nodes: Ints, totals: Ints | None) -> int:
    """Return the node with the highest total, the smallest name among equals."""
    best = nodes if totals is None else nodes.compress(totals == totals[totals.argmax()])
    return int(best[cluster.name_ranks[best].argmin()])


def run_post_filter(
    framework: Framework, state: State, cycle: Cycle, pdb_tracker: PdbTracker, *, ineligible: str = ""
) -> None:
    """Run PostFilter: DynamicResources decides about claims, DefaultPreemption looks for victims.

    Parameters
    ----------
    framework : Framework
        The framework of the pod's profile.
    state : State
    cycle : Cycle
        The cycle of a pod that fits nowhere; updated in place.
    pdb_tracker : PdbTracker
    ineligible : str
        Why individual pods may not preempt; empty if they may.
    """
    assert cycle.result is not None
    cycle.keeps_nomination = True
    for name in framework.profile.points[POST_FILTER]:
        if name == names.DYNAMIC_RESOURCES:
            if not _pre_filter_ran(framework, cycle.result.pre_filter, name):
                # Its PreFilter never ran: its PostFilter finds no state, an error, which ends PostFilter.
                cycle.post_filter = (NO_STATE,)
                return
            freed = framework.free_claim(state, cycle.pod, cycle.result)
            cycle.post_filter = (*cycle.post_filter, freed.reason)
            cycle.deallocated = freed.claim
        elif name == names.DEFAULT_PREEMPTION:
            if ineligible:
                preemption = Preemption(ineligible=ineligible)
            else:
                preemption = preempt(framework, state, cycle.pod, cycle.result, pdb_tracker)
            cycle.preemption = preemption
            cycle.keeps_nomination = bool(preemption.ineligible)
            if preemption.best is not None:
                cycle.outcome = "nominated"
                cycle.node = preemption.best.node
                return


def _pre_filter_ran(framework: Framework, rejection: Status | None, plugin: str) -> bool:
    """Whether a plugin's PreFilter ran, given the status with which PreFilter rejected the pod, if any."""
    order = framework.profile.points[PRE_FILTER]
    if plugin not in order:
        return False
    if rejection is None or rejection.code is not Code.UNRESOLVABLE:
        return True
    return order.index(plugin) <= order.index(rejection.plugin)


def apply(state: State, cycle: Cycle, pdb_tracker: PdbTracker) -> list[int]:
    """Apply a cycle's outcome: bind the pod, or nominate it and mark its victims as terminating.

    Pods of lower priority that were nominated to the node lose their nomination, unless all victims were
    already terminating.

    Returns
    -------
    list of int
        The pods that lost their nomination to this one.
    """
    cluster = state.cluster
    if cycle.outcome == "bound":
        state.withdraw_nomination(cycle.pod)
        state.place(cycle.pod, cycle.node, cycle.allocations)
        return []
    if cycle.deallocated:
        state.deallocate(cycle.deallocated)
    if cycle.outcome == "unschedulable":
        if not cycle.keeps_nomination:
            state.withdraw_nomination(cycle.pod)
        return []
    newly_evicted = [j for j in cycle.victims if not state.terminating[j]]
    priority = cluster.pods[cycle.pod].priority
    nominees = state.nominations.on(cycle.node) if newly_evicted else ()
    cleared = [j for j in nominees if cluster.pods[j].priority < priority]
    for j in cleared:
        state.withdraw_nomination(j)
    terminate(state, newly_evicted, pdb_tracker)
    state.nominate(cycle.pod, cycle.node)
    return cleared


def terminate(state: State, victims: Iterable[int], pdb_tracker: PdbTracker) -> None:
    """Mark victims as terminating; they stay on their node for now.

    Those with a `min_priority_to_violate_pdb` (KEP-4664) use up a disruption of their PDBs at once, because
    they go through the Eviction API. The others are charged at the end of the pass.
    """
    for j in victims:
        if not state.terminating[j]:
            state.mark_terminating(j)
            if state.cluster.pods[j].min_priority_to_violate_pdb is not None:
                pdb_tracker.charge([j])
