"""The independent components ("parts") of a round.

They are the connected components of these links:

- a class and its feasible nodes (resources, ports, disks, limits, preemption);
- coupling constraints (`Family.ties`): a constraint and the pods that it counts, group members, victims of a
  budget, users of a claim;
- preferences (`Preference.ties`) and order dependencies (`solver.decoder.components`).

Pods that no plan evicts and nodes that fit no pending pod are constants and link nothing. No filter sees a
step of another part, so the round's admissible plans are exactly the interleavings of one per part.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...encoders import ENCODERS
from ...encoders.family import Tie
from ...encoders.preferences import PREFERENCES
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints
from ..decoder.components import relations_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...encoders.problem import PodClass, Problem


@dataclass(frozen=True)
class Part:
    """Pending pods that can be planned independently, and their feasible nodes.

    `weight` counts (class, node) pairs, to estimate the model's size. `own_moves` says whether the steps that
    name no pod, the deallocations of ResourceClaims, belong to this part.
    """

    pods: tuple[int, ...]
    nodes: frozenset[int]
    weight: int
    own_moves: bool = False

    def __or__(self, other: Part) -> Part:
        return Part(
            tuple(sorted((*self.pods, *other.pods))),
            self.nodes | other.nodes,
            self.weight + other.weight,
            self.own_moves or other.own_moves,
        )


def find_parts(problem: Problem, prefer: str = "none") -> list[Part]:
    """Split a round into parts, smallest first; pods without a feasible node form their own."""
    labels = _ComponentLabels(problem.cluster.n_nodes, len(problem.classes))
    for cls in with_checkpoints(problem.classes):
        labels.join([cls], np.flatnonzero(cls.mask).tolist())
    for classes, victims in with_checkpoints(_couplings(problem, prefer)):
        if labels.is_connected:
            break  # shared nodes alone connect most clusters
        labels.join(classes, [v.node for v in victims])
    parts = []
    for classes, nodes in labels.components(problem.classes):
        pods = tuple(sorted(i for c in classes for i in c.pods))
        own_moves = any(family.own_moves(problem, c) for c in classes for family in ENCODERS)
        weight = sum(int(c.mask.sum()) for c in classes)
        parts.append(Part(pods, frozenset(nodes), weight, own_moves))
    return sorted(parts, key=lambda part: (part.weight, part.pods))


def merged(parts: Iterable[Part], min_weight: int) -> list[Part]:
    """Merge small parts up to a minimum weight, because each search has a startup cost."""
    merged_parts: list[Part] = []
    current: Part | None = None
    for part in parts:
        current = part if current is None else current | part
        if current.weight >= min_weight:
            merged_parts.append(current)
            current = None
    if current is not None:
        if merged_parts:
            current |= merged_parts.pop()
        merged_parts.append(current)
    return merged_parts


class _ComponentLabels:
    """Labels each node and class with its component so far. `_label` has the nodes, and then the classes."""

    def __init__(self, nodes: int, classes: int) -> None:
        self._nodes = nodes
        self._label = np.arange(nodes + classes)

    def join(self, classes: Iterable[PodClass], nodes: Iterable[int]) -> None:
        """Merge the components of some classes and nodes."""
        members = [*nodes, *(self._nodes + c.index for c in classes)]
        labels = sorted(set(self._label[members].tolist()))
        if len(labels) > 1:
            self._label[np.isin(self._label, labels)] = labels[0]

    @property
    def is_connected(self) -> bool:
        """Whether all classes are one component."""
        return len(set(self._label[self._nodes :].tolist())) <= 1

    def components(self, classes: Iterable[PodClass]) -> Iterator[tuple[list[PodClass], list[int]]]:
        """Yield classes and nodes of each component that has a class."""
        members: dict[int, list[PodClass]] = {}
        for cls in classes:
            members.setdefault(int(self._label[self._nodes + cls.index]), []).append(cls)
        for label, component in members.items():
            yield component, np.flatnonzero(self._label[: self._nodes] == label).tolist()


def _couplings(problem: Problem, prefer: str) -> Iterator[Tie]:
    """Yield the links from constraint families, the preference and order dependencies."""
    for family in ENCODERS:
        yield from family.ties(problem)
    if prefer in PREFERENCES:
        yield from PREFERENCES[prefer].ties(problem)
    for component in relations_of(problem).components:
        yield Tie(
            [problem.classes[c] for c in component.classes],
            [problem.victims[v] for v in component.victims],
        )
