"""Classify the nodes by the kind of preemption dry run that they need.

`preemption.dry_run` handles one node at a time, and reruns the filters for each pod that it tries to put back
(*reprieve*). `screen` avoids most of that work:

- A node that rejects the preemptor even without any lower-priority pod needs no dry run. The others are
  *promising*.
- On a *plain* node, at most one lower-priority pod affects a filter other than NodeResourcesFit and those
  that behave like resources (`FilterPlugin.as_capacity`). If that pod makes a filter reject the preemptor, it
  must leave, and is called the *forced* victim. The other victims follow from arithmetic on the requests
  (`capacity_dry_runs`), with the same result as `preemption.dry_run`.
- A *special* node is one to which this arithmetic does not apply.

N counts the nodes.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions import names
from ..definitions.arrays import Bools, Ints, distinct
from ..definitions.status import Code, Status
from ..plugins.base import FilterPlugin, NodeCapacity, Scope
from .capacity_dry_runs import DryRunInputs
from .group_victims import nodes_with_atomic_groups
from .nominated_pods import UNKNOWN
from .potential_victims import NO_POD, potential_victims
from .quick_rejection import verdicts_without_victims

if TYPE_CHECKING:
    from ..state.state import State
    from .cycle_state import CycleState
    from .filter_result import FilterResult
    from .pdb_tracker import PdbTracker
    from .runtime import Framework

NO_VICTIMS: Final = Status(
    Code.UNRESOLVABLE, names.DEFAULT_PREEMPTION, ("No preemption victims found for incoming pod",)
)


class Screening(NamedTuple):
    """The classification of some nodes.

    Attributes
    ----------
    promising, special : bool[N]
    inputs : DryRunInputs or None
        For the plain nodes; None if there can be none.
    """

    promising: Bools
    special: Bools
    inputs: DryRunInputs | None = None


def screen(
    framework: Framework,
    state: State,
    i: int,
    result: FilterResult,
    pdb_tracker: PdbTracker,
    nodes: Bools,
) -> Screening:
    """Classify `nodes` (bool[N]), where preemption may help pod i; see `preempt` for the arguments."""
    inputs = inputs_of(framework, state, i, pdb_tracker)
    if inputs is None or not has_verdicts_in_bulk(result.cycle_state):
        return Screening(nodes, special=nodes)
    promising = inputs.fitting(nodes & inputs.victims.has_pods)
    special = np.zeros(len(nodes), dtype=np.bool_)
    if not np.count_nonzero(promising):
        return Screening(promising, special, inputs)
    has_atomic_group = nodes_with_atomic_groups(state.cluster, state)
    capacities: dict[FilterPlugin, NodeCapacity] = {}
    relevant_victims: list[Ints] = []
    rejected_now = special  # by the filters to which these victims matter
    for run in result.runs[len(result.static.runs) :]:
        plugin = run.plugin
        if plugin.scope is Scope.NODE:
            if np.count_nonzero(run.verdicts):
                promising &= run.verdicts == 0
            continue
        if run.shortages or not np.count_nonzero(promising):
            continue
        tested = promising
        if capacity := capacities.get(plugin) or run.capacity or plugin.as_capacity(run.data, state, i):
            capacities[plugin] = capacity
            tested = promising & ~capacity.nodes  # the arithmetic covers the others
            if not np.count_nonzero(tested):
                continue
            special = special | tested
        verdicts, leaving = verdicts_without_victims(framework, state, i, run, tested)
        rejected = (verdicts != 0) & tested
        if leaving.size:
            relevant_victims.append(leaving)
            rejected_now = rejected_now | (run.verdicts != 0)
            is_unknown = verdicts == UNKNOWN
            if has_atomic_group is not None:  # a pod may stay with its group, and then satisfy an affinity
                is_unknown |= has_atomic_group
            special = special | is_unknown
            rejected &= ~is_unknown
        promising ^= rejected

    if has_atomic_group is not None:
        special = special | has_atomic_group
    if capacities:
        inputs = inputs._replace(capacities=tuple(capacities.values()))
    if relevant_victims:
        pods = distinct(np.concatenate(relevant_victims))
        hosts = state.node_of[pods]
        special = special | (np.bincount(hosts, minlength=len(nodes)) > 1)
        if np.count_nonzero(is_forced := rejected_now[hosts]):
            forced = np.full(len(nodes), NO_POD)
            forced[hosts[is_forced]] = pods[is_forced]
            inputs = inputs._replace(forced=forced)
    return Screening(promising, special, inputs)


def inputs_of(framework: Framework, state: State, i: int, pdb_tracker: PdbTracker) -> DryRunInputs | None:
    """Return the inputs of pod i's dry runs; None if arithmetic on arrays cannot decide what fits."""
    fit = framework.resources_filter
    if fit is None or state.cluster.dtype is object:
        return None
    requests = fit.pre_filter(state, i)
    if any(requests.served_by_devices):
        return None
    return DryRunInputs(state, i, pdb_tracker, fit, requests, potential_victims(state, i, pdb_tracker))


def has_verdicts_in_bulk(cycle: CycleState) -> bool:
    """Whether `verdicts_without_victims` can repeat the run of every filter."""
    return cycle.rejected is None and not (
        cycle.filters_sequentially
        and any(plugin.skips_rejected_nodes and plugin.depends_on_pods for plugin, _ in cycle.active_filters)
    )
