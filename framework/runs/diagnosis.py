"""kube-scheduler's message for an unscheduled pod in a given state.

Results report this message for each pod that a plan leaves pending. Computing it takes a scheduling cycle, so
the latest one is cached, together with the version of the state. Pods that fit on the same nodes
(`equivalence_key`) share it. If it names a pod's claims, only the pods of its class (`PodInfo.cls`) do.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ..cycle.cycle import Cycle, run_post_filter, schedule_one
from ..cycle.equivalent_pods import equivalence_key
from ..cycle.pdb_tracker import PdbTracker
from ..cycle.runtime import framework_for
from ..definitions import names
from ..definitions.arrays import Ints
from ..definitions.message import NO_NODES, fit_error
from ..index.caches import Dependency, cached
from ..plugins.scheduling_gates import gates_message
from ..rules.groups import Group
from ..workload.units import group_in_cycle
from .shortage_messages import shortage_message

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ..cycle.filter_result import FilterResult
    from ..cycle.runtime import Framework
    from ..index.cluster import Cluster
    from ..state.state import State
    from ..workload.reasons import Reason


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """Why a pod is not placed.

    Attributes
    ----------
    message : str
        The text of its condition.
    blocked_by : tuple of str
        The plugins that rejected it, in the order in which the profile calls them.
    """

    message: str
    blocked_by: tuple[str, ...] = ()


def diagnose(cluster: Cluster, state: State, i: int) -> Diagnosis:
    """Return why pod i is not placed in `state`.

    Parameters
    ----------
    cluster : Cluster
    state : State
        The final state, with its nominations. Running pods of the input that are missing from it count as
        evicted, and are charged to their budgets.
    i : int
        A pending, gated or untried pod that is on no node.
    """
    info = cluster.pods[i]
    if info.pod.spec.scheduling_gates:
        return Diagnosis(gates_message(info.pod), (names.SCHEDULING_GATES,))
    if info.scheduler not in cluster.profiles:
        return Diagnosis(f"no scheduler profile matches the pod's schedulerName {info.scheduler!r}")
    group = group_in_cycle(cluster, i)
    if group is not None:
        reason = _group_reasons(cluster, state, group).get(i)
        if reason is not None:
            return Diagnosis(*reason)
    if not cluster.n_nodes:
        return Diagnosis(NO_NODES)
    # In one state, equivalent pods get the same diagnosis if they are nominated to the same node.
    latest = _latest_diagnoses(cluster)
    nominated = state.nominated.get(i)
    # A diagnosis is stored under one of these two keys (`_diagnose_with_cache_key`), so try both. They cannot
    # be confused: `equivalence_key` returns either `info.cls` itself or a tuple.
    for cache_key in (equivalence_key(cluster, state, i), info.cls):
        version, diagnosis = latest.get((cache_key, nominated), (None, None))
        if diagnosis is not None and version == _version_of(state):
            return diagnosis
    cache_key, diagnosis = _diagnose_with_cache_key(cluster, state, i)
    latest[cache_key, nominated] = _version_of(state), diagnosis
    return diagnosis


_StateVersion = tuple[int, int]


def _version_of(state: State) -> _StateVersion:
    return state.version, state.nominations_version


def _group_reasons(cluster: Cluster, state: State, group: Group) -> dict[int, Reason]:
    """Return why a group's members are not placed, computed once per state."""
    latest = _latest_group_reasons(cluster)
    version, reasons = latest.get(group.index, (None, {}))
    if version != _version_of(state):
        from ..workload.reasons import reasons_of_group

        reasons = reasons_of_group(cluster, state, group, _pdbs_after_evictions(cluster, state))
        latest[group.index] = _version_of(state), reasons
    return reasons


