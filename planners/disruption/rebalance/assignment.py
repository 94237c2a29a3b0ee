"""Reduce a solution to the pods to evict, and the number of pods of each class to bind to each node.

This is the input of `order` and `exhaustive_order`, which look for a valid sequence of those steps. A
*class* is a set of equivalent pods. `movable_by_class` lists, for each class, the groups of running pods
whose replacements belong to it; the pods of a group `v` all run on `v.node`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ....encoders.moves import movable_by_class, n_pending

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ....encoders.problem import Problem
    from ....solver.model.solution import Solution


@dataclass(frozen=True)
class Relocations:
    """The pods to evict, and the destinations of each class.

    Attributes
    ----------
    victims : tuple of int
        Running pods, by index.
    counts : dict
        (class, node) -> the number of pods to bind, n_cancelled replacements and pending pods.
    """

    victims: tuple[int, ...]
    counts: Mapping[tuple[int, int], int]


def relocations(problem: Problem, solution: Solution, *, cancel: bool = True) -> Relocations:
    """Choose the pods that a solution evicts.

    Parameters
    ----------
    cancel : bool
        Whether an eviction and a binding of the same class on the same node cancel out, so that the pod
        stays. The final state is the same either way.
    """
    counts = Counter(solution.counts)
    evictions = Counter(solution.evictions)
    if cancel:
        for index, victims in movable_by_class(problem).items():
            for v in victims:
                n_cancelled = min(evictions[v.index], counts[index, v.node])
                evictions[v.index] -= n_cancelled
                counts[index, v.node] -= n_cancelled
    evicted = sorted(pod for v in problem.victims for pod in v.pods[: evictions[v.index]])
    return Relocations(tuple(evicted), {key: number for key, number in sorted(counts.items()) if number})


def match_evictions_to_bindings(
    problem: Problem, candidates: Collection[int], counts: Mapping[tuple[int, int], int]
) -> Relocations | None:
    """Make a heuristic's evictions and bindings consistent; None if a replacement has no node.

    `candidates` are the pods to evict, and `counts` the bindings by class and node. A pod stays if one of its
    class would be bound to its node. Bindings beyond a class's replacements and pending pods are dropped.
    """
    evictable = set(candidates)
    bindings = Counter(counts)
    evicted: list[int] = []
    by_class: dict[int, list[tuple[int, int]]] = defaultdict(list)
    for place in sorted(bindings):
        by_class[place[0]].append(place)
    for index, victims in movable_by_class(problem).items():
        n_evicted_before = len(evicted)
        for v in victims:
            pods = [pod for pod in v.pods if pod in evictable]
            cancelled = min(len(pods), bindings[index, v.node])
            bindings[index, v.node] -= cancelled
            evicted += pods[cancelled:]
        n_replacements = len(evicted) - n_evicted_before
        surplus = sum(bindings[place] for place in by_class[index]) - n_replacements
        if surplus < 0:
            return None
        surplus -= n_pending(problem, problem.classes[index])
        for place in by_class[index]:
            dropped = min(max(surplus, 0), bindings[place])
            bindings[place] -= dropped
            surplus -= dropped
    return Relocations(tuple(sorted(evicted)), {place: n for place, n in sorted(bindings.items()) if n})


def has_redundant_move(problem: Problem, solution: Solution) -> bool:
    """Whether a pod leaves a node that receives a pod of its class."""
    return any(
        solution.evictions.get(v.index, 0) and solution.counts.get((index, v.node), 0)
        for index, victims in movable_by_class(problem).items()
        for v in victims
    )
