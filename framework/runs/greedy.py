"""The greedy baseline: kube-scheduler's algorithm, repeated over the pending pods until nothing changes.

A *pass* tries each pending pod once, in queue order, as `trace` does. Afterwards its victims leave and are
charged to their budgets. Nominated pods then bind in queue order if they still fit their node, and otherwise
lose the nomination. A group's nominated pods bind together if enough fit, or in the group's next cycle if the
variant requires one. A pod that may not preempt because of a terminating pod on its nominated node keeps the
nomination and waits (default_preemption.go, PodEligibleToPreemptOthers).

A pod whose failed attempt is already recorded in its status (`RETRIED`, KEP-3990) is not tried in the first
pass, or until nothing else changes if it waits for a timeout.

The loop terminates: a pod binds or leaves at most once, each nomination removes a pod, and a pass that
repeats an earlier result with no binding or removal in between is the last.

A *unit* is what one cycle schedules: a pod, a pod group or a tree of groups. A *budget* is a
PodDisruptionBudget, and the *variant* is the version of the algorithm for groups. Pods (`i`, `j`) and nodes
are indices into the `Cluster`.
"""

from collections.abc import Collection, Hashable, Sequence
from dataclasses import field, replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.extensions import ACTIVE
from ...models.kubernetes.annotations import RETRIED
from ...models.lazy_dataclass import dataclass
from ...runtime.memory import bulk_allocation, collect_young
from ...runtime.progress import ProgressListener, ignore_progress
from ..cycle.cycle import Cycle, apply, schedule_one
from ..cycle.equivalent_pods import equivalence_key
from ..cycle.hopeless import is_hopeless
from ..cycle.pdb_tracker import PdbTracker
from ..cycle.preemption import WAITING_FOR_VICTIM_MESSAGE
from ..cycle.runtime import framework_for
from ..dra.index import claim_keys
from ..index.queue_order import queue_position
from ..rules.groups import Group
from ..state.moves import Bind, Deallocate, Leave, Mark, Move
from ..state.state import State
from ..workload.composite_rules import gaining_groups_have_quorum
from ..workload.units import group_in_cycle, initial_state, scheduling_units

if TYPE_CHECKING:
    from ..index.cluster import Cluster

# The garbage collector is paused during a run. Only users' code leaves reference cycles, and needs it.
_CYCLES_PER_COLLECTION: Final = 256
_REPORTS_PER_PASS: Final = 2000


@dataclass(slots=True)
class GreedyOutcome:
    """The result of kube-scheduler's algorithm on a round.

    Attributes
    ----------
    steps : list of Move
        In order.
    node_of_new : dict
        Pod to node, for pods that were bound and not evicted afterwards.
    victims : list of (int, int, int)
        In order: the victim, its node, and its preemptor (which may have ended elsewhere).
    nominations : dict
        Pod to (node, victims), for pods that were nominated and have bound there.
    state : State
        The final state. Pods still nominated in it wait for a terminating pod.
    passes : int
        The number of passes, including the last one, which changed nothing.
    failed : set of int
        Those pods of `until_failure_of` that the last pass tried and neither bound nor nominated.
    """

    state: State
    steps: list[Move] = field(default_factory=list)
    node_of_new: dict[int, int] = field(default_factory=dict)
    victims: list[tuple[int, int, int]] = field(default_factory=list)
    nominations: dict[int, tuple[int, tuple[int, ...]]] = field(default_factory=dict)
    passes: int = 0
    failed: set[int] = field(default_factory=set)


def run_to_quiescence(
    cluster: Cluster, watch: ProgressListener = ignore_progress, *, until_failure_of: Collection[int] = ()
) -> GreedyOutcome:
    """Run passes over the pending pods until one changes nothing; `watch` receives progress in pods.

    The run also ends after a pass in which an attempt for a pod of `until_failure_of` fails.
    """
    run = _GreedyRun(cluster, watch, until_failure_of)
    with bulk_allocation():
        has_changed = True
        while has_changed and not run.outcome.failed:
            has_changed = run.one_pass()
            has_changed = run.release("backoff") or has_changed or run.release("timeout")
    return run.outcome


