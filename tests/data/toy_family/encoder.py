"""The encoder: in the final state each new follower has a leader, and no node has too many followers.

    lands(c, anywhere) -> Σ running leaders + Σ newly placed leaders >= 1
    Σ_c y[c,n] − Σ_v evicted[v] <= max(0, limit(n) − running followers)

Source: none; this is an example.
"""

import numpy as np

from kubestow.encoders.family import Family, Relation, Tie
from kubestow.encoders.terms import Terms

from . import FOLLOWERS, follows, leads, max_followers


def matching(problem, label_of, value=None):
    """Return the running pods, classes and victims that have a label, or a given value of it."""
    pods = problem.cluster.pods

    def matches(i):
        return label_of(pods[i]) is not None if value is None else label_of(pods[i]) == value

    return problem.select(problem.by_labels(matches))


def applies(problem):
    """Whether a pending pod is a follower."""
    return any(followers(problem))


def followers(problem):
    """Return each class of followers with the value of its `follows` label."""
    pods = problem.cluster.pods
    return [
        (c, follows(pods[c.pod]))
        for c in problem.classes_filtered_by(FOLLOWERS, problem.classes)
        if follows(pods[c.pod])
    ]


def encode(ctx):
    """Require a leader for each follower, and limit the followers on each node."""
    problem = ctx.problem
    for cls, value in followers(problem):
        pods = matching(problem, leads, value)
        is_placed = ctx.placement_literal(cls, range(problem.cluster.n_nodes))
        if is_placed is not None and not pods.fixed.any() and not pods.victims:
            ctx.at_most(Terms().extend(ctx.placed(pods.classes), -1), -1, when=is_placed)
    pods = matching(problem, follows)
    for n, node in enumerate(problem.cluster.nodes):
        node_limit = max_followers(node)
        if node_limit is not None:
            victims = [v for v in pods.victims if v.node == n]
            n_running = int(pods.fixed[n]) + sum(v.size for v in victims)
            terms = ctx.placed([c for c, _ in followers(problem)], [n]).extend(ctx.evicted(victims), -1)
            ctx.at_most(terms, max(node_limit - n_running, 0))


def limit(problem, cls):
    """Return the maximum number of a class's followers on each node."""
    if not follows(problem.cluster.pods[cls.pod]):
        return None
    node_limits = [max_followers(node) for node in problem.cluster.nodes]
    return np.array([cls.size if n is None else n for n in node_limits], dtype=np.int64)


def ties(problem):
    """Couple followers to their leaders, on any node."""
    for cls, value in followers(problem):
        leaders = matching(problem, leads, value)
        yield Tie([cls, *leaders.classes], leaders.victims)


def order_sensitive(problem):
    """Declare that a follower needs its leader to be bound earlier, or evicted later."""
    for cls, value in followers(problem):
        leaders = matching(problem, leads, value)
        yield Relation(cls, leaders.classes, leaders.victims, supporting=True)


FAMILY = Family(FOLLOWERS, applies, encode, limit=limit, ties=ties, order_sensitive=order_sensitive)
