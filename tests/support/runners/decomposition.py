"""Solve rounds with and without decomposition into independent components."""

from contextlib import nullcontext
from dataclasses import replace

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models.plan import Stats
from kubestow.outcomes.document import build_plan
from kubestow.outcomes.replay import replay
from kubestow.runtime.deadline import monotonic
from kubestow.runtime.work import metering
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decomposition.components import find_parts
from kubestow.solver.decomposition.search import search_round
from support.assertions.plans import OPTIONS

NEVER_SPLIT = 10**9
"""A minimum component weight at which no round is decomposed."""

ALWAYS_SPLIT = 1
"""A minimum component weight at which every decomposable round is decomposed."""


def solve_in_components(snapshot, min_weight, options=OPTIONS):
    """Solve a round with components of at least this weight, and replay the plan."""
    cluster = build_cluster(snapshot)
    greedy, _ = greedy_outcome(cluster, options.prefer)
    with metering() if options.work_limit else nullcontext():
        options = replace(options, time_limit=options.work_limit or options.time_limit)
        result = search_round(cluster, greedy, options, None, monotonic(), min_weight=min_weight)
    plan = plan_of(cluster, result)
    replay(cluster, plan, options.prefer)
    return plan


def plan_of(cluster, result):
    """Build the plan of a search result."""
    stats = Stats(interrupted=result.interrupted)
    return build_plan(cluster, result.best, result.valuation, result.bounds, "optimal", stats)


def components_of(snapshot, prefer="none"):
    """Return the independent components of a round, however small."""
    return find_parts(build_problem(build_cluster(snapshot)), prefer)
