"""Encode the rebalancing goal `skew`: minimise how far workloads exceed their topology spread constraints.

    skew = Σ over constraints and their domains d of max(0, count(d) − lowest − maxSkew)

count(d) is the number of matching pods in d in the final state. `lowest` is at most every count(d), or 0 if
there are fewer domains than minDomains. `outcomes.measures.skew.total_excess` measures the same for
a finished plan.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ..framework.rules.spread import eligible_nodes, spread_matches
from ..models import tiers
from ..models.lazy_dataclass import dataclass
from ..outcomes.measures.skew import running_constraints
from ..runtime.checkpoints import with_checkpoints
from .terms import Terms

if TYPE_CHECKING:
    from ..framework.definitions.arrays import Ints
    from ..framework.rules.spread import SpreadConstraint
    from .context import Context
    from .problem import Matching, Problem


@dataclass(frozen=True, eq=False)
class Skew:
    """One constraint of running pods, and the pods that it counts.

    Attributes
    ----------
    domain_of : int64[N]
        Domains are numbered from zero; -1 is a node that does not count.
    fixed, running : int64[domains]
        The number of matching pods that cannot move, and the number of all matching running pods.
    """

    constraint: SpreadConstraint
    domain_of: Ints
    matching: Matching
    fixed: Ints
    running: Ints

    @property
    def counts_from_zero(self) -> bool:
        """Whether there are fewer domains than minDomains."""
        return len(self.fixed) < self.constraint.min_domains


def skews_of(problem: Problem) -> list[Skew]:
    """Return the distinct constraints of the running pods that have a domain."""

    def build() -> list[Skew]:
        cluster, skews = problem.cluster, []
        for pod, constraint in with_checkpoints(running_constraints(cluster)):
            ids = cluster.domains(constraint.topology_key).ids
            counted = eligible_nodes(cluster, pod, constraint) & (ids >= 0)
            if not counted.any():
                continue
            domain_of = np.full(cluster.n_nodes, -1)
            domain_of[counted] = np.unique(ids[counted], return_inverse=True)[1]
            matching = problem.select_by_labels(
                partial(spread_matches, cluster, constraint, pod),
                terminating=False,
                among=constraint.selector,
                namespaces=frozenset((constraint.namespace,)),
            )
            victim_nodes = [v.node for v in matching.victims for _ in v.pods]
            # Count by domain. Adding 1 moves the uncounted nodes (-1) to bin 0, which is then dropped.
            fixed, movable = (
                np.bincount(domain_of[nodes] + 1, minlength=domain_of.max() + 2)[1:]
                for nodes in (matching.fixed_nodes, victim_nodes)
            )
            skews.append(Skew(constraint, domain_of, matching, fixed, fixed + movable))
        return skews

    return problem.memo("skews", build)


def encode(ctx: Context) -> None:
    """Register the tier `skew`."""
    total = Terms()
    for number, skew in with_checkpoints(enumerate(skews_of(ctx.problem))):
        counts = [Terms(constant=count) for count in skew.running.tolist()]
        for domain, count in enumerate(counts):
            count.extend(ctx.placed(skew.matching.classes, np.flatnonzero(skew.domain_of == domain).tolist()))
        for v in skew.matching.victims:
            if (domain := int(skew.domain_of[v.node])) >= 0:
                counts[domain].extend(ctx.evicted([v]), -1)
        pods = int(skew.running.sum()) + sum(cls.size for cls in skew.matching.classes)
        highest = 0 if skew.counts_from_zero else pods // len(counts)  # the minimum is at most the average
        min_count = ctx.model.new_int_var(0, highest, f"skew[{number}]/lowest")
        for domain, count in enumerate(counts):
            ctx.model.add(min_count <= count.expression())
            if (upper := count.high - skew.constraint.max_skew) > 0:
                excess = ctx.model.new_int_var(0, upper, f"skew[{number}]/{domain}")
                ctx.model.add(excess + min_count + skew.constraint.max_skew >= count.expression())
                total.add(excess, upper)
    ctx.goal(tiers.SKEW, "min", total)
