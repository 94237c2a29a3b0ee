"""A solution of the model as the pods to evict and the number of each class to bind to each node."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ....encoders.moves import leavers_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ....encoders.problem import Problem
    from ....solver.model.solution import Solution


@dataclass(frozen=True)
class Relocations:
    """The pods to evict, and the destinations of each class.

    Attributes
    ----------
    leaving : tuple of int
        Running pods, by index.
    counts : dict
        (class, node) -> the number of pods to bind, both replacements and pending pods.
    """

    leaving: tuple[int, ...]
    counts: Mapping[tuple[int, int], int]


def relocations(problem: Problem, solution: Solution, *, cancel: bool = True) -> Relocations:
    """Choose the pods that a solution evicts.

    Parameters
    ----------
    cancel : bool
        Whether to keep a pod if one of its class would be bound to its node; the final state is the same.
    """
    counts = Counter(solution.counts)
    leaving = Counter(solution.leaving)
    for index, victims in leavers_of(problem).items() if cancel else ():
        for v in victims:
            both = min(leaving[v.index], counts[index, v.node])
            leaving[v.index] -= both
            counts[index, v.node] -= both
    gone = sorted(pod for v in problem.victims for pod in v.pods[: leaving[v.index]])
    return Relocations(tuple(gone), {key: number for key, number in sorted(counts.items()) if number})


def overlaps(problem: Problem, solution: Solution) -> bool:
    """Whether a pod leaves a node that receives a pod of its class."""
    return any(
        solution.leaving.get(v.index, 0) and solution.counts.get((index, v.node), 0)
        for index, victims in leavers_of(problem).items()
        for v in victims
    )
