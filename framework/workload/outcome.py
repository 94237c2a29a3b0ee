"""The outcome of a workload cycle, in which all pods (*members*) of a pod group are scheduled together.

Each variant of the cycle has a subclass of `GroupCycle`. Through it, the greedy run applies the outcome, and
traces and explanations report it. A *placement* is a candidate set of nodes for the group.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from ..cycle.cycle import Cycle, apply
from .placement import PodGroupInfo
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
    info : PodGroupInfo
    rejection_reason : str
        Why no member is placed; empty if members are bound.
    error : bool
        Whether the cycle ended in an error.
    """

    variant: WorkloadCycleVariant
    info: PodGroupInfo
    rejection_reason: str
    error: bool

    @property
    def placed(self) -> bool:
        """Whether members are bound."""
        return not self.rejection_reason

    @property
    def constrained(self) -> bool:
        """Whether placements were made for a topology constraint."""
        return bool(self.info.group.topology_keys)

    @property
    @abstractmethod
    def placement(self) -> str | None:
        """The name of the placement in which the members' cycles are reported, or None."""

    @abstractmethod
    def evictions(self) -> Iterator[tuple[int, int]]:
        """Return the victims, most important first, each with the member that preempts it."""

    @abstractmethod
    def members(self, state: "State", pdb_tracker: "PdbTracker") -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried.

        A member's reasons can be read only until the next is yielded. `state` is the state in which the cycle
        ran, and is not changed.
        """

    def member_outcome(
        self, member_cycle: Cycle, message: str, *, has_group_message: bool = False
    ) -> MemberOutcome:
        """Return the outcome for a member of the group itself."""
        return MemberOutcome(
            member_cycle, message, self.info.group.key, self.placement or "", has_group_message
        )

    @abstractmethod
    def outcomes(self) -> Sequence[Cycle]:
        """Return the members' final cycles: each is bound, nominated or unchanged."""

    @abstractmethod
    def document(self, state: "State", pdb_tracker: "PdbTracker") -> dict[str, Any] | None:
        """Return the group's trace entry; None if the group had no cycle."""

    def apply_to(self, state: "State", pdb_tracker: "PdbTracker") -> Mapping[int, Sequence[int]]:
        """Apply the outcome; return the pods that lost a nomination, by the member that displaced them."""
        return {member_cycle.pod: apply(state, member_cycle, pdb_tracker) for member_cycle in self.outcomes()}
