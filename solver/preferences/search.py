"""Drive the kernel's search for a placement with a lower cost of preferences, and have it verified.

The kernel knows only the rules of the array model. So the caller passes each result through the filters, and
the search starts again without the pods that were rejected.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.deadline import NEVER, Deadline
from ...runtime.work import STEP, charge
from ..arrays.model import OUT, Assignment
from ..kernel import search
from ..kernel import search_state as columns
from ..kernel.compiler import load_kernel, load_kernel_for_tiny_task
from ..kernel.tables import group_by, lists_of
from ..local.state import copy_state, counter_tables, set_free_capacity
from .costs import NODE_PAIR, ONE_ZONE

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from numpy.typing import NDArray

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ..kernel.compiler import Kernel
    from ..kernel.search_state import SearchArrays
    from ..kernel.tables import IntMatrix
    from .terms import PreferenceTerms

type Verifier = "Callable[[Assignment], Collection[int] | None]"
"""Adopts a placement and returns None; or refuses it, and returns the items at fault if it knows them."""

SEARCH_SHARE: Final = 0.35
"""The share of the time for a search. The rest is for building the arrays and for verifying the result."""

# Up to this many pairs of a pod and a node, the search has no deadline and needs no compiled kernel.
_TINY_SEARCH: Final = 100
_MAX_INTERPRETED_PODS: Final = 5_000
# The nodes that a pod tries in the first sweep. Pods with a heavy cost try several times as many.
_FIRST_PATIENCE: Final = 8
_HEAVY_PATIENCE_FACTOR: Final = 4
# The steps of a search, so that it is repeatable and a quick answer does not wait: a base, and for each pod.
_BASE_STEPS: Final = 200_000
_STEPS_PER_POD: Final = 400
# The steps for each new or moved pod that the compiled search takes, however late it is.
_MIN_STEPS_PER_POD: Final = 30
# With at most this many items, a search leaves local minima until it has failed some times in a row.
_MAX_PERTURBED_ITEMS: Final = 500
_MAX_FAILURES: Final = 60
_MAX_INTERPRETED_FAILURES: Final = 4
# The steps of one call of the kernel, compiled and interpreted. The deadline is checked only between calls.
_BATCH: Final = 100_000
_INTERPRETED_BATCH: Final = 500
# The work units of a step, relative to one of local search.
_STEP_WORK: Final = 0.2
# The searches that may be made even if the time is up, and at all.
_MIN_ATTEMPTS: Final = 2
_MAX_ATTEMPTS: Final = 8


def kernel_for(n_candidates: int, cluster: Cluster, seconds: float) -> tuple[Kernel | None, float]:
    """Return the kernel for a search, and the seconds that it may take. Only a large one must be compiled."""
    if n_candidates * cluster.n_nodes <= _TINY_SEARCH and len(cluster.pods) <= _TINY_SEARCH:
        return load_kernel_for_tiny_task(search), math.inf
    kernel = load_kernel(search, NEVER, optional=True)
    if kernel is None and len(cluster.pods) <= _MAX_INTERPRETED_PODS:
        kernel = load_kernel_for_tiny_task(search)
    return kernel, seconds


class PreferenceSearch:
    """A placement in the kernel, with the preferences of its pods.

    Parameters
    ----------
    empty : SearchArrays
        A state in which every item is absent.
    item_pods : int64[I, 2]
        Each item's pod on its initial node, and on any other.
    node_of : int[P]
        The node of each pod of the cluster in the placement. Only those of pods that are no items are read.
    start : Assignment
        The placement, which has passed the filters.
    baseline : int array, optional
        Greedy's node for each of the first items, or `OUT`.

    Attributes
    ----------
    state : SearchArrays
        Callers restrict the search through `movable`, `open`, `binding_step` and `opening_step`.
    """

    def __init__(
        self,
        empty: SearchArrays,
        terms: PreferenceTerms,
        item_pods: IntMatrix,
        node_of: NDArray[np.int32],
        start: Assignment,
        kernel: Kernel,
        baseline: Ints | None = None,
    ) -> None:
        self._kernel, self._start = kernel, start
        self.state = s = copy_state(_with_preferences(empty, terms, item_pods), seed=1)
        if baseline is not None:
            s.baseline_node[: len(baseline)] = baseline
        is_fixed = (node_of >= 0) & (np.diff(s.preferences.start) > 0)
        is_fixed[item_pods] = False
        fixed = np.flatnonzero(is_fixed)
        self.run_task(search.COUNT_FIXED_PREFERENCES, np.ravel((fixed, node_of[fixed]), order="F"))
        self.assign(start)
        self._min_steps = int(s.scalars[columns.STEPS]) + _MIN_STEPS_PER_POD * int(
            np.sum(s.node != s.initial_node)
        )
        # The arrays are stricter than the filters. An overload is forgiven, and the pods of a broken rule
        # stay, so that mending it cannot pay for breaking another.
        set_free_capacity(s, np.maximum(s.free, 0))
        hard = empty.counters[:, columns.TIER] == columns.HARD
        for k in np.flatnonzero(hard & (s.counters[: len(hard), columns.EXCESS] > 0)).tolist():
            s.movable[s.counter_items.values[s.counter_items.start[k] : s.counter_items.start[k + 1]]] = False

    @property
    def assignment(self) -> Assignment:
        """A copy of the current placement."""
        return Assignment(self.state.node.copy(), self.state.cards.copy())

    @property
    def cost(self) -> tuple[int, ...]:
        """The current cost, which is minimised lexicographically."""
        return tuple(self.state.preference_cost[columns.LOST_POINTS :].tolist())

    @property
    def tier_costs(self) -> Ints:
        """A copy of the costs that must not rise."""
        return np.append(self.state.cost, self.state.preference_cost[: columns.LOST_POINTS])

    def exposed_items(self) -> Ints:
        """Return the items of the workloads that run on one node or in one zone."""
        s = self.state
        is_broken = (s.counters[:, columns.RULE] == columns.SEPARATION) & (s.counters[:, columns.EXCESS] > 0)
        pod_of_link = np.repeat(np.arange(len(s.preferences.start) - 1), np.diff(s.preferences.start))
        pods = pod_of_link[is_broken[s.preferences.values[:, columns.COUNTER]]]
        return np.flatnonzero(np.isin(s.item_pods, pods).any(axis=1) & (s.node != OUT))

    def risky_to_move(self) -> Ints:
        """Return the items whose move is a risk: any move, or that to their present node."""
        s = self.state
        start, links = s.node_preferences
        item_of = np.full(len(start) - 1, OUT)
        item_of[s.item_pods[:, 1]] = np.arange(len(s.node))
        items, entries = np.repeat(item_of, np.diff(start)), links[:, columns.COST_ENTRY]
        is_penalised = (s.node[items] != OUT) & (
            s.node_penalty[links[:, columns.PENALTY_ROW], s.node[items]] > 0
        )
        has_risky_target = (
            (entries == columns.RISKY_TARGETS) & is_penalised & (s.node != s.initial_node)[items]
        )
        return np.unique(items[(items != OUT) & (has_risky_target | (entries == columns.RISKY_MOVES))])

    def items_with_rules_between_pods(self) -> list[int]:
        """Return the items that a hard rule between pods counts. Their filters depend on the order."""
        items: list[int] = np.unique(self.state.counter_items.values).tolist()
        return items

    def assign(self, assignment: Assignment) -> None:
        """Give every item its node and cards, without any check."""
        s = self.state
        s.target[:, columns.TARGET_NODE], s.target[:, columns.TARGET_CARDS] = assignment
        self.run_task(
            search.ASSIGN, np.flatnonzero((s.node != assignment.nodes) | (s.cards != assignment.cards))
        )

    def run_task(self, task: int, items: Ints, tier: int = 0, patience: int = 0, steps: int = 0) -> int:
        """Call the kernel, and charge its steps to the work limit."""
        first_step = int(self.state.scalars[columns.STEPS])
        result = self._kernel(self.state, task, np.ascontiguousarray(items, np.int64), tier, patience, steps)
        charge(_STEP_WORK * STEP * (int(self.state.scalars[columns.STEPS]) - first_step))
        return result

    def improve(
        self, verify: Verifier, seconds: float, then: Callable[[Deadline], None] = lambda _: None
    ) -> None:
        """Search until `verify` adopts a better placement, or none is left. `then` continues each descent."""

        def search_until(end: Deadline) -> None:
            self.descend(end)
            self._escape_local_minima(end)
            then(end)

        self.repeat_until_adopted(search_until, verify, seconds)

    def repeat_until_adopted(
        self, search_until: Callable[[Deadline], None], verify: Verifier, seconds: float
    ) -> None:
        """Search from the start, without the pods at fault each time that `verify` refuses the result."""
        s = self.state
        is_open, deadline = s.open.copy(), Deadline.after(seconds)
        for attempt in range(_MAX_ATTEMPTS):
            if attempt >= _MIN_ATTEMPTS and deadline.expired:
                return
            search_until(Deadline.after(SEARCH_SHARE * seconds))
            changed = np.flatnonzero(s.node != self._start.nodes)
            if not len(changed) or (rejected := verify(self.assignment)) is None:
                return
            s.movable[self._suspects(changed, np.fromiter(rejected, np.int64))] = False
            s.open[:] = is_open
            self.assign(self._start)

    def _suspects(self, changed: Ints, rejected: Ints) -> Ints:
        """Return the items to pin: the likely causes of some rejections, or else half of the changed."""
        s = self.state
        classes, nodes = s.class_when_moved[rejected], s.node[rejected]
        is_suspect = np.isin(s.class_when_moved[changed], classes)
        if not is_suspect.any():
            is_suspect = np.isin(s.node[changed], nodes)
        if not is_suspect.any():
            return changed[: (len(changed) + 1) // 2]
        return np.flatnonzero(np.isin(s.class_when_moved, s.class_when_moved[changed[is_suspect]]))

    def descend(self, deadline: Deadline, among: Bools | None = None) -> None:
        """Sweep over the items, or some of them, with more patience after each sweep that gains little."""
        s = self.state
        items = self._similar_items_together(s.movable if among is None else s.movable & among)
        last_step = int(s.scalars[columns.STEPS]) + _BASE_STEPS + _STEPS_PER_POD * len(items)
        patience, n_nodes = _FIRST_PATIENCE, len(s.open)
        while s.scalars[columns.STEPS] < last_step and not self._is_over(deadline):
            n_gains = self._sweep(items, NODE_PAIR, _HEAVY_PATIENCE_FACTOR * patience, deadline)
            n_gains += self._sweep(items, ONE_ZONE, _HEAVY_PATIENCE_FACTOR**2 * patience, deadline)
            n_gains += self._sweep(items, 0, patience, deadline)
            if not n_gains and patience >= n_nodes:
                return
            if n_gains * patience <= len(items):
                patience = min(2 * patience, n_nodes)

    def _is_over(self, deadline: Deadline) -> bool:
        return deadline.expired and (
            not self._is_compiled or self.state.scalars[columns.STEPS] >= self._min_steps
        )

    def _escape_local_minima(self, deadline: Deadline) -> None:
        """While a few items have a heavy cost, perturb the best placement and descend again."""
        s = self.state
        items = self._similar_items_together(s.movable)
        best, cost, n_failures = self.assignment, self.cost, 0
        last_step = int(s.scalars[columns.STEPS]) + _BASE_STEPS
        while len(items) <= _MAX_PERTURBED_ITEMS and self.run_task(search.COUNT_COSTLY, items, NODE_PAIR):
            self._kernel = load_kernel(search, NEVER, optional=True) or self._kernel
            max_failures = _MAX_FAILURES if self._is_compiled else _MAX_INTERPRETED_FAILURES
            if n_failures >= max_failures or s.scalars[columns.STEPS] >= last_step or deadline.expired:
                return
            self.run_task(search.PERTURB, items, patience=2 + n_failures % (2 * len(items)))
            self.descend(deadline)
            n_failures += 1
            if self.cost[:-1] < cost[:-1]:  # greedy's nodes alone are not worth more time
                n_failures = 0
            if self.cost < cost:
                best, cost = self.assignment, self.cost
            self.assign(best)

    @property
    def _is_compiled(self) -> bool:
        return hasattr(self._kernel, "py_func")  # an attribute of Numba's functions

    def _similar_items_together(self, is_included: Bools) -> Ints:
        """Sort the items that can change nodes: the moved ones first, then by feasible nodes and demand."""
        s = self.state
        items = np.flatnonzero(is_included & (s.node != OUT) & (s.class_when_moved != columns.NONE))
        has_stayed = s.node[items] == s.initial_node[items]
        origins = s.initial_node[items[~has_stayed]]
        if not (s.open & (s.opening_step == 0))[
            origins[origins != OUT]
        ].any():  # no move could be cancelled to pay for another
            items, has_stayed = items[~has_stayed], has_stayed[~has_stayed]
        classes = s.class_when_moved[items]
        return items[np.lexsort((*s.demand[classes].T[::-1], s.region[classes], has_stayed))]

    def _sweep(self, items: Ints, min_weight: int, patience: int, deadline: Deadline) -> int:
        """Try each item whose cost has some weight; return how many moved."""
        is_slow = not self._is_compiled and deadline < NEVER
        size = max((_INTERPRETED_BATCH if is_slow else _BATCH) // patience, 1)
        n_gains = 0
        for first in range(0, len(items), size):
            if self._is_over(deadline):
                break
            n_gains += self.run_task(search.PREFER, items[first : first + size], min_weight, patience)
        return n_gains


def _with_preferences(empty: SearchArrays, terms: PreferenceTerms, item_pods: IntMatrix) -> SearchArrays:
    """Append the terms to the counters and topology keys of a state."""
    n_pods, n_items, n_nodes = len(terms.cluster.pods), len(empty.node), len(empty.open)
    matching, carriers = (
        lists_of([getattr(c, name) for c in terms.counters]) for name in ("matching", "carriers")
    )
    rules = [counter[:5] for counter in terms.counters]
    rows, cells = counter_tables(rules, terms.keys, np.diff(matching.start) + np.diff(carriers.start))
    rows[:, columns.KEY] += len(empty.domain)
    rows[:, columns.FIRST_CELL] += len(empty.cells)

    # One link for each pair of a counter and a pod that matches or carries it.
    first_pair = n_pods * (len(empty.counters) + np.arange(len(rules)))
    matched, carried = (np.repeat(first_pair, np.diff(start)) + pods for start, pods in (matching, carriers))
    pairs, position = np.unique(np.concatenate((matched, carried)), return_inverse=True)
    links = np.zeros((len(pairs), 3), dtype=np.int64)
    links[:, columns.COUNTER] = pairs // n_pods
    links[position[: len(matched)], columns.MATCHES] = links[position[len(matched) :], columns.CARRIES] = 1

    penalised = lists_of([penalty.pods for penalty in terms.penalties])
    penalties = np.array([penalty[:3] for penalty in terms.penalties], dtype=np.int64).reshape(-1, 3)
    return empty._replace(
        domain=np.vstack((empty.domain, np.array(terms.keys.domains, dtype=np.int32))),
        counters=np.vstack((empty.counters, rows)),
        cells=np.vstack((empty.cells, cells)),
        item_pods=np.ascontiguousarray(item_pods, dtype=np.int64),
        preferences=group_by(pairs % n_pods, links, n_pods),
        node_preferences=group_by(
            penalised.values, penalties.repeat(np.diff(penalised.start), axis=0), n_pods
        ),
        node_penalty=np.array(terms.rows, dtype=np.int32).reshape(-1, n_nodes),
        baseline_node=np.full(n_items, columns.NONE),
        binding_step=np.zeros(n_items, dtype=np.int64),
        opening_step=np.zeros(n_nodes, dtype=np.int64),
    )
