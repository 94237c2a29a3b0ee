"""Choose the nodes whose variables a step of large-neighbourhood search may change.

Half of a neighbourhood is the nodes that come closest to fitting an unscheduled pod, if any. The rest
is drawn from all nodes, from those with such pods, or from those with evictions. If constraints name topology
keys, some neighbourhoods are one or two domains instead. The size adapts to a target time for each step.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.groups import groups
from ...framework.rules.spread import hard_constraints

if TYPE_CHECKING:
    from ..backends.sparse_rows import Ints
    from ..model.variable_index import VariableIndex

# The nodes of a neighbourhood, and the factors on them after a quick proof and after an unfinished search.
_MIN_SIZE, _FIRST_SIZE, _MAX_SIZE = 2, 4, 400
_GROWTH, _SHRINKAGE = 1.02, 0.9
# The target time of a step. It doubles after some steps without a gain, plus some for each node.
_MIN_SECONDS, _MAX_SECONDS = 0.02, 0.5
_STALL_STEPS, _STALL_STEPS_PER_NODE = 50, 2
_DOMAIN_CHANCE: Final = 0.3
# The scale of the noise on the share of a pod that fits a node.
_NOISE: Final = 0.2


class Neighbourhoods:
    """Draws nodes given the current solution; `step_seconds` is a step's target time."""

    def __init__(self, index: VariableIndex, seed: int) -> None:
        self._index, self._random = index, np.random.default_rng(seed)
        self._size, self.step_seconds, self._steps_without_gain = float(_FIRST_SIZE), _MIN_SECONDS, 0
        problem, cluster = index.problem, index.problem.cluster
        # What one unit of a variable takes from its node, by class. Amounts may exceed 64 bits.
        self._usage = np.array(
            [c.request for c in problem.classes] + [-v.usage for v in problem.victims], float
        )
        self._group_keys = {key for group in groups(cluster) if group.pending for key in group.topology_keys}
        keys = {c.topology_key for cls in problem.classes for c in hard_constraints(cluster, cls.pod)}
        coarse = {key for key in keys if cluster.domains(key).ids.max(initial=0) < cluster.n_nodes / 2}
        self._keys = sorted(coarse | self._group_keys)

    def draw(self, x: Ints) -> Ints:
        """Return some nodes, given the values of all variables."""
        index, random, size = self._index, self._random, int(self._size)
        nodes = random.permutation(index.nodes)
        if self._keys and random.random() < _DOMAIN_CHANCE:
            key = self._keys[random.integers(len(self._keys))]
            domains = index.problem.cluster.domains(key).ids[nodes]
            within = nodes[np.isin(domains, domains[: 1 + random.integers(2)])]
            return np.asarray(
                within[: _MAX_SIZE if key in self._group_keys else size]
            )  # a gang needs them all
        used = np.flatnonzero(x[index.decision_variables])
        classes, used_nodes, amounts = index.cls[used], index.node[used], x[index.decision_variables[used]]
        sizes = [cls.size for cls in index.problem.classes]
        unplaced = sizes - np.bincount(classes, amounts, len(sizes))[: len(sizes)]
        pools, closest = [nodes, used_nodes[classes >= len(sizes)]], nodes[:0]
        if unplaced.any():
            cls = random.choice(len(sizes), p=unplaced / unplaced.sum())
            free, request = index.problem.initial_free.T.astype(float), self._usage[cls]
            np.subtract.at(free, used_nodes, self._usage[classes] * amounts[:, None])
            feasible = np.flatnonzero(index.problem.classes[cls].mask)
            share = (free[feasible][:, request > 0] / request[request > 0]).min(axis=1, initial=1)
            closest = feasible[np.argsort(-share - random.gumbel(0, _NOISE, len(share)))][:size]
            pools += [used_nodes[classes == cls], closest]
        pool = random.permutation(pools[random.integers(len(pools))])
        ranked = np.concatenate((pool[: size // 2], closest, nodes[:size]))
        return np.array(list(dict.fromkeys(ranked.tolist()))[:size])

    def learn(self, n_nodes: int, seconds: float, *, improved: bool, proven: bool) -> None:
        """Adapt the size to a step's time; after a stall, allow longer steps."""
        if proven and seconds < self.step_seconds:
            self._size = min(self._size * _GROWTH, _MAX_SIZE)
        elif not proven and n_nodes <= self._size:
            self._size = max(self._size * _SHRINKAGE, _MIN_SIZE)
        self._steps_without_gain = 0 if improved else self._steps_without_gain + 1
        if improved:
            self.step_seconds = max(self.step_seconds / 1.5, _MIN_SECONDS)
        elif self._steps_without_gain % (_STALL_STEPS + _STALL_STEPS_PER_NODE * len(self._index.nodes)) == 0:
            self.step_seconds = min(2 * self.step_seconds, _MAX_SECONDS)
