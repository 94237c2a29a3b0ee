"""Encode `--prefer scores`: maximise the points that placed pods get from soft constraints.

With y[c,n] pods of class c placed on node n:

    scores = Σ static points(c, n)·y[c,n]
           + Σ weight·(pods of c in domains with another match of a preferred affinity term)
           − Σ weight·(pods of c in domains with another match of a preferred anti-affinity term)
           − 100·Σ weight·(pods beyond the maxSkew of ScheduleAnyway constraints)

Each weight includes that of the plugin in the pod's profile.

A pod is not its own match, so a class that matches its own term needs two pods in the domain.
`outcomes.measures.preferences` defines the static points, and measures a finished plan.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions import names
from ...framework.rules.affinity import incoming_term_matches, preferred_affinity, preferred_anti_affinity
from ...outcomes.measures.preferences import (
    plugin_weight,
    preferred_terms,
    soft_spread_constraints,
    static_points,
)
from ...runtime.checkpoints import with_checkpoints
from ..excess import excess
from ..inter_pod_affinity import couplings_of as affinity_couplings
from ..terms import Terms
from ..topology_spread import couplings_of as spread_couplings

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Bools
    from ...framework.index.affinity import AffinityTerm
    from ...framework.index.cluster import Cluster
    from ...framework.rules.spread import SpreadConstraint
    from ..context import Context
    from ..family import Tie
    from ..problem import Matching, PodClass, Problem


_MAX_NODE_SCORE = 100
"""The most points that a score plugin gives. A pod beyond maxSkew loses all of them."""


def encode(ctx: Context) -> None:
    """Register the tier `scores`."""
    problem = ctx.problem
    cluster = problem.cluster
    total = Terms()
    for cls in with_checkpoints(problem.classes):
        points = static_points(cluster, cls.pod)
        for node in np.flatnonzero(cls.mask & (points != 0)).tolist():
            total.extend(ctx.placed([cls], [node]), int(points[node]))
        weight = plugin_weight(cluster, cls.pod, names.INTER_POD_AFFINITY)
        if weight:
            for term, sign in preferred_terms(cluster, cls.pod):
                total.extend(_pods_meeting_term(ctx, cls, term, sign), weight * sign * term.weight)
    weights = {plugin_weight(cluster, c.pod, names.POD_TOPOLOGY_SPREAD) for c in problem.classes} - {0}
    for weight in sorted(weights):
        skew_excess = excess(ctx, partial(_constraints_with_weight, weight), f"anyway[{weight}]")
        total.extend(skew_excess, -_MAX_NODE_SCORE * weight)
    ctx.goal("scores", "max", total)


def _constraints_with_weight(weight: int, cluster: Cluster, i: int) -> tuple[SpreadConstraint, ...]:
    """Return the ScheduleAnyway constraints of pods whose profile gives them this weight."""
    pod_weight = plugin_weight(cluster, i, names.POD_TOPOLOGY_SPREAD)
    return soft_spread_constraints(cluster, i) if pod_weight == weight else ()


def _pods_meeting_term(ctx: Context, cls: PodClass, term: AffinityTerm, sign: int) -> Terms:
    """Count the pods of the class that share a domain with another pod that matches the term.

    The count is bounded from above for a bonus (`sign` > 0) and from below for a penalty, so it is exact at
    the optimum.
    """
    problem = ctx.problem
    cluster = problem.cluster
    ids = cluster.domains(term.topology_key).ids
    matching = problem.select_by_labels(partial(incoming_term_matches, cluster, term))
    self_match = int(incoming_term_matches(cluster, term, cls.pod))
    met = Terms()
    domains = sorted({int(d) for d in ids[cls.mask] if d >= 0})
    for number, domain in with_checkpoints(enumerate(domains)):
        nodes = np.asarray(ids == domain)
        matches = _matches(ctx, matching, nodes)
        in_domain = ctx.placed([cls], np.flatnonzero(nodes).tolist())
        upper = min(in_domain.high, cls.size)
        n_meeting = ctx.model.new_int_var(0, upper, f"met[{cluster.pods[cls.pod].key},{number}]")
        has_other_match = ctx.model.new_bool_var(f"another[{cluster.pods[cls.pod].key},{number}]")
        if sign > 0:
            # a bonus: only with another match, and at most the pods in the domain
            ctx.model.add(n_meeting <= in_domain.expression())
            ctx.model.add(n_meeting <= upper * has_other_match)
            ctx.model.add(matches.expression() >= 1 + self_match).only_enforce_if(has_other_match)
        else:
            # a penalty: without the literal no other pod matches, with it every pod in the domain counts
            ctx.model.add(matches.expression() <= self_match).only_enforce_if(has_other_match.negated())
            ctx.model.add(n_meeting >= in_domain.expression()).only_enforce_if(has_other_match)
        met.add(n_meeting, upper)
    return met


def _matches(ctx: Context, matching: Matching, nodes: Bools) -> Terms:
    """Count the matching pods in a domain in the final state."""
    victims = [v for v in matching.victims if nodes[v.node]]
    terms = Terms(constant=int(matching.fixed[nodes].sum()) + sum(v.size for v in victims))
    terms.extend(ctx.evicted(victims), -1)
    return terms.extend(ctx.placed(matching.classes, np.flatnonzero(nodes).tolist()))


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the pods of soft spread constraints and affinity terms in the same way as for hard ones."""
    yield from spread_couplings(problem, soft_spread_constraints)
    yield from affinity_couplings(problem, preferred_affinity)
    yield from affinity_couplings(problem, preferred_anti_affinity)
