"""The workload cycle of a group hierarchy, which is attempted, bound and preempts as a unit.

Sources: KEP-6012, "Recursive Scheduling Cycle Execution" and "Preemption triggering rules"; kube-scheduler
schedule_one_podgroup.go (1.37).

`composite.TreeWalk` finds the assignment. This module adds preemption, and reports the outcome of each pod
(*member*) of the tree. A `node` here is a group in the tree, not a cluster node. A *placement* is a candidate
set of cluster nodes for a group, such as one rack.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import numpy as np

from ..cycle.cycle import Cycle, apply, fill_in_details
from ..cycle.runtime import framework_for
from ..definitions.message import NO_NODES
from ..rules.composites import Composite
from .attempt import PlacementAttempt, assume_on_plugins, place_members
from .composite import SubtreeOutcome, TreeWalk
from .outcome import MemberOutcome
from .placement import Assignment, Placement, current_group_info
from .placement_cycle import WAITING, PlacedCycle, nominated_member
from .preemption import find_victims
from .variant_selection import variant_of_trees
from .variants import NONE_SCHEDULABLE

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..index.cluster import Cluster
    from ..state.state import State


@dataclass(frozen=True, slots=True, eq=False)
class TreeCycle(PlacedCycle):
    """The outcome of a tree's cycle.

    Attributes
    ----------
    trial : SubtreeOutcome or None
        The result of trying the root, with its subtree, whether or not it fits; None if nothing was tried.
        The inherited `attempt` is set only if it fits, and is a flat list of the accepted members' cycles.
    """

    trial: SubtreeOutcome | None = None

    @property
    def constrained(self) -> bool:
        """Whether any group of the tree that was tried has a topology constraint."""
        return any(node.info.group.topology_keys for node in _tree_nodes(self.trial))

    def members(self, state: "State", pdb_tracker: "PdbTracker") -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried."""
        root = self.info.group
        assert isinstance(root, Composite)
        keys = {i: leaf.key for leaf in root.leaves() for i in leaf.pending}
        reported: set[int] = set()
        if self.trial is not None:
            for member in _MemberOutcomes(self, pdb_tracker).below(
                state.copy(), self.trial, ancestor_reason=""
            ):
                reported.add(member.cycle.pod)
                yield member
        for i in self.info.pods:
            if i not in reported:
                yield _member_outcome(self, Cycle(i), "", self.rejection_reason, keys[i])

    def document(self, state: "State", pdb_tracker: "PdbTracker") -> dict[str, Any] | None:
        """Return the tree's trace entry, with the groups that were tried, parents first."""
        group_entry = PlacedCycle.document(self, state, pdb_tracker)
        if group_entry is None:
            return None
        del group_entry["podGroup"]
        group_entries = [_entry(node) for node in _tree_nodes(self.trial)]
        return {"compositePodGroup": self.info.group.key, **group_entry, "groups": group_entries}


def schedule_tree(
    cluster: "Cluster",
    state: "State",
    root: Composite,
    pdb_tracker: "PdbTracker",
    evicted: Collection[int] = (),
) -> TreeCycle | None:
    """Try to place a tree; changes nothing. Parameters and result as for `schedule_group`."""
    info = current_group_info(cluster, state, root, evicted)  # `info.pods` are the members to place
    if not info.pods:
        return None
    variant = variant_of_trees(cluster, info.pods[0])  # the settings of the cycle for their profile
    if root.waiting_reason is not None:
        return TreeCycle(variant, info, rejection_reason=root.waiting_reason, error=True)
    if not cluster.n_nodes:
        return TreeCycle(variant, info, rejection_reason=NO_NODES, error=True)
    everywhere = Placement("", np.ones(cluster.n_nodes, dtype=np.bool_))
    tree_walk = TreeWalk(variant, pdb_tracker, evicted)
    trial = tree_walk.attempt(state, root, everywhere)
    if trial.error:
        return TreeCycle(variant, info, rejection_reason=trial.rejection_reason, error=True, trial=trial)
    if trial.assignment:
        accepted = PlacementAttempt(trial.placement or everywhere, tuple(trial.accepted_cycles()), "")
        return TreeCycle(variant, info, rejection_reason="", error=False, attempt=accepted, trial=trial)
    rejection_reason = trial.rejection_reason or NONE_SCHEDULABLE
    if trial.hopeless:  # members or groups are missing, which no eviction can change
        return TreeCycle(variant, info, rejection_reason=rejection_reason, error=False, trial=trial)

    def place(emptied: "State") -> Assignment:
        return tree_walk.attempt(emptied, root, everywhere).assignment

    def in_other_domain(j: int, assignment: Assignment) -> bool:
        return _is_in_other_domain(cluster, state, root, j, assignment)

    preemption = find_victims(variant, state, info, pdb_tracker, place, in_other_domain)
    if isinstance(preemption, str):
        return TreeCycle(
            variant, info, rejection_reason=f"{rejection_reason}, {preemption}", error=False, trial=trial
        )
    return TreeCycle(variant, info, rejection_reason=WAITING, error=False, preemption=preemption, trial=trial)


def _is_in_other_domain(
    cluster: "Cluster", state: "State", root: Composite, j: int, assignment: Assignment
) -> bool:
    """Whether a running member is in another domain than the new members of a group that it is below."""
    for group in (*root.leaves(), *root.composites_in_subtree()):
        if j in group.members:
            for key in group.topology_keys:
                ids = cluster.domains(key).ids
                domain = ids[state.node_of[j]]
                if any(ids[n] != domain for i, n in assignment.items() if i in group.members):
                    return True
    return False


