"""The constraints of `domains.master` that link groups to their ancestors.

For each CompositePodGroup c with M (`minGroupCount`, 1 without a gang), with the literal stands[c], and
in[c,D] for each domain D of its required keys that it may be in, if there is more than one:

    Σ_D in[c,D] <= 1
    count[t,d] <= most·Σ in[c,D] over the D that share nodes with d    c the nearest such one above t
    in[b,d] -> one of the in[c,D] that share nodes with d              c the nearest such one above b
    Σ stands[inner children of c] + Σ stand[t,c] >= M·stands[c]
    stand[t,b] <= size·stands[c]                                       for b = c and every b below it

where stand[t,c] counts the scheduled children of c of type t; a group with enough running members always
counts. A group cannot use a domain if it has non-evictable members elsewhere. Source: KEP-6012.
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


class Count(NamedTuple):
    """How many groups, at most `upper`, of a type or of one CompositePodGroup, are in a domain (bool[N])."""

    variable: cp_model.IntVar
    upper: int
    nodes: Bools


class Standing(NamedTuple):
    """The number of a CompositePodGroup's scheduled children of one type, at most `upper`.

    `staying` is true if they reach their quorum without new pods.
    """

    variable: cp_model.IntVar
    upper: int
    staying: bool


class Claim(NamedTuple):
    """A candidate domain of a CompositePodGroup, whose capacity its members can use only if it is chosen."""

    literal: cp_model.IntVar
    nodes: Bools
    members: frozenset[int]


def roots_of(problem: Problem) -> list[Composite]:
    """Return the roots of the trees that may gain members."""
    return [root for root in composites(problem.cluster) if root.waits is None and root.pending]


def domains_to_choose(problem: Problem, within: Bools) -> dict[int, list[Bools]]:
    """Return where each CompositePodGroup may be, by number, if that is not one domain for all below it.

    Parameters
    ----------
    within : bool array (N,)
        The nodes that the model is about.
    """
    found = {}
    for root in roots_of(problem):
        for item in root.inner():
            reach = _reach(problem, item) & within
            domains = list(_domains(problem, item, reach)) if item.topology_keys else []
            if item.topology_keys and not (len(domains) == 1 and not (reach & ~domains[0]).any()):
                found[item.index] = [nodes & within for nodes in domains]
    return found


def may_take(problem: Problem, group: Group, nodes: Bools) -> bool:
    """Whether all of a group's non-evictable running members are on the given nodes."""
    return all(nodes[problem.state.node_of[i]] for i in group.running if i in problem.staying_pods)


def _reach(problem: Problem, item: Composite) -> Bools:
    """Return the nodes that a pending member below a CompositePodGroup may use."""
    masks = [cls.mask for leaf in item.leaves() for cls in classes_of(problem, leaf)]
    return np.any(masks, axis=0) if masks else np.zeros(problem.cluster.n_nodes, dtype=np.bool_)


def _domains(problem: Problem, item: Composite, reach: Bools) -> Iterator[Bools]:
    ids = joint_domains(problem.cluster, item)
    for domain in np.unique(ids[reach & (ids >= 0)]).tolist():
        nodes = np.asarray(ids == domain)
        if may_take(problem, item, nodes):
            yield nodes


class TreeRows:
    """Adds the constraints of all trees, after their leaf groups have been added.

    Attributes
    ----------
    claims : list of Claim
        The domains in which a tree's groups share capacity.
    """

    def __init__(self, model: cp_model.CpModel, domains: Mapping[int, Sequence[Bools]]) -> None:
        self._model = model
        self._domains = domains
        self.claims: list[Claim] = []

    def add(
        self,
        root: Composite,
        counts: Mapping[int, Sequence[Count]],
        standing: Mapping[int, Sequence[Standing]],
    ) -> None:
        """Add the rows of a tree.

        Parameters
        ----------
        counts : mapping
            CompositePodGroup, by number, to the groups below that have it for the nearest one with a domain
            to choose.
        standing : mapping
            CompositePodGroup, by number, to the types among its children.
        """
        self._stands(root, standing)
        self._choose(root, counts)

    def _stands(self, item: Composite, standing: Mapping[int, Sequence[Standing]]) -> Terms:
        """Add the rows of a CompositePodGroup and all below it; return the literal for its quorum."""
        children = Terms()
        for child in item.children:
            if isinstance(child, Composite):
                children.extend(self._stands(child, standing))
            else:
                children.constant += len(child.running) >= child.quorum
        for each in standing.get(item.index, ()):
            if not each.staying:
                children.add(each.variable, each.upper)
        stands = self._model.new_bool_var(f"stands[{item.key}]")
        self._model.add(children.expression() >= item.needed_groups * stands)
        for below in item.inner():
            for each in standing.get(below.index, ()):
                self._model.add(each.variable <= each.upper * stands)
        return Terms().add(stands, 1)

    def _choose(self, item: Composite, counts: Mapping[int, Sequence[Count]]) -> list[Count]:
        """Add the domains of a CompositePodGroup and all below; return the choices tied to those above."""
        below = [
            each
            for child in item.children
            if isinstance(child, Composite)
            for each in self._choose(child, counts)
        ]
        domains = self._domains.get(item.index)
        if domains is None:
            return below
        mine = [
            Count(self._model.new_bool_var(f"in[{item.key},{k}]"), 1, nodes)
            for k, nodes in enumerate(domains)
        ]
        self._model.add_at_most_one(each.variable for each in mine)
        for each in (*below, *counts.get(item.index, ())):
            around = Terms()
            for other in mine:
                if (other.nodes & each.nodes).any():
                    around.add(other.variable, 1, each.upper)
            self._model.add(each.variable <= around.expression())
        members = frozenset(item.pending)
        self.claims += [Claim(each.variable, each.nodes, members) for each in mine]
        return mine
