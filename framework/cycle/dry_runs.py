"""Preemption dry runs on many nodes at once, for the nodes where only capacity matters.

`preemption.dry_run` handles one node at a time, and reruns the filters for each pod that it tries to put back
(*reprieve*). To avoid most of that work, `screen` classifies the nodes:

- A *hopeless* node rejects the preemptor even without any lower-priority pod, so it needs no dry run.
- On a *plain* node, at most one lower-priority pod affects a filter other than NodeResourcesFit and those
  that behave like resources (`FilterPlugin.as_capacity`). If that pod makes a filter reject the preemptor, it
  must leave, and is called the *forced* victim. The other pods are reprieved by arithmetic on their requests
  (`capacity_dry_runs`), with the same result as `preemption.dry_run`.
- A *special* node is one to which this arithmetic does not apply. It goes through `preemption.dry_run`,
  unless it is also hopeless.

`DryRuns` then holds the results of the plain nodes. In array shapes, K counts the nodes of one call, and a
*position* is an index into these. A pod is *relevant* if it matters to a filter other than NodeResourcesFit.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..plugins.node_resources_fit import NodeResourcesFit
from .candidate_cost import CandidateCost
from .capacity_dry_runs import DryRunInputs, fits_without_victims, shared_runs
from .group_victims import nodes_with_atomic_groups
from .potential_victims import potential_victims
from .quick_rejection import pods_with_node_positions, rejected_after_removal

if TYPE_CHECKING:
    from ..state.state import State
    from .cycle_state import CycleState
    from .filter_result import FilterResult
    from .nominated_pods import RelevantPods
    from .pdb_tracker import PdbTracker
    from .runtime import Framework

_NONE: Final[Ints] = np.zeros(0, dtype=np.int64)


class Screening(NamedTuple):
    """The classification of K nodes as hopeless, special, both, or plain (neither).

    Attributes
    ----------
    hopeless : bool[K]
    special : bool[K]
        The nodes on which other filters, or groups evicted as a whole, rule out the arithmetic.
    forced : int64[K]
        The forced victim of each node, -1 for none.
    inputs : DryRunInputs or None
        With the filters that count as resources on the plain nodes; None if there can be no such nodes.
    """

    hopeless: Bools
    special: Bools
    forced: Ints
    inputs: DryRunInputs | None = None

    def subset(self, positions: Ints) -> "Screening":
        """Return the classification of the nodes at the given positions."""
        return Screening(
            self.hopeless[positions], self.special[positions], self.forced[positions], self.inputs
        )


def screen(
    framework: "Framework",
    state: "State",
    i: int,
    result: "FilterResult",
    pdb_tracker: "PdbTracker",
    nodes: Ints,
) -> Screening:
    """Classify nodes as hopeless, plain or special; the arguments are those of `preempt`."""
    inputs = inputs_of(state, i, result.cycle_state, pdb_tracker)
    forced = np.full(len(nodes), -1, dtype=np.int64)
    special = np.zeros(len(nodes), dtype=np.bool_)
    if inputs is None:  # the arithmetic does not apply to this preemptor
        return Screening(hopeless=np.zeros_like(special), special=np.ones_like(special), forced=forced)
    has_victims = inputs.victims.usage[-1] > 0  # the last row counts the pods
    has_capacity = (has_victims & fits_without_victims(inputs)).take(nodes)
    if not has_capacity.any():
        return Screening(~has_capacity, special, forced, inputs)
    capacities = {
        plugin.name: capacity
        for plugin, data in result.cycle_state.active_filters
        if (capacity := plugin.as_capacity(data, state, i)) is not None
    }
    # The nodes on which every filter in `capacities` behaves like a resource.
    additive = np.ones(len(nodes), dtype=np.bool_)
    for capacity in capacities.values():
        additive &= capacity.nodes[nodes]

    # A node that lacks capacity even without its victims is hopeless. The other filters classify the rest.
    hopeless = ~has_capacity
    for mask, ignored_filters in (
        (has_capacity & additive, tuple(capacities)),  # the arithmetic covers these filters
        (has_capacity & ~additive, ()),
    ):
        positions = mask.nonzero()[0]
        if positions.size:
            part = _by_other_filters(framework, state, i, result, nodes[positions], ignored_filters)
            hopeless[positions] = part.hopeless
            special[positions] = part.special
            forced[positions] = part.forced
    special[~additive] = True
    return Screening(hopeless, special, forced, inputs._replace(capacities=tuple(capacities.values())))


class DryRuns:
    """The dry runs of one preemptor on those of the given nodes that are plain.

    Parameters
    ----------
    framework : Framework
        The framework of the preemptor's profile.
    nodes : int64[K]
        The nodes on which an eviction may help, in ascending order; at least one.
    screening : Screening
        The classification of these nodes.

    Attributes
    ----------
    decided_in_batch : bool[K]
        The nodes that need no `preemption.dry_run`: the hopeless ones, and normally all plain ones.
    helps : bool[K]
        The plain nodes on which evictions make the preemptor fit.
    violations : int64[K]
        How many of a candidate's victims violate a PodDisruptionBudget.
    """

    __slots__ = ("_nodes", "_runs", "decided_in_batch", "helps", "violations")

    def __init__(self, framework: "Framework", nodes: Ints, screening: Screening) -> None:
        is_hopeless, special, forced, inputs = screening
        self._nodes = nodes
        self.decided_in_batch: Bools = is_hopeless
        self.helps: Bools = np.zeros(len(nodes), dtype=np.bool_)
        self.violations: Ints = np.zeros(len(nodes), dtype=np.int64)
        plain = ~(is_hopeless | special)
        if inputs is None or not plain.any():
            return
        # `runs` is a cache that similar preemptors share. Its arrays are indexed by node, not by position.
        has_forced_victims = bool((forced >= 0).any())
        runs = shared_runs(framework.capacity_dry_runs, inputs, forcing=has_forced_victims)
        self._runs = runs  # only `cheapest` reads it, which needs a node in `helps`
        runs.update(inputs, nodes[plain], forced[plain])
        fits = runs.fits[nodes] & plain
        has_victims = runs.evicts[nodes]
        self.helps = fits & has_victims
        # Fitting without a victim contradicts Filter. Leave such a node undecided, so `dry_run` reports it.
        self.decided_in_batch = is_hopeless | (plain & ~fits) | self.helps
        self.violations = np.where(self.helps, runs.costs[0].take(nodes), 0)  # row 0 holds the violations

    def cheapest(self, positions: Ints) -> tuple[CandidateCost, int]:
        """Return the lowest cost among the candidates at some positions (at least one), and its position."""
        costs = self._runs.costs.take(self._nodes[positions], axis=1)
        best = np.lexsort(costs[::-1])[0]
        return CandidateCost(*costs[:, best].tolist()), int(positions[best])


def inputs_of(
    state: "State", i: int, cycle_state: "CycleState", pdb_tracker: "PdbTracker"
) -> DryRunInputs | None:
    """Return the inputs of pod i's dry runs; None if they depend on more than capacity."""
    # Sequential filtering means that an expensive filter, such as the device allocator, runs node by node.
    if cycle_state.rejected is not None or cycle_state.filters_sequentially:
        return None
    for plugin, data in cycle_state.active_filters:
        if isinstance(plugin, NodeResourcesFit):
            # Array arithmetic is exact unless amounts exceed 64 bits or DRA devices provide a resource.
            is_exact = plugin.cluster.dtype is not object and not any(data.served_by_devices)
            if is_exact:
                return DryRunInputs(state, i, pdb_tracker, data, potential_victims(state, i, pdb_tracker))
    return None


