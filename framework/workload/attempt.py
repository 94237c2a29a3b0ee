"""Try a group in one placement (a candidate set of nodes), pod by pod and without backtracking.

`place_members` runs the cycles of the group's pods (its *members*), and `try_placement` runs it on a copy of
the state and judges the result. The *variant* is the version of the group algorithm (`variants`).

Source: KEP-5732, "Pod-Level Filtering and Feasibility Check"; kube-scheduler schedule_one_podgroup.go
(podGroupSchedulingDefaultAlgorithm).
"""

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ...models.errors import ExtensionError
from ..cycle.cycle import Cycle, apply, find_node
from ..cycle.runtime import framework_for
from ..definitions.status import Status
from .interfaces import PlacementState
from .placement import Placement, PodGroupInfo
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..index.cluster import Cluster
    from ..state.state import State


@dataclass(frozen=True, slots=True, eq=False)
class PlacementAttempt:
    """The outcome of a group in a placement.

    Attributes
    ----------
    placement : Placement
    cycles : tuple of Cycle
        The members that were tried, in order.
    rejection_reason : str
        Why the placement is not feasible; empty if it is.
    error : bool
        Whether a member's cycle ended in an error, which ends the group's cycle.
    """

    placement: Placement
    cycles: tuple[Cycle, ...]
    rejection_reason: str
    error: bool = False

    @property
    def assignment(self) -> dict[int, int]:
        """The node of each member that fits in the placement."""
        return {cycle.pod: cycle.node for cycle in self.cycles if cycle.outcome == "bound"}


def place_members(
    variant: WorkloadCycleVariant,
    state: "State",
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: "PdbTracker",
) -> Iterator[Cycle]:
    """Try the members one after another, and bind those that find a node in the placement.

    Each cycle is yielded before it is applied, so that its reasons can still be read from the state. The loop
    ends early once the remaining members cannot reach the required number.
    """
    cluster = variant.cluster
    scheduled = len(info.scheduled)
    remaining = len(info.pods)
    failures: dict[int, tuple[int, Cycle]] = {}  # pod class -> (version of the state, its failed cycle)
    for i in info.pods:
        if scheduled + remaining < variant.needed(info):
            return
        cycle = _repeated_failure(cluster, state, i, failures) or find_node(
            framework_for(cluster, i), state, i, placement.nodes
        )
        yield cycle
        if cycle.error:
            return
        remaining -= 1
        if cycle.outcome == "bound":
            apply(state, cycle, pdb_tracker)
            scheduled += 1
        elif i not in state.nominated:
            failures[cluster.pods[i].cls] = state.version, cycle


def _repeated_failure(
    cluster: "Cluster", state: "State", i: int, failures: dict[int, tuple[int, Cycle]]
) -> Cycle | None:
    """Return the cycle of a pod like this one that has just failed, if nothing has changed since."""
    version, cycle = failures.get(cluster.pods[i].cls, (0, None))
    if cycle is None or version != state.version or i in state.nominated:
        return None
    return replace(cycle, pod=i)


def try_placement(
    variant: WorkloadCycleVariant,
    state: "State",
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: "PdbTracker",
) -> PlacementAttempt:
    """Try a group in a placement; the state is left as it was."""
    trial = state.copy()
    with assume_on_plugins(variant, trial, info, placement) as rejection:
        if rejection:
            return PlacementAttempt(placement, (), rejection)
        cycles = _with_devices(place_members(variant, trial, info, placement, pdb_tracker), placement)
    if cycles and cycles[-1].error:
        text = f"failed to schedule other pod from a pod group: {cycles[-1].error}"
        return PlacementAttempt(placement, cycles, text, error=True)
    placed = sum(cycle.outcome == "bound" for cycle in cycles)
    rejection_reason = variant.why_infeasible(
        info, len(info.scheduled) + placed, len(info.pods) - len(cycles)
    )
    return PlacementAttempt(placement, cycles, rejection_reason)


def _with_devices(cycles: Iterable[Cycle], placement: Placement) -> tuple[Cycle, ...]:
    """Attach the placement's device allocations to the first bound member; later ones share them."""
    done = list(cycles)
    first = next((k for k, cycle in enumerate(done) if cycle.outcome == "bound"), None)
    if first is not None and placement.allocations:
        done[first] = replace(done[first], allocations={**placement.allocations, **done[first].allocations})
    return tuple(done)


@contextmanager
def assume_on_plugins(
    variant: WorkloadCycleVariant, state: "State", info: PodGroupInfo, placement: Placement
) -> Iterator[str]:
    """Assume a placement for a block, and always revert it. Yield why it is rejected, if it is."""

    def revert(plugin: PlacementState) -> None:
        if failure := _failure(plugin, plugin.revert_placement(state, info, placement)):
            raise ExtensionError(f"placement plugin {plugin.name}: revert_placement failed: {failure}")

    with ExitStack() as stack:
        rejection = ""
        for plugin in variant.states:
            if rejection := _failure(plugin, plugin.assume_placement(state, info, placement)):
                break
            stack.callback(revert, plugin)
        yield rejection


def _failure(plugin: PlacementState, status: object) -> str:
    """Return the message of a failed `assume_placement` or `revert_placement`; empty for success."""
    if status is None:
        return ""
    if not isinstance(status, Status):
        raise ExtensionError(
            f"placement plugin {plugin.name}: assume and revert must return a Status or None"
        )
    return "" if status.ok else status.message or f"{plugin.name} rejected the placement"
