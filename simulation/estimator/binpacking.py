"""First-fit decreasing onto new nodes of one group, and the expanders' choice among the groups.

Equivalent pods stay together, and are sorted by their share of the template's CPU plus that of its memory.
Unlike upstream, a higher priority comes first, so that a group's maximum size does not exclude it.

Source: kubernetes/autoscaler cluster-autoscaler estimator/{binpacking_estimator,decreasing_pod_orderer}.go,
expander/{price,waste}.
"""

from __future__ import annotations

from operator import le, sub
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.definitions.resources import CPU, MEMORY
from ...runtime.checkpoints import checkpoint
from .tally import Tally

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.state.state import State
    from .tally import NodeCopy

# Decimal places to which pod sizes are compared.
_DECIMALS: Final = 12


class PendingPods(NamedTuple):
    """C classes of equivalent pods, and what N nodes offer them in D dimensions, such as resources.

    Attributes
    ----------
    classes : sequence of sequence of int
        The pods of each class, at least one. Ties in the packing order follow this order.
    allowed : bool[C, N]
        Whether a class passes the filters that neither the dimensions nor the `Tally` cover.
    demand : int[C, D]
    free : int[D, N]
    """

    classes: Sequence[Sequence[int]]
    allowed: Bools
    demand: Ints
    free: Ints


class ExpansionOption(NamedTuple):
    """One possible scale-up: some new nodes of one group.

    Attributes
    ----------
    nodes : int
    pods : mapping
        The new node of each pod that gets one, in the order of placement.
    waste : float
        The share of the nodes' CPU that no pod requests, plus that of their memory.
    """

    nodes: int
    pods: Mapping[int, NodeCopy]
    waste: float

    def rank(self, expander: str, node_price: float, group: str) -> tuple[float, int, str]:
        """Return a key that is smallest for the choice of the expander `price` or `least-waste`."""
        cost = self.nodes * node_price / len(self.pods) if expander == "price" else self.waste
        return cost, -len(self.pods), group


