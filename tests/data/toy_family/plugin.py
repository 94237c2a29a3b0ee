"""The filter: decides whether a node accepts a follower.

The framework calls `pre_filter` once per pod, and passes its result to the other hooks. `filter_all` then
checks all nodes. A preemption dry run instead works on one node: it takes a `fork`, which is the plugin's
private view of that node, calls `remove` and `add` for possible victims, and asks `check` for the verdict.
"""

import numpy as np

from kubestow.framework.definitions.status import Code
from kubestow.framework.plugins.base import FilterPlugin

from . import FOLLOWERS, follows, leads, max_followers

# The verdicts. Each is an index into `REASONS` and `Followers.codes`.
ACCEPTED, NO_LEADER, TOO_MANY_FOLLOWERS = range(3)
REASONS = ("", "node(s) are out of sight of the pod's leader", "node(s) had enough followers")


class Followers(FilterPlugin):
    """Rejects every node while there is no leader, and nodes that have enough followers."""

    name = FOLLOWERS
    codes = (Code.SUCCESS, Code.UNSCHEDULABLE, Code.UNSCHEDULABLE)

    def pre_filter(self, state, i):
        """Return pod i's `follows` label, which its leaders have as `leads`. None skips the plugin."""
        return follows(self.cluster.pods[i])

    def filter_all(self, leader_label, state, i):
        """Return every node's verdict."""
        nodes = range(self.cluster.n_nodes)
        return np.array([self.check(self.fork(leader_label, state, i, n)) for n in nodes], dtype=np.uint8)

    def fork(self, leader_label, state, i, n):
        """Return the state for checking node n: the leaders, the node's followers, and its limit."""
        pods = self.cluster.pods
        placed = np.flatnonzero(state.node_of >= 0).tolist()
        return {
            "follows": leader_label,
            "leaders": {j for j in placed if leads(pods[j]) == leader_label},
            "followers": {j for j in state.pods_on(n) if follows(pods[j])},
            "limit": max_followers(self.cluster.nodes[n]),
        }

    def concerned(self, leader_label):
        """Return a mask of the pods that can change a verdict: the pod's leaders, and all followers."""
        return np.array([leads(p) == leader_label or follows(p) is not None for p in self.cluster.pods])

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
        """Return the node's verdict."""
        if not fork["leaders"]:
            return NO_LEADER
        if fork["limit"] is not None and len(fork["followers"]) >= fork["limit"]:
            return TOO_MANY_FOLLOWERS
        return ACCEPTED

    def reasons(self, fork, verdict):
        """Return the message of a verdict."""
        return (REASONS[verdict],)