def _pdbs_after_evictions(cluster: Cluster, state: State) -> PdbTracker:
    """Return the budgets after charging the pods that are gone; shared, and not to be charged further."""
    latest = _latest_pdb_tracker(cluster)
    if state.version not in latest:
        latest.clear()
        pdb_tracker = latest[state.version] = PdbTracker(cluster)
        bound = _bound_pods(cluster)
        evicted = [j for j in bound[state.node_of[bound] < 0].tolist() if not cluster.pods[j].terminating]
        pdb_tracker.charge(evicted)  # against their PDBs
        pdb_tracker.count_evictions(evicted)  # against the user's limits on evictions
    return latest[state.version]


def _diagnose_with_cache_key(cluster: Cluster, state: State, i: int) -> tuple[Hashable, Diagnosis]:
    """Diagnose pod i; also return the key shared by all pods with the same diagnosis."""
    framework, pdb_tracker = framework_for(cluster, i), _pdbs_after_evictions(cluster, state)
    if (shortage := shortage_message(framework, state, i, pdb_tracker)) is not None:
        message, plugins = shortage
        return cluster.pods[i].cls, Diagnosis(message, _in_profile_order(framework, plugins))
    result = framework.filter_all(state, i, nominated=True)
    # Errors and PreFilter rejections name the pod's claims, so only pods of its class can share them.
    mentions_claims = result.pre_filter is not None or bool(result.error())
    cache_key = cluster.pods[i].cls if mentions_claims else equivalence_key(cluster, state, i)
    return cache_key, _diagnosis_of(framework, state, i, result, pdb_tracker)


def diagnose_alone(framework: Framework, state: State, i: int, pdb_tracker: PdbTracker) -> Diagnosis:
    """Return why a pod of the active queue is not placed, whatever its group."""
    return _diagnosis_of(framework, state, i, framework.filter_all(state, i, nominated=True), pdb_tracker)


def _diagnosis_of(
    framework: Framework, state: State, i: int, result: FilterResult, pdb_tracker: PdbTracker
) -> Diagnosis:
    """Turn pod i's filter results into its diagnosis, running preemption if no node passes."""
    cluster = framework.cluster
    blocked_by = _in_profile_order(framework, result.plugins)
    binding_error = None if result.error() else framework.binding_error(state, i)
    if len(result.feasible) and binding_error is not None:  # the filters pass, but Reserve or PreBind fails
        return Diagnosis(binding_error.message, (*blocked_by, binding_error.plugin))
    if len(result.feasible) and not result.error():
        # The pod fits on some node in the final state, so the message starts with their number instead of 0.
        text = fit_error(cluster.n_nodes, result.reason_counts())
        return Diagnosis(f"{len(result.feasible)}{text.removeprefix('0')}", blocked_by)
    if result.error() or i in state.nominated:
        # A whole cycle builds the error message, and tries the nominated node first.
        cycle = schedule_one(framework, state, i, pdb_tracker)
    else:  # the cycle would only repeat `result`, so go straight to PostFilter
        cycle = Cycle(i, result)
        run_post_filter(framework, state, cycle, pdb_tracker)
    return Diagnosis(cycle.message(cluster.n_nodes), blocked_by)


def _in_profile_order(framework: Framework, plugins: frozenset[str]) -> tuple[str, ...]:
    return tuple(filter(plugins.__contains__, framework.profile.rejectors))


# Each `_latest_…` function returns one dictionary per cluster, which its callers fill.
@cached(Dependency.STRUCTURE)
def _latest_diagnoses(cluster: Cluster) -> dict[Hashable, tuple[_StateVersion, Diagnosis]]:
    return {}


@cached(Dependency.STRUCTURE)
def _latest_group_reasons(cluster: Cluster) -> dict[int, tuple[_StateVersion, dict[int, Reason]]]:
    return {}


@cached(Dependency.STRUCTURE)
def _latest_pdb_tracker(cluster: Cluster) -> dict[int, PdbTracker]:
    return {}


@cached(Dependency.STRUCTURE)
def _bound_pods(cluster: Cluster) -> Ints:
    return np.array(cluster.bound, dtype=np.int64)
