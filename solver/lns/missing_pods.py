"""Choose the part of a round in which CP-SAT places a few unscheduled pods, or proves that it cannot.

A class is *incomplete* if the plan places fewer of its pods than its nodes could hold. Sizes count the
placement, device and eviction variables of a model.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...encoders import ENCODERS
from ...framework.rules.groups import groups
from ...framework.state.nominations import pod_priorities
from ...runtime.checkpoints import with_checkpoints

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...encoders.family import Tie
    from ...encoders.problem import PodClass, Problem
    from ...outcomes.outcome import Outcome

# The scale of the noise on the share of a pod that fits a node.
_NOISE: Final = 0.2


class Neighbourhood(NamedTuple):
    """Some nodes, and the classes to place on them. If it `is_complete`, no other node could help."""

    nodes: set[int]
    classes: list[PodClass]
    is_complete: bool


class PlanByClass:
    """A plan, indexed by the classes and nodes of its problem."""

    def __init__(self, problem: Problem, plan: Outcome) -> None:
        self._problem, self._plan = problem, plan
        self._counts: Counter[int] = Counter()
        self._classes_on: dict[int, list[PodClass]] = defaultdict(list)
        for cls in problem.classes_among(plan.placed):
            nodes = Counter(plan.placed[pod] for pod in cls.pods if pod in plan.placed)
            self._counts[cls.index] = nodes.total()
            for node in nodes:
                self._classes_on[node].append(cls)

    def incomplete_classes(self, min_priority: int) -> list[PodClass]:
        """Return the incomplete classes of at least some priority, lowest first."""
        classes = (cls for cls in self._problem.classes if cls.priority >= min_priority)
        incomplete = (cls for cls in classes if self._counts[cls.index] < cls.placeable)
        return sorted(incomplete, key=lambda cls: cls.priority)

    def neighbourhood(
        self, seeds: Sequence[PodClass], max_size: int, random: np.random.Generator
    ) -> Neighbourhood:
        """Alternate between the nodes that come closest to fitting a seed, and places for the pods on those.

        A seed's whole pod group takes part, with the nodes of its placed members.
        """
        problem, placed = self._problem, self._plan.placed
        own_groups = [group for group in groups(problem.cluster) if _has_member(group.pending, seeds)]
        members = [pod for group in own_groups for pod in group.pending]
        seeds = problem.classes_among([*members, *(cls.pod for cls in seeds)])
        keys = [key for group in own_groups for key in group.topology_keys]
        free = self._free_capacity(min(cls.priority for cls in seeds))
        classes, nodes, size = {cls.index: cls for cls in seeds}, list[int](), 0
        rankings: dict[int, Iterator[int]] = {}
        open_seeds = list(seeds)
        open_others: list[PodClass] = []

        def add(node: int) -> int:
            """Add a node with the classes on it; return the size that this adds."""
            new = [cls for cls in self._classes_on.get(node, ()) if cls.index not in classes]
            on_other_nodes = sum(int(cls.mask[nodes].sum()) * _size_per_node(problem, cls) for cls in new)
            classes.update((cls.index, cls) for cls in new)
            open_others.extend(new)
            nodes.append(node)
            return (
                on_other_nodes
                + sum(_size_per_node(problem, cls) for cls in classes.values() if cls.mask.item(node))
                + len(problem.victims_on.get(node, ()))
            )

        size += sum(map(add, {placed[pod] for pod in members if pod in placed}))
        while (open_seeds or open_others) and (size < max_size or not nodes):
            pool = open_seeds if open_seeds and (len(nodes) % 2 == 0 or not open_others) else open_others
            cls = pool[random.integers(len(pool))]
            if cls.index not in rankings:
                rankings[cls.index] = self._ranked_nodes(
                    cls, free, keys if pool is open_seeds else (), random
                )
            if (node := next((node for node in rankings[cls.index] if node not in nodes), None)) is None:
                pool.remove(cls)
            else:
                size += add(node)
        return Neighbourhood(set(nodes), seeds, is_complete=not (open_seeds or open_others))

    def _free_capacity(self, priority: int) -> np.ndarray:
        """Return each node's capacity without the victims and new pods below a priority; float[R, N]."""
        problem, placed = self._problem, self._plan.placed
        cluster, free = problem.cluster, problem.initial_free.astype(float)
        staying = [pod for pod in placed if cluster.pods[pod].priority >= priority]
        np.subtract.at(free.T, [placed[pod] for pod in staying], cluster.usage[staying].astype(float))
        pods, nodes, sizes = problem.victim_table
        is_lower = pod_priorities(cluster)[pods] < priority
        np.add.at(free.T, nodes[is_lower], (cluster.usage[pods] * sizes[:, None])[is_lower].astype(float))
        return free

    def _ranked_nodes(
        self, cls: PodClass, free: np.ndarray, keys: Sequence[str], random: np.random.Generator
    ) -> Iterator[int]:
        """Return a class's nodes, those that fit most of a pod first, grouped by the first topology key."""
        nodes, request = np.flatnonzero(cls.mask), cls.request.astype(float)
        share = (free[request > 0][:, nodes] / request[request > 0, None]).min(axis=0, initial=1)
        nodes = nodes[np.argsort(-share - random.gumbel(0, _NOISE, len(nodes)))]
        for key in keys[:1]:
            _, first, domains = np.unique(
                self._problem.cluster.domains(key).ids[nodes], return_index=True, return_inverse=True
            )
            nodes = nodes[np.argsort(first[domains], kind="stable")]
        return iter(nodes.tolist())

    def relaxation(self, min_priority: int, max_size: int) -> Problem | None:
        """Return a relaxation of the round for its incomplete classes; None if that would be too large.

        It keeps all their nodes, and every pod that a rule couples to them. Omitting any other pod only frees
        capacity. If the size allows, it also keeps their competitors for those nodes, and the victims there.
        """
        problem = self._problem
        retained: dict[int, PodClass] = {}
        incomplete = self.incomplete_classes(min_priority)

        def retain(classes: Iterable[PodClass]) -> bool:
            closure = _coupled_classes(problem, classes, retained, max_size)
            retained.update(closure or {})
            return closure is not None

        for cls in [cls for cls in incomplete if retain([cls])]:
            on_its_nodes = (
                other for node, others in self._classes_on.items() if cls.mask[node] for other in others
            )
            retain(other for other in on_its_nodes if other.priority >= min_priority)
        if not any(cls.priority == min_priority and cls.index in retained for cls in incomplete):
            return None
        classes = [retained[index] for index in sorted(retained)]
        nodes = np.flatnonzero(np.logical_or.reduce([cls.mask for cls in classes])).tolist()
        ties = {id(tie): tie for cls in classes for tie in _ties_by_class(problem).get(cls.index, ())}
        victims = {victim.index: victim for tie in ties.values() for victim in tie.victims}
        others = [v for node in nodes for v in problem.victims_on.get(node, ()) if v.index not in victims]
        if _size(problem, classes) + len(victims) + len(others) <= max_size:
            return problem.restricted(classes, [*victims.values(), *others])
        state = problem.state.copy()
        for pod in with_checkpoints([pod for victim in others for pod in victim.pods]):
            state.remove(pod)
        return replace(problem.restricted(classes, victims.values()), state=state)


