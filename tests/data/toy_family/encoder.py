"""The encoder: in the final state each new follower has a leader, and no node has too many followers.

A class c is a set of equivalent pending pods, and y[c,n] is the number of them that are placed on node n.
A victim class v is a set of equivalent running pods on one node, of which evicted[v] are evicted.

    For each class c of followers for which no leader is running:
        a pod of c is placed  ->  Σ y[l,n] >= 1, over all classes l of its leaders and all nodes n
    For each node n with a limit, over the classes c of followers and the victim classes v of followers on n:
        Σ_c y[c,n] − Σ_v evicted[v] <= max(0, limit(n) − followers running on n)

Source: none; this is an example.
"""

import numpy as np

from kubestow.encoders.family import Family, Relation, Tie
from kubestow.encoders.terms import Terms

from . import FOLLOWERS, follows, leads, max_followers


def matching(problem, label_of, value=None):
    """Select the pods for which `label_of` returns `value`, or by default any value.

    The selection has three parts: `classes` (pending pods), `victims` (running pods that may be evicted) and
    `fixed` (for each node, the number of running pods that stay).
    """
    pods = problem.cluster.pods

    def matches(i):
        return label_of(pods[i]) is not None if value is None else label_of(pods[i]) == value

    return problem.select(problem.by_labels(matches))


def applies(problem):
    """Whether a pending pod is a follower."""
    return any(follower_classes(problem))


def follower_classes(problem):
    """Return each class of followers with the value of its `follows` label."""
    pods = problem.cluster.pods
    return [
        (c, follows(pods[c.pod]))
        for c in problem.classes_filtered_by(FOLLOWERS, problem.classes)
        if follows(pods[c.pod])
    ]


def encode(ctx):
    """Require a leader for each follower, and limit the followers on each node."""
    _require_leaders(ctx)
    _limit_followers(ctx)


def _require_leaders(ctx):
    problem = ctx.problem
    for cls, value in follower_classes(problem):
        leaders = matching(problem, leads, value)
        is_placed = ctx.placement_literal(cls, range(problem.cluster.n_nodes))
        if is_placed is None:  # no pod of the class fits any node
            continue
        # A running leader is enough, even if the plan evicts it after the follower is bound.
        if leaders.fixed.any() or leaders.victims:
            continue
        # The context has only "at most", so "placed leaders >= 1" becomes "−placed leaders <= −1".
        minus_placed_leaders = Terms().extend(ctx.placed(leaders.classes), -1)
        ctx.at_most(minus_placed_leaders, -1, when=is_placed)


def _limit_followers(ctx):
    problem = ctx.problem
    followers = matching(problem, follows)
    classes = [cls for cls, _ in follower_classes(problem)]
    for n, node in enumerate(problem.cluster.nodes):
        node_limit = max_followers(node)
        if node_limit is None:
            continue
        victims = [v for v in followers.victims if v.node == n]
        n_running = int(followers.fixed[n]) + sum(v.size for v in victims)
        placed_minus_evicted = ctx.placed(classes, [n]).extend(ctx.evicted(victims), -1)
        # A node that is already over its limit need not evict anyone.
        ctx.at_most(placed_minus_evicted, max(node_limit - n_running, 0))


def limit(problem, cls):
    """Return the maximum number of a class's followers on each node."""
    if not follows(problem.cluster.pods[cls.pod]):
        return None
    node_limits = [max_followers(node) for node in problem.cluster.nodes]
    return np.array([cls.size if n is None else n for n in node_limits], dtype=np.int64)


def ties(problem):
    """Couple followers to their leaders, so that the solver never puts them in separate components."""
    for cls, value in follower_classes(problem):
        leaders = matching(problem, leads, value)
        yield Tie([cls, *leaders.classes], leaders.victims)


def order_sensitive(problem):
    """Declare that a follower needs its leader to be bound earlier, or evicted later."""
    for cls, value in follower_classes(problem):
        leaders = matching(problem, leads, value)
        yield Relation(cls, leaders.classes, leaders.victims, supporting=True)


FAMILY = Family(FOLLOWERS, applies, encode, limit=limit, ties=ties, order_sensitive=order_sensitive)