class _GreedyRun:
    """The state of one greedy run across its passes."""

    def __init__(self, cluster: Cluster, watch: ProgressListener, watched: Collection[int]) -> None:
        self._cluster = cluster
        self._listener = watch
        self._pdb_tracker = PdbTracker(cluster)
        self._state = initial_state(cluster)
        self._watched = watched
        self._runs_user_code = bool(ACTIVE) or not all(p.is_built_in for p in cluster.profiles.values())
        # The pods that are retried later, and after what. Members of a group go with their group.
        self._delayed = {
            i: after
            for i in cluster.pending
            if (after := cluster.pods[i].pod.metadata.annotations.get(RETRIED)) in ("backoff", "timeout")
            and group_in_cycle(cluster, i) is None
        }
        self._queue = sorted(cluster.pending, key=lambda i: queue_position(cluster.pods[i]))
        self._pending = [i for i in self._queue if i not in self._delayed]
        # Nominated pod -> its victims. A pod that is already nominated in the input has no entry.
        self._victims_of: dict[int, tuple[int, ...]] = {}
        # The attempts that failed: (equivalence key or group, state version, nominations version).
        self._failed_attempts: set[tuple[Hashable, int, int]] = set()
        # The pods that, in the current pass, wait for a terminating pod on their nominated node.
        self._awaiting_victims: set[int] = set()
        # The nominations at the end of each pass since a pod was last bound or left.
        self._earlier_nominations: set[frozenset[tuple[int, int]]] = set()
        self._evicted: set[int] = set()
        self._expects_failure = False  # whether the last pod failed, so that the next probably will
        self._unscreened: set[int] = set()  # the pods whose failure `is_hopeless` has not foreseen
        self.outcome = GreedyOutcome(self._state)

    def release(self, after: str) -> bool:
        """Queue the pods that are retried after a `backoff` or a `timeout`; return whether there are any."""
        if not (released := {i for i, reason in self._delayed.items() if reason == after}):
            return False
        self._delayed = {i: reason for i, reason in self._delayed.items() if i not in released}
        queued = released.union(self._pending)
        self._pending = [i for i in self._queue if i in queued]
        return True

    def one_pass(self) -> bool:
        """Try each pending pod, remove victims and bind nominated pods; return whether anything changed."""
        self.outcome.passes += 1
        n_earlier_steps = len(self.outcome.steps)
        victims: dict[int, int] = {}  # victim -> preemptor
        self._awaiting_victims.clear()
        n_tried = 0
        phase = f"greedy, pass {self.outcome.passes}: pods"
        stride = 1 + len(self._pending) // _REPORTS_PER_PASS
        for number, unit in enumerate(
            scheduling_units(self._cluster, self._pending, is_first_pass=self.outcome.passes == 1), 1
        ):
            if self._runs_user_code and number % _CYCLES_PER_COLLECTION == 0:
                collect_young()
            if (number - 1) % stride == 0 or isinstance(unit, Group):
                self._listener(phase, n_tried, len(self._pending))
            if isinstance(unit, Group):
                self._try_group(unit, victims)
                n_tried += len(unit.pending)
            else:
                self._try_pod(unit, victims)
                n_tried += 1
        state = self._state
        self.outcome.failed = {
            i
            for i in self._pending
            if i in self._watched and state.node_of[i] < 0 and i not in state.nominated
        }
        self._remove_victims(victims)
        lost_nomination = self._settle_nominations()
        done = {*self.outcome.node_of_new, *self._evicted}
        self._pending = [i for i in self._pending if i not in done]
        if len(self.outcome.steps) > n_earlier_steps:
            self._earlier_nominations.clear()
            return True
        # A lost nomination frees capacity for another pass. Stop if the result repeats, though: a group that
        # is nominated without victims, and not bound, loses its nominations again in every pass.
        nominations = frozenset(self._state.nominated.items())
        is_repeated = nominations in self._earlier_nominations
        self._earlier_nominations.add(nominations)
        return lost_nomination and not is_repeated

    def _try_pod(self, i: int, victims: dict[int, int]) -> None:
        """Run a pod's cycle, unless an equivalent pod has just failed and nothing has changed."""
        state = self._state
        key = (equivalence_key(self._cluster, state, i), state.version, state.nominations_version)
        if i not in state.nominated and key in self._failed_attempts:
            return
        framework = framework_for(self._cluster, i)
        is_screened = (self._expects_failure or self.outcome.passes > 1) and i not in self._unscreened
        if is_screened and is_hopeless(framework, state, i, self._pdb_tracker):
            self._failed_attempts.add(key)
            return
        cycle = schedule_one(framework, state, i, self._pdb_tracker)
        self._expects_failure = cycle.outcome == "unschedulable"
        if is_screened and self._expects_failure:
            self._unscreened.add(i)
        if cycle.outcome == "unschedulable" and i not in state.nominated:
            self._failed_attempts.add(key)
        if cycle.outcome == "nominated":
            self._victims_of[i] = cycle.victims
        elif cycle.preemption is not None and cycle.preemption.ineligible == WAITING_FOR_VICTIM_MESSAGE:
            self._awaiting_victims.add(i)
        self._record_victims([(j, i) for j in cycle.victims], victims)
        apply(state, cycle, self._pdb_tracker)
        self._record_cycle(cycle)

    def _try_group(self, group: Group, victims: dict[int, int]) -> None:
        """Run a group's cycle, unless it has just failed and nothing has changed since."""
        from ..workload.cycle import schedule_group

        state = self._state
        key = (~group.index, state.version, state.nominations_version)  # negative, unlike a pod's key
        if key in self._failed_attempts:
            return
        cycle = schedule_group(self._cluster, state, group, self._pdb_tracker, self._evicted)
        if cycle is None:
            return
        evictions = list(cycle.evictions())
        if not (cycle.placed or evictions):
            self._failed_attempts.add(key)
        outcomes = cycle.outcomes()
        for member_cycle in outcomes:
            i, node = member_cycle.pod, member_cycle.node
            if member_cycle.outcome == "nominated":
                self._victims_of[i] = tuple(victim for victim, preemptor in evictions if preemptor == i)
            elif member_cycle.outcome == "bound" and state.nominated.get(i) == node:
                self.outcome.nominations[i] = (node, self._victims_of.get(i, ()))
        self._record_victims(evictions, victims)
        cycle.apply_to(state, self._pdb_tracker)
        freed: set[str] = set()  # members with the same failure free the same claim, once
        for member_cycle in outcomes:
            self._record_cycle(
                replace(member_cycle, deallocated="") if member_cycle.deallocated in freed else member_cycle
            )
            freed.add(member_cycle.deallocated)

    def _record_victims(self, evictions: Sequence[tuple[int, int]], victims: dict[int, int]) -> None:
        """Add (victim, preemptor) pairs to the pass's `victims`, with a step for each new eviction."""
        self._pdb_tracker.count_evictions(j for j, _ in evictions)
        for j, i in evictions:
            if not self._state.terminating[j] and j not in victims:
                self.outcome.steps.append(Mark(j))
            victims.setdefault(j, i)

    def _record_cycle(self, cycle: Cycle) -> None:
        """Record the changes of a cycle."""
        if cycle.deallocated:
            self.outcome.steps.append(Deallocate(claim_keys(self._cluster).index(cycle.deallocated)))
        if cycle.outcome == "bound":
            self._record_binding(cycle.pod, cycle.node)

    def _record_binding(self, i: int, node: int) -> None:
        self.outcome.steps.append(Bind(i, node))
        self.outcome.node_of_new[i] = node

    def _remove_victims(self, victims: dict[int, int]) -> None:
        """Let a pass's victims leave; they use their budgets, unless they were terminating in the input."""
        pods = self._cluster.pods
        self._pdb_tracker.charge(j for j in victims if not pods[j].terminating)
        for j, preemptor in victims.items():
            self.outcome.victims.append((j, int(self._state.node_of[j]), preemptor))
            self.outcome.steps.append(Leave(j))
            self.outcome.node_of_new.pop(j, None)
            self.outcome.nominations.pop(j, None)
            self._state.remove(j)
            self._evicted.add(j)

    def _settle_nominations(self) -> bool:
        """Bind nominated pods that still fit their node; return whether any lost its nomination."""
        lost = False
        self._state.nominations.forget_totals()
        nominated = {i for i in self._pending if i in self._state.nominated}
        for unit in scheduling_units(
            self._cluster, [i for i in self._pending if i in nominated], is_first_pass=False
        ):
            if isinstance(unit, Group) and unit.cycle.binds_in_cycle:
                continue
            together = [i for i in unit.pending if i in nominated] if isinstance(unit, Group) else [unit]
            lost |= self._settle_unit(together, unit if isinstance(unit, Group) else None)
        return lost

    def _has_quorum(self, bound: Sequence[int], group: Group | None) -> bool:
        """Whether the pods bound by nomination suffice: a single pod, a group, or every group of a tree."""
        if group is None:
            return bool(bound)
        member_nodes = {i: int(self._state.node_of[i]) for i in group.members if self._state.node_of[i] >= 0}
        return gaining_groups_have_quorum(group, member_nodes, bound)

    def _fits_after_waiting(self, i: int, node: int) -> bool:
        """Whether a nominated pod passes once the pods that terminate on its node are gone.

        If not, kube-scheduler clears the nomination as soon as they are gone: other pods have taken the
        capacity, and the nomination must not keep the rest of the node empty.
        """
        later = self._state.copy()
        for j in np.flatnonzero((later.node_of == node) & later.terminating).tolist():
            later.remove(j)
        return framework_for(self._cluster, i).filter_nominated(later, i, node).ok

    def _settle_unit(self, pods: Sequence[int], group: Group | None) -> bool:
        """Bind a unit's nominated pods that pass, if enough do; return whether any lost its nomination."""
        state = self._state
        n_waiting = 0  # the pods that keep their nomination until their victims are gone; never group members
        bound: list[tuple[int, int]] = []
        nodes = {i: state.nominated[i] for i in pods}
        if group is not None:  # members are scheduled together, so they ignore each other's nominations
            for i in pods:
                state.withdraw_nomination(i)
        for i, node in nodes.items():
            framework = framework_for(self._cluster, i)
            passes = framework.filter_nominated(state, i, node).ok and not framework.binding_error(state, i)
            if not passes and i in self._awaiting_victims and self._fits_after_waiting(i, node):
                n_waiting += 1
                continue
            if group is None:
                state.withdraw_nomination(i)
            if passes:
                state.place(i, node, framework.reserve(state, i, node))
                bound.append((i, node))
        if not self._has_quorum([i for i, _ in bound], group):
            for i, _ in reversed(bound):
                state.take_back(i)
            bound = []
        for i, node in bound:
            self._record_binding(i, node)
            self.outcome.nominations[i] = (node, self._victims_of.get(i, ()))
        n_lost = len(pods) - len(bound) - n_waiting
        return n_lost > 0
