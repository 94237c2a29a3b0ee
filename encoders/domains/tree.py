"""Constraints of the domain-level model (`domains.master`) that link pod groups to their ancestors.

Let c be a CompositePodGroup with quorum M (`minGroupCount`, or 1 without a gang policy). The Boolean
stands[c] means that it has its quorum, and in[c,D] that it chooses domain D, if it has a choice. For a type t
of equivalent PodGroups, count[t,d] is the number in domain d, and stand[t,c] the number of scheduled children
of c. A group's *chooser* is its nearest ancestor that has a choice of domain.

    Σ_D in[c,D] <= 1
    count[t,d] <= size(t)·Σ in[c,D] over the D that share nodes with d    c is the chooser of t
    in[b,d] -> one of the in[c,D] that share nodes with d                 c is the chooser of b
    Σ stands[composite children of c] + Σ stand[t,c] >= M·stands[c]
    stand[t,b] <= size(t)·stands[c]                                       for b = c and every b below it

A group with enough running members always counts as scheduled. A group cannot use a domain if it has
non-evictable members elsewhere. Source: KEP-6012.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.rules.composites import Composite, composites
from ...framework.workload.composite_rules import joint_domains
from ..pod_groups import classes_of
from ..terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ...framework.definitions.arrays import Bools
    from ...framework.rules.groups import Group
    from ..problem import Problem


class DomainCount(NamedTuple):
    """A variable, at most `upper`, that counts groups in the domain with the node mask `nodes`.

    It counts either the PodGroups of one type, or a single CompositePodGroup.
    """

    variable: cp_model.IntVar
    upper: int
    nodes: Bools


class ScheduledChildren(NamedTuple):
    """The number of a CompositePodGroup's scheduled children of one type, at most `upper`.

    `has_quorum` is true if they reach their quorum without new pods.
    """

    variable: cp_model.IntVar
    upper: int
    has_quorum: bool


class DomainOption(NamedTuple):
    """A candidate domain of a CompositePodGroup, whose capacity its members can use only if it is chosen."""

    literal: cp_model.IntVar
    nodes: Bools
    members: frozenset[int]


def roots_of(problem: Problem) -> list[Composite]:
    """Return the roots of the trees that may gain members."""
    return [root for root in composites(problem.cluster) if root.waiting_reason is None and root.pending]


def domains_to_choose(problem: Problem, within: Bools) -> dict[int, list[Bools]]:
    """Return the candidate domains of each CompositePodGroup that has a choice, by group index.

    Parameters
    ----------
    within : bool array (N,)
        The nodes that the model covers.
    """
    domains_by_group = {}
    for root in roots_of(problem):
        for composite in root.composites_in_subtree():
            if not composite.topology_keys:
                continue
            reachable = _reachable_nodes(problem, composite) & within
            domains = list(_domains(problem, composite, reachable))
            one_domain_covers_all = len(domains) == 1 and not (reachable & ~domains[0]).any()
            if not one_domain_covers_all:
                domains_by_group[composite.index] = [nodes & within for nodes in domains]
    return domains_by_group


def may_use_domain(problem: Problem, group: Group, nodes: Bools) -> bool:
    """Whether all of a group's non-evictable running members are on the given nodes."""
    return all(nodes[problem.state.node_of[i]] for i in group.running if i in problem.staying_pods)


def _reachable_nodes(problem: Problem, composite: Composite) -> Bools:
    """Return the nodes that a pending member below a CompositePodGroup may use."""
    masks = [cls.mask for leaf in composite.leaves() for cls in classes_of(problem, leaf)]
    return np.any(masks, axis=0) if masks else np.zeros(problem.cluster.n_nodes, dtype=np.bool_)


def _domains(problem: Problem, composite: Composite, reachable: Bools) -> Iterator[Bools]:
    ids = joint_domains(problem.cluster, composite)
    for domain in np.unique(ids[reachable & (ids >= 0)]).tolist():
        nodes = np.asarray(ids == domain)
        if may_use_domain(problem, composite, nodes):
            yield nodes


class TreeRows:
    """Adds the constraints of all trees, after their leaf groups have been added.

    Attributes
    ----------
    options : list of DomainOption
        The domains in which a tree's groups share capacity.
    """

    def __init__(self, model: cp_model.CpModel, domains: Mapping[int, Sequence[Bools]]) -> None:
        self._model = model
        self._domains = domains
        self.options: list[DomainOption] = []

    def add(
        self,
        root: Composite,
        counts: Mapping[int, Sequence[DomainCount]],
        scheduled: Mapping[int, Sequence[ScheduledChildren]],
    ) -> None:
        """Add the rows of a tree.

        Parameters
        ----------
        counts : mapping
            CompositePodGroup index to the groups for which it is the nearest ancestor that chooses a domain.
        scheduled : mapping
            CompositePodGroup index to its scheduled children, by type.
        """
        self._add_quorum(root, scheduled)
        self._add_domain_choice(root, counts)

    def _add_quorum(
        self, composite: Composite, scheduled: Mapping[int, Sequence[ScheduledChildren]]
    ) -> Terms:
        """Add the rows of a CompositePodGroup and all below it; return the literal for its quorum."""
        children = Terms()
        for child in composite.children:
            if isinstance(child, Composite):
                children.extend(self._add_quorum(child, scheduled))
            elif len(child.running) >= child.quorum:
                children.constant += 1
        for count in scheduled.get(composite.index, ()):
            if not count.has_quorum:
                children.add(count.variable, count.upper)
        has_quorum = self._model.new_bool_var(f"stands[{composite.key}]")
        self._model.add(children.expression() >= composite.needed_groups * has_quorum)
        for below in composite.composites_in_subtree():
            for count in scheduled.get(below.index, ()):
                self._model.add(count.variable <= count.upper * has_quorum)
        return Terms().add(has_quorum, 1)

    def _add_domain_choice(
        self, composite: Composite, counts: Mapping[int, Sequence[DomainCount]]
    ) -> list[DomainCount]:
        """Add the domain choices of a subtree; return the topmost ones, which an ancestor must enclose."""
        below = [
            count
            for child in composite.children
            if isinstance(child, Composite)
            for count in self._add_domain_choice(child, counts)
        ]
        domains = self._domains.get(composite.index)
        if domains is None:
            return below
        choices = [
            DomainCount(self._model.new_bool_var(f"in[{composite.key},{k}]"), 1, nodes)
            for k, nodes in enumerate(domains)
        ]
        self._model.add_at_most_one(count.variable for count in choices)
        for count in (*below, *counts.get(composite.index, ())):
            enclosing = Terms()
            for other in choices:
                if (other.nodes & count.nodes).any():
                    enclosing.add(other.variable, 1, count.upper)
            self._model.add(count.variable <= enclosing.expression())
        members = frozenset(composite.pending)
        self.options += [DomainOption(count.variable, count.nodes, members) for count in choices]
        return choices
