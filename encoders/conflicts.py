"""Rows that keep conflicting pods apart, for host ports, volumes and anti-affinity."""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING

from .cliques import cliques

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ..framework.definitions.arrays import Bools
    from .context import Context
    from .problem import PodClass, VictimClass


def require_eviction(
    ctx: Context, cls: PodClass, nodes: Sequence[int] | Bools, victims: Iterable[VictimClass]
) -> None:
    """Let a class use some nodes only if all of `victims` are evicted."""
    for victim in victims:
        if (is_placed := ctx.placement_literal(cls, nodes)) is not None:
            ctx.model.add_implication(is_placed, ctx.all_evicted(victim))


def at_most_one_class(ctx: Context, classes: Iterable[PodClass], nodes: Sequence[int]) -> None:
    """Let at most one of the classes use some nodes."""
    literals = [is_placed for cls in classes if (is_placed := ctx.placement_literal(cls, nodes)) is not None]
    if len(literals) > 1:
        ctx.model.add_at_most_one(literals)


def exclude_on_each_node[T](
    ctx: Context, plugin: str, held_by: Callable[[int], T], conflict: Callable[[T, T], bool]
) -> None:
    """Keep a pod that a plugin filters off the nodes of pods whose ports or disks conflict with its own."""
    problem = ctx.problem
    held = {c: held_by(c.pod) for c in problem.classes_filtered_by(plugin, problem.classes) if held_by(c.pod)}
    fixed_on: dict[int, list[T]] = {}
    for pod in filter(held_by, problem.fixed_pods):
        fixed_on.setdefault(int(problem.state.node_of[pod]), []).append(held_by(pod))
    classes = {c.index: c for c in held}
    conflicting = cliques((a.index, b.index) for a, b in combinations(held, 2) if conflict(held[a], held[b]))
    for node in range(problem.cluster.n_nodes):
        for cls, own in held.items():
            if (count := ctx.count(cls, node)) is None:
                continue
            if any(conflict(own, other) for other in fixed_on.get(node, ())):
                ctx.model.add(count == 0)
            elif cls.limit[node] > 1 and conflict(own, own):
                ctx.model.add(count <= 1)
            victims = (v for v in problem.victims_on.get(node, ()) if conflict(own, held_by(v.pod)))
            require_eviction(ctx, cls, [node], victims)
        for members in conflicting:
            at_most_one_class(ctx, [classes[k] for k in members], [node])