def _has_member(pods: Sequence[int], classes: Iterable[PodClass]) -> bool:
    return any(cls.pod in pods for cls in classes)


def _coupled_classes(
    problem: Problem, classes: Iterable[PodClass], retained: dict[int, PodClass], max_size: int
) -> dict[int, PodClass] | None:
    """Return the `retained` classes with further ones and all that are coupled to them; None if too many."""
    closure, waiting, seen_ties = dict(retained), list(classes), set[int]()
    size = _size(problem, retained.values())
    while waiting:
        if (cls := waiting.pop()).index not in closure:
            closure[cls.index] = cls
            if (size := size + _size(problem, [cls])) > max_size:
                return None
            for tie in _ties_by_class(problem).get(cls.index, ()):
                if id(tie) not in seen_ties:
                    seen_ties.add(id(tie))
                    waiting += tie.classes
    return closure


def _size(problem: Problem, classes: Iterable[PodClass]) -> int:
    return sum(int(cls.mask.sum()) * _size_per_node(problem, cls) for cls in classes)


def _size_per_node(problem: Problem, cls: PodClass) -> int:
    """Estimate a class's variables on a node from its first: one, or one for each choice of a device kind."""
    if (devices := problem.devices) is None:
        return 1

    def n_choices() -> int:
        node = int(cls.mask.argmax())
        return sum(
            len({devices.kind(device).index for device in devices.matching(alternative, node)})
            for key in devices.private_claims.get(cls.pod, ())
            for request in devices.spec(key).requests
            for alternative in request.alternatives
        )

    return max(problem.memo(f"device choices of pod {cls.pod}", n_choices), 1)


def _ties_by_class(problem: Problem) -> dict[int, list[Tie]]:
    def index() -> dict[int, list[Tie]]:
        ties: dict[int, list[Tie]] = defaultdict(list)
        for tie in (tie for family in ENCODERS for tie in family.ties(problem)):
            for cls in tie.classes:
                ties[cls.index].append(tie)
        return ties

    return problem.memo("ties by class", index)
