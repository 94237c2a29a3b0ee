"""Reduce a solution to the pods to evict, and the number of pods of each class to bind to each node.

This is the input of `order` and `moves.sequence`, which look for a valid sequence of those steps. A
*class* is a set of equivalent pods to bind, and a *victim class* a set of equivalent running pods on one
node. `movable_by_class` lists, for each class, the victim classes whose replacements belong to it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...encoders.moves import movable_by_class, n_pending
from ...solver.decoder.components import relations_of
from ..moves.sequence import Targets

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...encoders.problem import Problem
    from ...solver.model.solution import Solution


@dataclass(frozen=True)
class Relocations:
    """The pods to evict, and the destinations of each class.

    Attributes
    ----------
    victims : tuple of int
        Running pods, by index.
    counts : dict
        (class, node) -> the number of pods to bind, both replacements and pending pods.
    """

    victims: tuple[int, ...]
    counts: Mapping[tuple[int, int], int]


def targets_of(problem: Problem, target: Relocations) -> Targets:
    """State relocations for the order search."""
    assert problem.mobility is not None
    rules, evicted = problem.mobility.rules, set(target.victims)
    class_of = {i: cls.index for cls in problem.classes for i in cls.pods}
    sources = {rules.replacement_of(pod): int(problem.state.node_of[pod]) for pod in target.victims}
    # A pending pod may take only a binding that no replacement needs.
    spare = Counter(cls for cls, _ in Counter(target.counts).elements()) - Counter(
        class_of[i] for i in sources
    )
    pending: list[int] = []
    for cls, count in spare.items():
        pending += [i for i in problem.classes[cls].pods if i not in rules.replacements][:count]
    return Targets(
        rules,
        victims={pod: each.index for each in problem.victims for pod in each.pods if pod in evicted},
        class_of=class_of,
        places=Counter(target.counts),
        pending=tuple(pending),
        avoided={new: node for new, node in sources.items() if not rules.may_return(new)},
        slow_victims=relations_of(problem).component_of_victim,
    )


def relocations(problem: Problem, solution: Solution, *, cancel: bool = True) -> Relocations:
    """Choose the pods that a solution evicts.

    Parameters
    ----------
    cancel : bool
        Whether an eviction and a binding of the same class on the same node cancel out, so that the pod
        stays. The final state is the same either way.
    """
    evicted = sorted(pod for v in problem.victims for pod in v.pods[: solution.evictions.get(v.index, 0)])
    counts = {key: number for key, number in sorted(solution.counts.items()) if number}
    matched = match_evictions_to_bindings(problem, evicted, counts) if cancel else None
    return matched or Relocations(tuple(evicted), counts)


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
    nodes_by_class: dict[int, list[int]] = defaultdict(list)
    for class_index, node in sorted(bindings):
        nodes_by_class[class_index].append(node)
    for class_index, victim_classes in movable_by_class(problem).items():
        n_replacements = 0
        for victim_class in victim_classes:
            pods = [pod for pod in victim_class.pods if pod in evictable]
            n_staying = min(len(pods), bindings[class_index, victim_class.node])
            bindings[class_index, victim_class.node] -= n_staying
            evicted += pods[: len(pods) - n_staying]
            n_replacements += len(pods) - n_staying
        nodes = nodes_by_class[class_index]
        n_bindings = sum(bindings[class_index, node] for node in nodes)
        if n_bindings < n_replacements:
            return None
        n_pods_to_bind = n_replacements + n_pending(problem, problem.classes[class_index])
        n_to_drop = max(n_bindings - n_pods_to_bind, 0)
        for node in nodes:
            n_dropped = min(n_to_drop, bindings[class_index, node])
            bindings[class_index, node] -= n_dropped
            n_to_drop -= n_dropped
    return Relocations(
        tuple(sorted(evicted)), {key: number for key, number in sorted(bindings.items()) if number}
    )


def has_redundant_move(problem: Problem, solution: Solution) -> bool:
    """Whether a pod leaves a node that receives a pod of its class."""
    return relocations(problem, solution) != relocations(problem, solution, cancel=False)
