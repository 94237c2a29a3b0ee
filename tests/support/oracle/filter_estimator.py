"""First-fit decreasing through kube-scheduler's filters: the reference for `FirstFitPacker`."""

import numpy as np

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.planners.provision.order import ExpansionOption, sorted_for_first_fit
from kubestow.simulation.autoscaler import first_fit, waste


class Filters:
    """A stand-in for `FirstFitPacker` that asks kube-scheduler's filters whether a pod fits a node.

    All methods take the purchase so far: `counts` is the number of new nodes of each offer, and `placed`
    maps the key of each pod that is already packed to its node's name.

    Parameters
    ----------
    provisioning : ProvisioningProblem
        Builds the cluster that results from a purchase.
    limits : PurchaseLimits
        The limits on the number of new nodes.
    """

    def __init__(self, provisioning, limits):
        self._provisioning, self._limits = provisioning, limits

    def place_on_nodes(self, counts, placed):
        """Pack more pods without adding a node; return the new `placed` and the remaining pods' keys."""
        cluster, state = self._cluster(counts, placed)
        pending = [i for i in cluster.pending if cluster.pods[i].key not in placed]
        remaining = first_fit(cluster, state, _decreasing(cluster, pending), range(cluster.n_nodes))
        return _placed(cluster, state), [cluster.pods[i].key for i in remaining]

    def expansion_option(self, offer, counts, placed):
        """Add nodes of the offer with index `offer`, one at a time, as long as each takes a pod.

        Return the resulting `ExpansionOption`, or None if no node can be added or the first takes no pod.
        """
        option, new_placements = None, {}
        accepted_counts = counts
        while True:
            next_counts = self._limits.with_one_node([offer], accepted_counts)
            if next_counts == accepted_counts:  # the limits allow no further node
                return option
            added_nodes = self._provisioning.new_node_names(next_counts)[offer][counts[offer] :]
            cluster, state = self._cluster(next_counts, {**placed, **new_placements})
            unplaced = _decreasing(cluster, [i for i in cluster.pending if state.node_of[i] < 0])
            newest_node = cluster.node_index[added_nodes[-1]]
            remaining = first_fit(cluster, state, unplaced, [newest_node])
            if remaining == unplaced:  # the newest node took no pod
                return option
            accepted_counts = next_counts
            new_placements = {pod: node for pod, node in _placed(cluster, state).items() if pod not in placed}
            wasted = waste(cluster, state, set(added_nodes))
            option = ExpansionOption(offer, accepted_counts, len(added_nodes), new_placements, wasted)
            if not remaining:
                return option

    def node_names(self, counts, placed):
        """Return each placed pod's node name. Unlike in `FirstFitPacker`, `placed` already holds names."""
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
    """Return the pods in the order in which the estimator packs them: by priority, then by size."""
    total = np.asarray(cluster.allocatable, dtype=float).sum(axis=1)
    usage = np.array([cluster.usage[i] for i in pods], dtype=float).reshape(len(pods), len(total))
    priorities = np.array([cluster.pods[i].priority for i in pods], dtype=np.int64)
    return sorted_for_first_fit(np.array(pods, dtype=np.int64), priorities, usage, total).tolist()


def _placed(cluster, state):
    """Return the placements of the input's pending pods."""
    return {
        cluster.pods[i].key: cluster.node_names[state.node_of[i]]
        for i in cluster.pending
        if state.node_of[i] >= 0
    }
