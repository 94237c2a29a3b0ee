"""Find the sets of pods for which the order of bindings and evictions matters.

A pod whose filters depend on other pods, as with topology spread or affinity, is a *carrier*. A carrier and
the pods and victims that it depends on form an order-sensitive *component*. Components are independent, so
each can be ordered separately, and a *nogood*, the constraint that excludes a solution without an order,
involves few variables. Pods outside all components can be bound last, and victims outside them can leave
first. Each encoder declares its dependencies (`encoders.family.Family.order_sensitive`).

Source: kube-scheduler 1.34.1: only PodTopologySpread and InterPodAffinity read other pods' labels; volumes
and devices have rules of their own.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...encoders import ENCODERS
from ...models.disjoint_sets import DisjointSets
from ...runtime.checkpoints import with_checkpoints
from ..model.solution import Component

if TYPE_CHECKING:
    from ...encoders.family import Relation
    from ...encoders.problem import PodClass, Problem, VictimClass


class Relations:
    """The order-sensitive components of a problem, which do not depend on a solution.

    `bound_last` has the classes that use something, such as a host port, that their own scheduler profile
    does not check but another profile does. Binding them early could block that profile's pods.
    """

    def __init__(self, problem: Problem) -> None:
        # In `_sets` and `_related`, pod class c is element c, and victim class v is element `_n_classes + v`.
        self._n_classes = len(problem.classes)
        self._sets = DisjointSets(self._n_classes + len(problem.victims))
        self._related: dict[int, None] = {}  # the elements in any relation, as an ordered set
        # The relations whose lists have been joined, by (`id(classes)`, `id(victims)`, `supporting`).
        self._joined: dict[tuple[int, int, bool], Relation] = {}
        self._carriers: set[int] = set()
        self._supporting: set[int] = set()  # victim classes that a filter may need while they run
        self._device_carriers: set[int] = set()  # carriers whose filter also depends on the choice of devices
        for family in ENCODERS:
            for relation in family.order_sensitive(problem):
                self._relate(relation)
        self.bound_last = _classes_bound_last(problem)
        self.components = self._collect()
        self.component_of_class = {c: k for k, comp in enumerate(self.components) for c in comp.classes}
        self.component_of_victim = {v: k for k, comp in enumerate(self.components) for v in comp.victims}

    def depends_on_other_pods(self, cls: PodClass) -> bool:
        """Whether the class's own filters depend on other pods."""
        return cls.index in self._carriers

    def may_be_depended_on(self, victim: VictimClass) -> bool:
        """Whether a pod may depend on the victim, or on its resources, until the victim leaves."""
        return victim.index in self._supporting

    def _relate(self, relation: Relation) -> None:
        """Join a carrier with the classes and victims on which its filter depends."""
        carrier = relation.carrier.index
        self._carriers.add(carrier)
        self._related[carrier] = None
        if relation.choosing:  # the filter also depends on the solution's choice of devices
            self._device_carriers.add(carrier)
        if not (relation.classes or relation.victims):
            return
        # The relations of all carriers of one rule share the same two list objects. The first carrier is
        # joined with every member of those lists, so each later one only needs to be joined with that first.
        first = self._joined.setdefault(
            (id(relation.classes), id(relation.victims), relation.supporting), relation
        )
        if first is not relation:
            self._sets.union(carrier, first.carrier.index)
            return
        if relation.supporting:
            self._supporting.update(v.index for v in relation.victims)
        for item in (
            *(c.index for c in relation.classes),
            *(self._n_classes + v.index for v in relation.victims),
        ):
            self._related[item] = None
            self._sets.union(item, carrier)

    def _collect(self) -> tuple[Component, ...]:
        groups: dict[int, list[int]] = {}
        for item in with_checkpoints(self._related):
            groups.setdefault(self._sets.find(item), []).append(item)
        components = []
        for group in groups.values():
            classes = frozenset(i for i in group if i < self._n_classes)
            victims = frozenset(i - self._n_classes for i in group if i >= self._n_classes)
            components.append(
                Component(classes, victims, depends_on_devices=not self._device_carriers.isdisjoint(classes))
            )
        return tuple(components)


def _classes_bound_last(problem: Problem) -> frozenset[int]:
    """Return the classes that consume something that only other profiles check, and so must be bound last."""
    by_profile: dict[str, list[PodClass]] = {}
    for cls in with_checkpoints(problem.classes):
        by_profile.setdefault(problem.cluster.pods[cls.pod].scheduler, []).append(cls)
    bound_last: set[int] = set()
    if len(by_profile) > 1:
        for profile, classes in by_profile.items():
            of_other_profiles = [
                c for name, members in by_profile.items() if name != profile for c in members
            ]
            # `heedless` tells whether a class uses, without checking it, something that other classes check.
            # For a built-in encoder, only the profile and the requested resources of those others matter, so
            # it is given one class for each such combination.
            pods = problem.cluster.pods
            by_signature = {(pods[c.pod].scheduler, (c.request > 0).tobytes()): c for c in of_other_profiles}
            representatives = list(by_signature.values())
            bound_last.update(
                cls.index
                for cls in classes
                if any(
                    family.heedless(problem, cls, representatives if family.built_in else of_other_profiles)
                    for family in ENCODERS
                )
            )
    return frozenset(bound_last)


def relations_of(problem: Problem) -> Relations:
    """Return a problem's relations, computed on first use."""
    return problem.memo("relations", lambda: Relations(problem))