class BinpackingEstimator:
    """Packs pending pods onto the `existing` nodes of a cluster and onto copies of its `templates`."""

    def __init__(self, state: State, pods: PendingPods, existing: Ints, templates: Ints) -> None:
        self._state, self._demand, self._initial_free = state, pods.demand, pods.free
        first_pods = [members[0] for members in pods.classes]
        self._tally = Tally(state, first_pods, existing, templates)
        self._allowed = pods.allowed & self._tally.has_topology_keys
        self._class_of = {i: c for c, members in enumerate(pods.classes) for i in members}
        self._pending = [dict.fromkeys(members) for members in pods.classes]  # ordered sets
        self._priorities = np.array([state.cluster.pods[i].priority for i in first_pods])
        self._requests = state.cluster.usage[first_pods][:, [CPU, MEMORY]].astype(float)
        self._free: dict[NodeCopy, Ints] = {(n, 0): pods.free[:, n].copy() for n in existing.tolist()}
        self.placed: dict[int, NodeCopy] = {}

    @property
    def pending(self) -> list[int]:
        """The pods that are not `placed`."""
        return [i for members in self._pending for i in members]

    def expansion_option(self, template: int, may_add: Callable[[int], bool]) -> ExpansionOption | None:
        """Fill copies of a template while each takes a pod and `may_add` that many; None if no pod fits.

        The estimator's state does not change.
        """
        classes = self._decreasing([template])
        classes = classes[self._allowed[classes, template]]
        classes = classes[(self._demand[classes] <= self._initial_free[:, template]).all(axis=1)]
        stacks = {c: list(reversed(self._pending[c])) for c in classes.tolist()}
        placements: dict[int, NodeCopy] = {}
        n_nodes = 0
        with self._tally.trial():
            while stacks and may_add(n_nodes + 1):
                checkpoint(len(stacks))
                node = self._tally.add_copy(template)
                if not (pods := self._fill(node, stacks)):
                    break
                placements.update(dict.fromkeys(pods, node))
                n_nodes += 1
        if not n_nodes:
            return None
        return ExpansionOption(n_nodes, placements, self._waste(template, n_nodes, list(placements)))

    def _fill(self, node: NodeCopy, stacks: dict[int, list[int]]) -> list[int]:
        """Return the pods that a new node takes. They are popped from `stacks`, which is in packing order."""
        free, pods = self._initial_free[:, node[0]].tolist(), []
        queue = np.fromiter(stacks, np.int64, len(stacks))
        while len(queue := queue[(self._demand.take(queue, axis=0) <= free).all(axis=1)]):
            for c in queue.tolist():
                queue, stack, demand = queue[1:], stacks[c], self._demand[c].tolist()
                if not all(map(le, demand, free)):
                    break  # the node is nearly full, so most of the queue no longer fits
                while stack and all(map(le, demand, free)):
                    if not self._tally.admits(c, node):
                        if self._tally.rejects_further_copies(c, node):
                            stack.clear()  # since no other domain gains pods
                        break
                    free = list(map(sub, free, demand))
                    self._tally.add_pod(c, node)
                    pods.append(stack.pop())
                if not stack:
                    del stacks[c]
        return pods

    def _waste(self, template: int, copies: int, pods: list[int]) -> float:
        cluster, rows = self._state.cluster, [CPU, MEMORY]
        # A template already runs its DaemonSet pods.
        requested = copies * self._state.requested[rows, template] + cluster.usage[pods][:, rows].sum(axis=0)
        allocatable = copies * cluster.allocatable[rows, template]
        waste: float = sum(
            1 - used / total for used, total in zip(requested, allocatable, strict=True) if total
        )
        return waste

    def scale_up(self, template: int, nodes: int, pods: Mapping[int, NodeCopy]) -> None:
        """Add copies of a template, and place the pods of their `expansion_option`, if any."""
        for _ in range(nodes):
            self._free[self._tally.add_copy(template)] = self._initial_free[:, template].copy()
        for i, node in pods.items():
            self._place(i, node)

    def place_on_nodes(self, nodes: Sequence[NodeCopy]) -> None:
        """Place each pending pod on the first of some nodes that takes it."""
        free = np.array([self._free[node] for node in nodes]).reshape(len(nodes), len(self._initial_free))
        self._free.update(zip(nodes, free, strict=True))  # views of the rows of `free`
        originals = [n for n, _ in nodes]
        allowed = self._allowed[:, originals]
        for c in self._decreasing(originals).tolist():
            demand = self._demand[c]
            candidates = np.flatnonzero(allowed[c])
            for row in np.flatnonzero(demand > 0):
                candidates = candidates[free[candidates, row] >= demand[row]]
            fitting = candidates.tolist()
            for i in list(self._pending[c]):
                if (k := next((k for k in fitting if self._tally.admits(c, nodes[k])), None)) is None:
                    break
                self._place(i, nodes[k])
                if (free[k] < demand).any():
                    fitting.remove(k)

    def _place(self, i: int, node: NodeCopy) -> None:
        c = self._class_of[i]
        del self._pending[c][i]
        self.placed[i] = node
        self._free[node] -= self._demand[c]
        self._tally.add_pod(c, node)

    def _decreasing(self, nodes: list[int]) -> Ints:
        """Return the classes with pending pods, by decreasing priority and share of some nodes' capacity."""
        capacity = self._state.cluster.allocatable[[CPU, MEMORY]][:, nodes].astype(float).sum(axis=1)
        classes = np.flatnonzero([bool(members) for members in self._pending])
        sizes = np.round(self._requests[classes] @ (1 / np.where(capacity > 0, capacity, np.inf)), _DECIMALS)
        return np.asarray(classes[np.lexsort((-sizes, -self._priorities[classes]))])
