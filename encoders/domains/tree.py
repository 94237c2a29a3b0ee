"""Constraints of the domain-level model (`domains.master`) that link pod groups to their ancestors.

A *composite* is a CompositePodGroup. Its *quorum* is the number of scheduled children that it needs:
`minGroupCount`, or 1 without a gang policy. A *type* is a set of equivalent PodGroups. The variables are:

    has_quorum[p]    whether composite p has its quorum
    in[p,e]          whether p chooses domain e; only if it has a topology key and a choice of domains
    count[t,d]       the number of groups of type t in domain d
    scheduled[t,p]   the number of scheduled groups of type t that are children of p

Groups are scheduled only if each composite p above them has its quorum:

    Σ has_quorum[q] over p's composite children q + Σ_t scheduled[t,p] >= quorum(p)·has_quorum[p]
    scheduled[t,q] <= size(t)·has_quorum[p]       for q = p and every composite q below p

A composite p chooses at most one domain. That restricts each type t and composite q for which p is the
nearest ancestor with a choice:

    Σ_e in[p,e] <= 1
    count[t,d] <= size(t)·Σ in[p,e]               over the e that share nodes with d
    in[q,d] <= Σ in[p,e]                          over the e that share nodes with d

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

    `already_has_quorum` is true if each of them has enough running members without new pods.
    """

    variable: cp_model.IntVar
    upper: int
    already_has_quorum: bool


class DomainOption(NamedTuple):
    """A domain that a CompositePodGroup may choose.

    The group's pending pods, `members`, can use the capacity of `nodes` only if `literal` is true.
    """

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
    """Yield the node mask of each domain that has a reachable node and that a composite may use."""
    ids = joint_domains(problem.cluster, composite)  # each node's domain; negative if it lacks a label
    for domain in np.unique(ids[reachable & (ids >= 0)]).tolist():
        nodes = np.asarray(ids == domain)
        if may_use_domain(problem, composite, nodes):
            yield nodes


class TreeRows:
    """Adds the constraints of all trees, after their leaf groups have been added.

    `domains` is the result of `domains_to_choose`.

    Attributes
    ----------
    options : list of DomainOption
        The candidate domains of all composites added so far, for the caller's capacity rows.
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
        n_scheduled = Terms()
        for child in composite.children:
            if isinstance(child, Composite):
                n_scheduled.extend(self._add_quorum(child, scheduled))
            elif len(child.running) >= child.quorum:
                n_scheduled.constant += 1
        for count in scheduled.get(composite.index, ()):
            if not count.already_has_quorum:  # the loop above has counted those that do
                n_scheduled.add(count.variable, count.upper)
        has_quorum = self._model.new_bool_var(f"has_quorum[{composite.key}]")
        self._model.add(n_scheduled.expression() >= composite.needed_groups * has_quorum)
        for below in composite.composites_in_subtree():
            for count in scheduled.get(below.index, ()):
                self._model.add(count.variable <= count.upper * has_quorum)
        return Terms().add(has_quorum, upper=1)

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
            DomainCount(self._model.new_bool_var(f"in[{composite.key},{k}]"), upper=1, nodes=nodes)
            for k, nodes in enumerate(domains)
        ]
        self._model.add_at_most_one(choice.variable for choice in choices)
        for count in (*below, *counts.get(composite.index, ())):
            enclosing = Terms()
            for choice in choices:
                if (choice.nodes & count.nodes).any():
                    enclosing.add(choice.variable, upper=1, coefficient=count.upper)
            self._model.add(count.variable <= enclosing.expression())
        members = frozenset(composite.pending)
        self.options += [DomainOption(choice.variable, choice.nodes, members) for choice in choices]
        return choices