def relevant_victims(
    state: "State", i: int, nodes: Ints, relevant: "RelevantPods | None"
) -> tuple[Ints, Ints]:
    """List pod i's potential victims that matter to a filter, with their nodes' positions."""
    if relevant is None:
        return _NONE, _NONE
    lower = relevant.below(state.cluster, state.cluster.pods[i].priority)
    return pods_with_node_positions(lower, state.node_of[lower].astype(np.int64), nodes)


def _by_other_filters(
    framework: "Framework",
    state: "State",
    i: int,
    result: "FilterResult",
    nodes: Ints,
    ignored_filters: tuple[str, ...],
) -> Screening:
    """Classify nodes using all filters except NodeResourcesFit and the `ignored_filters`."""
    cluster, relevant = state.cluster, framework.relevant_pods(result.cycle_state, ignored_filters)
    pods, positions = relevant_victims(state, i, nodes, relevant)

    def rejected_without(leaving: Ints, leaving_positions: Ints) -> tuple[Bools, bool]:
        return rejected_after_removal(
            result, state, i, nodes, relevant, leaving, leaving_positions, ignored_filters
        )

    is_hopeless, exact = rejected_without(pods, positions)
    n_relevant = np.bincount(positions, minlength=len(nodes))
    # A single relevant pod can be handled here only if every filter could evaluate its removal (`exact`).
    special = n_relevant > (1 if exact else 0)
    has_atomic_group = nodes_with_atomic_groups(cluster, state)
    if has_atomic_group is not None:
        special |= has_atomic_group[nodes]
        # A relevant pod may stay because of its group's priority, and then satisfy the preemptor's affinity.
        may_keep_relevant_pod = has_atomic_group[nodes] & (n_relevant > 0)
        is_hopeless &= ~may_keep_relevant_pod
    forced = np.full(len(nodes), -1, dtype=np.int64)
    is_only_relevant_pod = ~(is_hopeless | special)[positions]
    if is_only_relevant_pod.any():
        # A node's only relevant pod is forced out if the filters reject the preemptor while no pod leaves.
        rejected_now, _ = rejected_without(leaving=_NONE, leaving_positions=_NONE)
        is_only_relevant_pod &= rejected_now[positions]
        forced[positions[is_only_relevant_pod]] = pods[is_only_relevant_pod]
    return Screening(is_hopeless, special, forced)
