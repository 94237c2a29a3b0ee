"""The outcome of filtering one pod on all nodes.

The result stores each filter's *verdicts*, small integers that encode the reason (0 passes), and the mask of
the nodes that this filter was the first to reject. Codes and texts are built on demand. N counts the nodes.
"""

from collections import Counter
from collections.abc import Callable
from functools import cache, cached_property
from itertools import compress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ..definitions import names
from ..definitions.arrays import Bools, Ints, representatives
from ..definitions.status import SUCCESS, Code, Status
from ..plugins.base import FilterPlugin, NodeCapacity, Verdicts
from .cycle_state import CycleState
from .node_filter import add_nominees

if TYPE_CHECKING:
    from ..plugins.node_resources_fit import Shortages
    from ..state.state import State


_BYTE: Final = 256
"""The number of values that a verdict can have."""

_NO_INDICES: Final[Ints] = np.zeros(0, dtype=np.int64)

REASON_OUTSIDE: Final = "node(s) didn't satisfy plugin(s) [NodeAffinity]"
STATUS_OUTSIDE: Final = Status(Code.UNRESOLVABLE, names.NODE_AFFINITY, (REASON_OUTSIDE,))


class FilterRun(NamedTuple):
    """One filter's verdicts on all nodes.

    Attributes
    ----------
    with_nominees : bool
        Whether the nominated pods were added to their nodes.
    shortages : Shortages or None
        The reasons of NodeResourcesFit.
    capacity : NodeCapacity or None
        The result of `FilterPlugin.as_capacity`, if the run has used it.
    """

    plugin: FilterPlugin
    data: Any
    verdicts: Verdicts
    with_nominees: bool = False
    shortages: Shortages | None = None
    capacity: NodeCapacity | None = None

    def count_reasons(
        self, state: State, i: int, nodes: Bools, status_on: Callable[[int], Status], counts: Counter[str]
    ) -> None:
        """Add the reasons of some rejected nodes to `counts`; `status_on` is called for few of them."""
        plugin, data, verdicts = self.plugin, self.data, self.verdicts
        if self.shortages:
            for reason, is_short in zip(self.shortages.reasons, self.shortages.table & nodes, strict=False):
                counts[reason] += int(np.count_nonzero(is_short))
        elif plugin.fixed_reasons:
            while nodes[n := int(nodes.argmax())]:
                equal = nodes & (verdicts == verdicts[n])
                for reason in plugin.reasons(plugin.fork(data, state, i, n), verdicts.item(n)):
                    counts[reason] += int(np.count_nonzero(equal))
                nodes = nodes ^ equal
        elif (indices := nodes.nonzero()[0]).size:
            keys = plugin.reason_keys(data, state, indices) * _BYTE + verdicts[indices]
            for position, size in representatives(keys):
                for reason in status_on(indices.item(position)).reasons:
                    counts[reason] += size


class StaticResult:
    """The results of the static filters that a pod's cycle runs first, which many classes of pods share.

    The attributes are those of a `FilterResult` after these runs. `reason_counts` is set on first use.
    """

    def __init__(self, cycle: CycleState, n_filters: int, n_nodes: int) -> None:
        self.excluded_nodes = cycle.excluded_nodes
        self.runs = [FilterRun(plugin, data, data) for plugin, data in cycle.active_filters[:n_filters]]
        self.passed: Bools = (
            np.ones(n_nodes, np.bool_) if cycle.excluded_nodes is None else ~cycle.excluded_nodes
        )
        self.rejections: list[tuple[FilterRun, Bools]] = []
        self.reason_counts: Counter[str] | None = None
        for run in self.runs:
            if np.count_nonzero(rejected := np.logical_and(run.verdicts, self.passed)):
                self.passed ^= rejected
                self.rejections.append((run, rejected))
        self.n_passed = np.count_nonzero(self.passed)


