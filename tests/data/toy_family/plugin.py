"""The filter: decides whether a node accepts a follower."""

import numpy as np

from kubestow.framework.definitions.status import Code
from kubestow.framework.plugins.base import FilterPlugin

from . import FOLLOWERS, follows, leads, max_followers

NO_LEADER = "node(s) are out of sight of the pod's leader"
TOO_MANY = "node(s) had enough followers"
REASONS = ("", NO_LEADER, TOO_MANY)


class Followers(FilterPlugin):
    """Rejects every node while there is no leader, and nodes that have enough followers."""

    name = FOLLOWERS
    codes = (Code.SUCCESS, Code.UNSCHEDULABLE, Code.UNSCHEDULABLE)

    def pre_filter(self, state, i):
        """Return the pod's `follows` label; None skips the plugin."""
        return follows(self.cluster.pods[i])

    def filter_all(self, data, state, i):
        """Return every node's verdict."""
        nodes = range(self.cluster.n_nodes)
        return np.array([self.check(self.fork(data, state, i, n)) for n in nodes], dtype=np.uint8)

    def fork(self, data, state, i, n):
        """Return the state for checking node n: the leaders, the node's followers, and its limit."""
        pods = self.cluster.pods
        placed = np.flatnonzero(state.node_of >= 0).tolist()
        return {
            "follows": data,
            "leaders": {j for j in placed if leads(pods[j]) == data},
            "followers": {j for j in state.pods_on(n) if follows(pods[j])},
            "limit": max_followers(self.cluster.nodes[n]),
        }

    def concerned(self, data):
        """Return the pods that can change a verdict: the pod's leaders, and all followers."""
        return np.array([leads(p) == data or follows(p) is not None for p in self.cluster.pods])

    def add(self, fork, j):
        """Add pod j to the node."""
        if leads(self.cluster.pods[j]) == fork["follows"]:
            fork["leaders"].add(j)
        if follows(self.cluster.pods[j]):
            fork["followers"].add(j)

    def remove(self, fork, j):
        """Remove pod j from the node."""
        fork["leaders"].discard(j)
        fork["followers"].discard(j)

    def check(self, fork):
        """Return the node's verdict, an index into `REASONS`."""
        if not fork["leaders"]:
            return 1
        return 2 if fork["limit"] is not None and len(fork["followers"]) >= fork["limit"] else 0

    def reasons(self, fork, verdict):
        """Return the message of a verdict."""
        return (REASONS[verdict],)
