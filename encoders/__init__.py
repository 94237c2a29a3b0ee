"""Build the CP-SAT model of a round from constraint families, one module each.

An encoder adds linear constraints (*rows*) that the final placement must satisfy if any order of steps is
valid. The replay later decides whether such an order exists. Each module ends with its `Family`, which is its
interface to the model, the decomposition and the step ordering.

The formulas in this package share a notation:

    y[c,n]           the number of pods of class c that are placed on node n
    evicted[v]       the number of evicted pods of victim class v
    is_placed(c,n)   true if a pod of class c is placed on n (`Context.placement_literal`)
    a -> b           a implies b
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..models.scoped import ScopedList
from ..runtime.checkpoints import checking
from ..runtime.memory import bulk_allocation
from ..runtime.progress import ProgressListener, ignore_progress
from . import (
    capacity,
    composite_pod_groups,
    desired_count,
    eviction,
    fallback,
    host_ports,
    inter_pod_affinity,
    moves,
    node_volume_limits,
    pod_groups,
    preferred_topology,
    queue_quota,
    scheduled,
    topology_spread,
    volume_binding,
    volume_restrictions,
)
from .context import Context
from .devices import dynamic_resources
from .preferences import PREFERENCES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .family import Family, Preference
    from .problem import Problem

_BUILT_IN = [
    scheduled.FAMILY,
    moves.FAMILY,
    capacity.FAMILY,
    queue_quota.FAMILY,
    host_ports.FAMILY,
    volume_restrictions.FAMILY,
    node_volume_limits.FAMILY,
    volume_binding.FAMILY,
    topology_spread.FAMILY,
    inter_pod_affinity.FAMILY,
    pod_groups.FAMILY,
    composite_pod_groups.FAMILY,
    eviction.FAMILY,
    fallback.FAMILY,
    dynamic_resources.FAMILY,
    desired_count.FAMILY,
    preferred_topology.FAMILY,
]
ENCODERS = ScopedList(_BUILT_IN)
"""Every family, in the order in which they are encoded: a family may use variables of those before it."""


def encode(
    problem: Problem,
    prefer: str = "none",
    watch: ProgressListener = ignore_progress,
    families: Sequence[Family] = ENCODERS,
) -> Context:
    """Build the model of a round from the families that apply to it; `watch` receives the progress."""
    n_encoded = 0

    def report() -> None:
        watch("building the model: families", n_encoded, len(families))

    def add(name: str, rule: Family | Preference) -> None:
        first, n_variables = len(ctx.model.proto.constraints), len(ctx.model.proto.variables)
        rule.encode(ctx)
        ctx.n_variables_by_rule[name] += len(ctx.model.proto.variables) - n_variables
        ctx.rows_by_rule.append((name, range(first, len(ctx.model.proto.constraints))))

    with bulk_allocation(), checking(report, with_outer=True):
        ctx = Context(problem)
        for family in families:
            report()
            if family.applies(problem):
                add(family.name, family)
            n_encoded += 1
        if prefer in PREFERENCES:
            add(prefer, PREFERENCES[prefer])
    return ctx
