"""The outcome of a workload cycle, in which all pods (*members*) of a pod group are scheduled together.

Each variant of the cycle has a subclass of `GroupCycle`. Through it, the greedy run applies the outcome, and
traces and explanations report it. A *placement* is a candidate set of nodes for the group.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import compress
from typing import TYPE_CHECKING, Any, NamedTuple

from ..cycle.cycle import Cycle, apply
from ..rules.composites import Composite
from ..rules.groups import Group
from .placement import PlacementAttempt, PodGroupInfo
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State


class MemberOutcome(NamedTuple):
    """The outcome of a group's cycle for one pod.

    Attributes
    ----------
    cycle : Cycle
        Its own cycle, with the outcome that the group's cycle gives it.
    message : str
        Its condition message; empty if it is bound.
    group : str
        Key of its PodGroup.
    placement : str
        The name of the placement in which it was tried; empty for the whole cluster, or if there was none.
    has_group_message : bool
        Whether `message` is the group's message instead of the pod's own.
    """

    cycle: Cycle
    message: str
    group: str
    placement: str
    has_group_message: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class GroupCycle(ABC):
    """A group's outcome, not yet applied to the state.

    Attributes
    ----------
    variant : WorkloadCycleVariant
    attempt : PlacementAttempt
        The attempt in the chosen placement, or in the first if none is feasible.
    rejection_reason : str
        Why no member is placed; empty if members are bound.
    error : bool
        Whether the cycle ended in an error.
    is_guarded : bool
        Whether a guard stopped the preemption for the whole group (KEP-4664).
    """

    variant: WorkloadCycleVariant
    attempt: PlacementAttempt
    rejection_reason: str
    error: bool = False
    is_guarded: bool = field(default=False, kw_only=True)

    @property
    def info(self) -> PodGroupInfo:
        """The group."""
        return self.attempt.info

    @property
    def placed(self) -> bool:
        """Whether members are bound."""
        return not self.rejection_reason

    @property
    def constrained(self) -> bool:
        """Whether placements were made for a topology constraint."""
        return bool(self.info.group.topology_keys)

    @abstractmethod
    def evictions(self) -> Iterator[tuple[int, int]]:
        """Return the victims, most important first, each with the member that preempts it."""

    @abstractmethod
    def members(self, state: State, pdb_tracker: PdbTracker) -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried.

        A member's reasons can be read only until the next is yielded. `state` is the state in which the cycle
        ran, and is not changed.
        """

    def _after_error(self, cycle: Cycle) -> tuple[Cycle, str]:
        """Fail a member after an error; return its cycle, and the group's message unless it is the cause."""
        text = cycle.error or self.rejection_reason
        failed = replace(cycle, outcome="unschedulable", node=-1, error=text, keeps_nomination=False)
        return failed, "" if cycle.error else text

    def _summary(
        self, placements: list[dict[str, Any]], *, is_chosen: bool, is_waiting: bool
    ) -> dict[str, Any]:
        """Return the fields that every variant's trace entry has; `is_chosen` is about `attempt`."""
        document: dict[str, Any] = {
            kind_field(self.info.group): self.info.group.key,
            "pods": [self.variant.cluster.pods[i].key for i in self.info.pods],
            "placements": placements,
            "placement": self.attempt.placement.name if is_chosen else None,
            "result": "scheduled",
        }
        if not self.placed:
            failure = "error" if self.error else "unschedulable"
            document["result"] = "waitingOnPreemption" if is_waiting else failure
            document["reason"] = "SchedulerError" if self.error else "Unschedulable"
            document["message"] = self.rejection_reason
        return document

    def _describe_attempt(self, attempt: PlacementAttempt, cycles: Sequence[Cycle]) -> dict[str, Any]:
        pods, names = self.variant.cluster.pods, self.variant.cluster.node_names
        return {
            "name": attempt.placement.name,
            "nodes": list(compress(names, attempt.placement.nodes)),
            "status": attempt.status,
            "members": [
                {"pod": pods[c.pod].key, "node": names[c.node] if c.node >= 0 else None} for c in cycles
            ],
        }

    @abstractmethod
    def outcomes(self) -> Sequence[Cycle]:
        """Return the members' final cycles: each is bound, nominated or unchanged."""

    @abstractmethod
    def document(self, state: State, pdb_tracker: PdbTracker) -> dict[str, Any] | None:
        """Return the group's trace entry; None if the group had no cycle."""

    def apply_to(self, state: State, pdb_tracker: PdbTracker) -> Mapping[int, Sequence[int]]:
        """Apply the outcome; return the pods that lost a nomination, by the member that displaced them."""
        return {member_cycle.pod: apply(state, member_cycle, pdb_tracker) for member_cycle in self.outcomes()}


def kind_field(group: Group) -> str:
    """Return the field that names a group in a trace."""
    return "compositePodGroup" if isinstance(group, Composite) else "podGroup"
