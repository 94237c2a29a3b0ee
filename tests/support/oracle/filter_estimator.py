"""First-fit decreasing through kube-scheduler's filters: the reference for `BinpackingEstimator`."""

from collections import Counter

import numpy as np

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.outcomes.packing import first_by_name, pack
from kubestow.simulation.estimator.binpacking import ExpansionOption


class Filters:
    """A stand-in for `BinpackingEstimator` that builds each purchase's cluster and asks its filters.

    As in the estimator, pods and nodes are indices into the cluster of the `OfferSample`.
    """

    def __init__(self, provisioning, sample):
        self._provisioning, self._sample = provisioning, sample
        self._cluster = sample.problem.cluster
        self._copies = Counter()
        self.placed = {}

    @property
    def pending(self):
        return [i for cls in self._sample.problem.classes for i in cls.pods if i not in self.placed]

    def scale_up(self, template, nodes, pods):
        self._copies[template] += nodes
        self.placed.update(pods)

    def place_on_nodes(self, nodes):
        self.placed.update(self._first_fit(self._copies, self.placed, nodes))

    def expansion_option(self, template, may_add):
        copies, pods, n_nodes = self._copies.copy(), {}, 0
        while may_add(n_nodes + 1):
            copies[template] += 1
            on_newest = self._first_fit(copies, self.placed | pods, [(template, copies[template] - 1)])
            if not on_newest:
                break
            pods |= on_newest
            n_nodes += 1
        if not pods:
            return None
        daemons = self._sample.problem.state.requested[:2, template]
        requested = n_nodes * daemons + sum(self._cluster.usage[i, :2] for i in pods)
        capacity = n_nodes * self._cluster.allocatable[:2, template]
        waste = sum(1 - used / total for used, total in zip(requested, capacity, strict=True) if total)
        return ExpansionOption(n_nodes, pods, waste)

    def _first_fit(self, copies, placed, nodes):
        """Return the placements of further pods on some nodes, given the new nodes and the placed pods."""
        templates = self._sample.nodes.tolist()
        expanded = self._provisioning.expanded(tuple(copies[n] for n in templates))
        cluster = self._provisioning.cluster_of(expanded)
        index_of = {(n, 0): cluster.node_index[self._cluster.node_names[n]] for n in self._sample.existing}
        for n, names in zip(templates, expanded.nodes, strict=True):
            index_of |= {(n, copy): cluster.node_index[name] for copy, name in enumerate(names)}
        pod_of = {i: cluster.pod_index[self._cluster.pods[i].key] for i in self._cluster.pending}
        state = State.initial(cluster)
        for i, node in placed.items():
            pod, n = pod_of[i], index_of[node]
            state.place(pod, n, framework_for(cluster, pod).reserve(state, pod, n))
        node_at = {index_of[node]: node for node in nodes}
        within = np.isin(np.arange(cluster.n_nodes), list(node_at))
        capacity = cluster.allocatable[:2, within].sum(axis=1)

        def decreasing(i):
            shares = zip(self._cluster.usage[i, :2], capacity, strict=True)
            return -self._cluster.pods[i].priority, -round(sum(a / b for a, b in shares if b), 12)

        pods = sorted((i for i in self.pending if i not in placed), key=decreasing)
        packed = pack(state, [pod_of[i] for i in pods], first_by_name, within, groups=False)
        return {i: node_at[n] for i, (_, n) in zip(pods, packed, strict=True) if n >= 0}
