"""The interface between a constraint family and the model, decomposition and step ordering.

A *family* encodes one scheduler plugin. Its `encode` adds conditions that the final placement must satisfy if
any order of steps is valid. Its optional hooks do not depend on a solution. They let the solver bound the
pods on a node, split a round into independent components, and find the pods whose order matters.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..framework.definitions import names
from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    import numpy as np
    from numpy.typing import NDArray

    from ..framework.definitions.arrays import Bools, Ints
    from .context import Context
    from .problem import PodClass, Problem, VictimClass


class Tie(NamedTuple):
    """Pod classes and victim classes that are coupled, and so belong to one component."""

    classes: Sequence[PodClass]
    victims: Sequence[VictimClass]


@dataclass(frozen=True, eq=False)
class Relation:
    """A class whose filter result depends on the order of bindings and evictions.

    Attributes
    ----------
    carrier : PodClass
        The class whose filter result depends on the order.
    classes, victims : sequence
        The classes and victims whose steps can change that result.
    supporting : bool
        Whether the filter may pass only while a victim is still running, as with pod affinity.
    choosing : bool
        Whether the result also depends on the family's own variables, such as device choices.
    """

    carrier: PodClass
    classes: Sequence[PodClass] = ()
    victims: Sequence[VictimClass] = ()
    supporting: bool = False
    choosing: bool = False


def no_limit(problem: Problem, cls: PodClass) -> Ints | None:
    """Return None: the family sets no per-node limit."""
    return None


def no_ties(problem: Problem) -> Iterable[Tie]:
    """Return nothing: the family couples only pods on one node, or only adds a tier."""
    return ()


def no_relations(problem: Problem) -> Iterable[Relation]:
    """Return nothing: if the final state satisfies the family, so does every order."""
    return ()


def needs_no_extra_steps(problem: Problem, cls: PodClass) -> bool:
    """Return False: the class needs no steps other than bindings and evictions."""
    return False


def never_bound_last(problem: Problem, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Return False: the class need not be bound after the others."""
    return False


@dataclass(frozen=True)
class Family:
    """One constraint family, an entry of `ENCODERS`.

    Attributes
    ----------
    name : str
        kube-scheduler's name of the plugin.
    applies : function
        Whether the round uses the family at all.
    encode : function
        Add its variables and constraints. Only a built-in family may add tiers.
    limit : function
        An upper bound on the pods of a class on each node, int64[N], or None. It is called while the classes
        are built: `cls.limit` holds the limits of earlier families, and `problem.classes` is still empty.
    ties : function
        The classes and victims that the family couples. Those that share a node are already coupled.
    order_sensitive : function
        Relations that can make an order invalid although its final state is valid.
    heedless : function
        Whether a class must be bound after some other classes (the third argument). That is so if it uses a
        resource without checking it, while they do check it: it could block them, but they cannot block it.
    own_moves : function
        Whether the class may need steps that move no pod, such as deallocating claims.
    """

    name: str
    applies: Callable[[Problem], bool]
    encode: Callable[[Context], None]
    limit: Callable[[Problem, PodClass], NDArray[np.integer] | Bools | None] = no_limit
    ties: Callable[[Problem], Iterable[Tie]] = no_ties
    order_sensitive: Callable[[Problem], Iterable[Relation]] = no_relations
    heedless: Callable[[Problem, PodClass, Sequence[PodClass]], bool] = never_bound_last
    own_moves: Callable[[Problem, PodClass], bool] = needs_no_extra_steps

    @property
    def built_in(self) -> bool:
        """Whether the family has the name of a kube-scheduler plugin, unlike a user's own rule."""
        return self.name in vars(names).values()


def lacks_filter(problem: Problem, name: str, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Whether the class's profile lacks filter `name`, while the profile of one of `others` has it."""
    return not problem.cluster.profile(cls.pod).filters(name) and bool(
        problem.classes_filtered_by(name, others)
    )


@dataclass(frozen=True)
class Preference:
    """A `--prefer` option: `encode` adds the last tier, and `ties` gives the coupling that it causes."""

    encode: Callable[[Context], None]
    ties: Callable[[Problem], Iterable[Tie]] = no_ties
