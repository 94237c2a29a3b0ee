"""First-fit decreasing through kube-scheduler's filters: the reference for `FirstFitPacker`."""

import numpy as np

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.planners.capacity.provision.order import ExpansionOption, decreasing
from kubestow.simulation.autoscaler import first_fit, waste


class Filters:
    """Fills nodes with pods that pass kube-scheduler's filters.

    Parameters
    ----------
    limits : Limits
        The limits on the number of new nodes.
    """

    def __init__(self, provisioning, limits):
        self._provisioning, self._limits = provisioning, limits

    def place_on_nodes(self, counts, placed):
        """Place the pods that fit; return all placed pods and the remaining ones."""
        cluster, state = self._cluster(counts, placed)
        pending = [i for i in cluster.pending if cluster.pods[i].key not in placed]
        remaining = first_fit(cluster, state, _decreasing(cluster, pending), range(cluster.n_nodes))
        return _placed(cluster, state), [cluster.pods[i].key for i in remaining]

    def expansion_option(self, offer, counts, placed):
        """Fill new nodes of an offer as long as each takes a pod."""
        current, new_placements, option = counts, dict[str, str](), None
        while (extended := self._limits.with_one_node([offer], current)) != current:
            names = self._provisioning.names(extended)[offer][counts[offer] :]
            cluster, state = self._cluster(extended, {**placed, **new_placements})
            unplaced = _decreasing(cluster, [i for i in cluster.pending if state.node_of[i] < 0])
            if (
                remaining := first_fit(cluster, state, unplaced, [cluster.node_index[names[-1]]])
            ) == unplaced:
                break
            new_placements = {pod: node for pod, node in _placed(cluster, state).items() if pod not in placed}
            current = extended
            option = ExpansionOption(
                offer, extended, len(names), new_placements, waste(cluster, state, set(names))
            )
            if not remaining:
                break
        return option

    def node_names(self, counts, placed):
        return placed

    def _cluster(self, counts, placed):
        """Return the cluster with the new nodes added, and its state with the given pods placed."""
        cluster = self._provisioning.cluster_of(self._provisioning.expanded(counts))
        state = State.initial(cluster)
        for i in cluster.pending:
            node = placed.get(cluster.pods[i].key)
            if node is not None:
                n = cluster.node_index[str(node)]
                state.place(i, n, framework_for(cluster, i).reserve(state, i, n))
        return cluster, state


def _decreasing(cluster, pods):
    total = np.asarray(cluster.allocatable, dtype=float).sum(axis=1)
    usage = np.array([cluster.usage[i] for i in pods], dtype=float).reshape(len(pods), len(total))
    priorities = np.array([cluster.pods[i].priority for i in pods], dtype=np.int64)
    return decreasing(np.array(pods, dtype=np.int64), priorities, usage, total).tolist()


def _placed(cluster, state):
    """Return the placements of the input's pending pods."""
    return {
        cluster.pods[i].key: cluster.node_names[state.node_of[i]]
        for i in cluster.pending
        if state.node_of[i] >= 0
    }