class _MemberOutcomes:
    """Replays a tree's attempt in order to report each member's outcome with its reasons."""

    def __init__(self, cycle: TreeCycle, pdb_tracker: "PdbTracker") -> None:
        self._cycle = cycle
        self._pdb_tracker = pdb_tracker

    def below(self, state: "State", node: SubtreeOutcome, ancestor_reason: str) -> Iterator[MemberOutcome]:
        """Yield the members of a subtree and place them in `state`, given why an ancestor failed.

        The subtree is replayed on a copy of `state`, and only its accepted members are then placed in
        `state` itself. Later siblings therefore do not see the members of a subtree that failed.
        """
        rejection_reason = node.rejection_reason or ancestor_reason
        if isinstance(node.info.group, Composite):
            yield from self._children(state.copy(), node, rejection_reason)
        else:
            yield from self._pod_group(state.copy(), node, rejection_reason)
        for member_cycle in node.accepted_cycles():
            if member_cycle.outcome == "bound":
                apply(state, member_cycle, self._pdb_tracker)

    def _children(
        self, state: "State", node: SubtreeOutcome, rejection_reason: str
    ) -> Iterator[MemberOutcome]:
        """Yield the members of the children that were tried, then those of the remaining children."""
        assert isinstance(node.info.group, Composite)
        if node.placement is not None:
            with assume_on_plugins(self._cycle.variant, state, node.info, node.placement):
                for child in node.children:
                    yield from self.below(state, child, rejection_reason)
        for group in node.info.group.children[len(node.children) :]:
            for i in group.pending:
                if i in node.info.pods:
                    yield _member_outcome(self._cycle, Cycle(i), "", rejection_reason, group.key)

    def _pod_group(
        self, state: "State", node: SubtreeOutcome, rejection_reason: str
    ) -> Iterator[MemberOutcome]:
        """Yield the members of a PodGroup by repeating their cycles, then those that were not tried.

        A pod's reasons can only be read from the state at its turn, hence the repetition. The devices are
        copied from the first run, because those are the ones that the tree's result binds.
        """
        cycle, key = self._cycle, node.info.group.key
        reported = 0
        if node.placement is not None:
            steps = place_members(cycle.variant, state, node.info, node.placement, self._pdb_tracker)
            # Stop with the shorter of the two: members that the attempt did not reach are reported below.
            with assume_on_plugins(cycle.variant, state, node.info, node.placement):
                for attempted, member_cycle in zip(node.cycles, steps, strict=False):
                    reported += 1
                    fill_in_details(
                        framework_for(cycle.variant.cluster, member_cycle.pod), state, member_cycle
                    )
                    message = member_cycle.message(cycle.variant.cluster.n_nodes)
                    with_devices = replace(member_cycle, allocations=attempted.allocations)
                    yield _member_outcome(
                        cycle, with_devices, message, rejection_reason, key, node.placement.name
                    )
        for i in node.info.pods[reported:]:
            yield _member_outcome(cycle, Cycle(i), "", rejection_reason, key)


def _member_outcome(
    tree: TreeCycle, member_cycle: Cycle, message: str, rejection_reason: str, group: str, placement: str = ""
) -> MemberOutcome:
    """Adjust a member's own cycle to the tree's outcome.

    `message` is from the member's own cycle, and `rejection_reason` says why its group or an ancestor failed;
    either may be empty. `group` and `placement` are the names to report. `has_group_message` is set if
    the message reported is that of a group or the tree, not the member's own.
    """
    if tree.error:  # an error fails every member
        text = member_cycle.error or tree.rejection_reason
        failed = replace(member_cycle, outcome="unschedulable", node=-1, error=text)
        return MemberOutcome(failed, text, group, placement, has_group_message=not member_cycle.error)
    if tree.placed and not rejection_reason:  # its group is placed, so its own outcome stands
        return MemberOutcome(member_cycle, message, group, placement)
    preemption = tree.preemption
    if preemption is not None and member_cycle.pod in preemption.assignment:  # it waits for victims
        return MemberOutcome(
            nominated_member(preemption, member_cycle),
            tree.rejection_reason,
            group,
            placement,
            has_group_message=True,
        )
    # Its group failed, so it stays pending even if it found a node.
    unscheduled = replace(member_cycle, outcome="unschedulable", node=-1)
    return MemberOutcome(
        unscheduled,
        message or rejection_reason or tree.rejection_reason,
        group,
        placement,
        has_group_message=not message,
    )


def _entry(node: SubtreeOutcome) -> dict[str, Any]:
    """Describe the outcome of a tree's group, with its placement if one was tried."""
    group = node.info.group
    kind = "compositePodGroup" if isinstance(group, Composite) else "podGroup"
    status = "Unschedulable" if node.rejection_reason else "Success"
    if node.error:
        status = "Error"
    return {
        kind: group.key,
        "placement": node.placement.name if node.placement is not None else None,
        "status": status,
        **({"message": node.rejection_reason} if node.rejection_reason else {}),
    }


def _tree_nodes(trial: SubtreeOutcome | None) -> Iterator[SubtreeOutcome]:
    if trial is not None:
        yield trial
        for child in trial.children:
            yield from _tree_nodes(child)