class FilterResult:
    """A pod's verdict for every node. Reasons come from the state, so read them before it changes.

    Attributes
    ----------
    cycle_state : CycleState
    state : State
        The state in which the pod was filtered.
    static : StaticResult
        The result of the first runs.
    runs : list of FilterRun
        In order: every filter, then once more without the nominated pods those that ran with them. The pod
        must pass both ways.
    passed : bool[N]
        The nodes that passed all `runs`; read-only.
    """

    def __init__(self, cycle: CycleState, state: State, static: StaticResult) -> None:
        self.cycle_state = cycle
        self.state = state
        self.static = static
        self.runs = static.runs.copy()
        self.passed: Bools = static.passed if cycle.rejected is None else np.zeros_like(static.passed)
        self._may_fail = False  # whether a rejection may be an error; the static filters have none
        self._n_passed = static.n_passed if cycle.rejected is None else 0
        self._rejections = static.rejections.copy()  # with the nodes that no earlier run rejected, if any

    def add(self, run: FilterRun) -> None:
        """Add the next filter's verdicts."""
        self.runs.append(run)
        if not self._n_passed:
            return
        rejected = (run.shortages.union if run.shortages else run.verdicts != 0) & self.passed
        if n_rejected := np.count_nonzero(rejected):
            self.passed = self.passed ^ rejected
            self._n_passed -= n_rejected
            self._rejections.append((run, rejected))
            self._may_fail |= Code.ERROR in run.plugin.codes

    @cached_property
    def codes(self) -> NDArray[np.int8]:
        """The `Code` of each node."""
        cycle = self.cycle_state
        codes = np.full(len(self.passed), cycle.rejected.code if cycle.rejected else 0, dtype=np.int8)
        if cycle.rejected is None and cycle.excluded_nodes is not None:
            codes[cycle.excluded_nodes] = STATUS_OUTSIDE.code
        for run, nodes in self._rejections:
            codes[nodes] = np.array(run.plugin.codes)[run.verdicts[nodes]]
        return codes

    def nodes_with(self, code: Code) -> Bools:
        """Return the nodes that were rejected with a code; bool[N]."""
        mask = np.zeros(len(self.passed), dtype=np.bool_)
        if self.cycle_state.rejected is not None:
            return ~mask if self.cycle_state.rejected.code is code else mask
        if code is STATUS_OUTSIDE.code and self.cycle_state.excluded_nodes is not None:
            mask |= self.cycle_state.excluded_nodes
        first = 0 if code is Code.UNRESOLVABLE else len(self.static.rejections)  # they have no other code
        for run, nodes in self._rejections[first:]:
            verdicts = _verdicts_with(run.plugin.codes, code)
            if len(verdicts) == len(run.plugin.codes) - 1:
                mask |= nodes
            else:
                for verdict in verdicts:
                    mask |= nodes & (run.verdicts == verdict)
        return mask

    @property
    def pre_filter(self) -> Status | None:
        """The status with which PreFilter rejected the pod, which is then that of every node; or None."""
        return self.cycle_state.rejected

    @cached_property
    def feasible(self) -> Ints:
        """The nodes that passed, in input order."""
        return self.passed.nonzero()[0] if self._n_passed else _NO_INDICES

    def rejected(self, within: Bools | None = None) -> list[int]:
        """Return the rejected nodes in input order, restricted to the mask `within` if it is given."""
        return np.flatnonzero(_restricted(~self.passed, within)).tolist()

    @property
    def plugins(self) -> frozenset[str]:
        """The names of the plugins that rejected at least one node."""
        return self.plugins_in(None)

    def plugins_in(self, within: Bools | None) -> frozenset[str]:
        """Return the names of the plugins that rejected a node in `within`; None for all nodes."""
        if self.cycle_state.rejected is not None:
            return frozenset((self.cycle_state.rejected.plugin,))
        plugins = [
            run.plugin.name
            for run, nodes in self._rejections
            if within is None or np.count_nonzero(nodes & within)
        ]
        excluded = self.cycle_state.excluded_nodes
        if excluded is not None and np.count_nonzero(_restricted(excluded, within)):
            plugins.append(STATUS_OUTSIDE.plugin)
        return frozenset(plugins)

    def rejected_by(self, name: str) -> list[int]:
        """Return the nodes that a plugin rejected, in input order."""
        if self.cycle_state.rejected is not None:
            return list(range(len(self.passed))) if self.cycle_state.rejected.plugin == name else []
        masks = [nodes for run, nodes in self._rejections if run.plugin.name == name]
        return np.flatnonzero(np.any(masks, axis=0)).tolist()

    def error(self, within: Bools | None = None) -> str:
        """Return the message of the first node in `within` on which a plugin failed; empty if none did."""
        rejection = self.cycle_state.rejected
        if rejection is not None:
            failed = rejection.code is Code.ERROR
            return f'running PreFilter plugin "{rejection.plugin}": {rejection.message}' if failed else ""
        if not self._may_fail:
            return ""
        rejected = _restricted(self.nodes_with(Code.ERROR), within)
        if not np.count_nonzero(rejected):
            return ""
        status = self.status(int(rejected.argmax()))
        return f'running "{status.plugin}" filter plugin: {status.message}'

    def reason_counts(self, within: Bools | None = None) -> Counter[str]:
        """Count the nodes in `within` by the reasons for which Filter rejected them; a count may be 0."""
        cycle, static = self.cycle_state, self.static
        counts: Counter[str] = Counter()
        if cycle.excluded_nodes is not None:
            counts[REASON_OUTSIDE] = int(np.count_nonzero(_restricted(cycle.excluded_nodes, within)))
        rejections = self._rejections
        if within is None:
            if static.reason_counts is None:
                static.reason_counts = Counter()
                for run, nodes in static.rejections:
                    run.count_reasons(self.state, cycle.pod, nodes, self.status, static.reason_counts)
            counts.update(static.reason_counts)
            rejections = rejections[len(static.rejections) :]
        for run, nodes in rejections:
            run.count_reasons(self.state, cycle.pod, _restricted(nodes, within), self.status, counts)
        return counts

    def status(self, n: int) -> Status:
        """Return node n's status, with its reasons."""
        if self.cycle_state.rejected is not None:
            return self.cycle_state.rejected
        for run, nodes in self._rejections:
            if nodes[n]:
                return self._status_in(run, n)
        return SUCCESS if self.passed[n] else STATUS_OUTSIDE

    def _status_in(self, run: FilterRun, n: int) -> Status:
        plugin, verdict, i = run.plugin, run.verdicts.item(n), self.cycle_state.pod
        if run.shortages:
            reasons = tuple(compress(run.shortages.reasons, run.shortages.table[:, n].tolist()))
            return Status(plugin.codes[verdict], plugin.name, reasons)
        fork = plugin.fork(run.data, self.state, i, n)  # the filter's data for this node
        if run.with_nominees:
            add_nominees(plugin, fork, self.state.nominations.competitors_on(i, n))
        return plugin.status(fork, verdict)


@cache
def _verdicts_with(codes: tuple[Code, ...], code: Code) -> list[int]:
    return [verdict for verdict, its_code in enumerate(codes) if its_code == code]


def _restricted(nodes: Bools, within: Bools | None) -> Bools:
    return nodes if within is None else nodes & within
