"""Read a custom tier's exact cost for each pod, so that pods with equal costs can share a class.

The encoder runs once, on the whole round with every pod in a class of its own. The tier is *linear* if that
adds no variable or constraint. All models then use these costs in place of the encoder, which therefore never
sees a class with several pods.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, NoReturn

import numpy as np

from ..models.errors import ExtensionError
from ..runtime.checkpoints import checkpoint, with_checkpoints
from .context import Context
from .custom import call_encoder, tier_terms
from .problem import TierCosts, by_node
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..framework.definitions.arrays import Ints
    from ..models.tiers import CustomTier
    from .problem import PodClass, Problem

# The most pairs of a pending pod and a node, for an encoder that only adds up `Terms` and for any other.
_MAX_PAIRS: Final = 10_000_000
_MAX_VARIABLES: Final = 1_500_000
# The number of the first decision. It is so large that a sum or multiple of such numbers is not one of them.
_FIRST: Final = 2**58


def read_costs(problem: Problem, tier: CustomTier) -> TierCosts | None:
    """Return a tier's costs; None if it is not linear, or the round is too large."""
    n_pods, n_nodes = sum(cls.size for cls in problem.classes), problem.cluster.n_nodes
    n_pairs = n_pods * n_nodes
    if n_pairs > _MAX_PAIRS:
        return None
    problem = _with_single_pods(problem)
    numbered = _NumberedContext(problem)
    found = numbered.read(tier)
    if found is None and not numbered.needs_model and n_pairs <= _MAX_VARIABLES:
        found = _read_from_model(problem, tier)
    if found is None:
        return None
    decisions, coefficients, constant = found
    costs = np.zeros(n_pairs + len(problem.victims), np.int64)
    np.add.at(costs, decisions, coefficients)
    by_pod = {victim.pod: int(costs[n_pairs + victim.index]) for victim in problem.victims}
    numbers: dict[bytes, int] = {}
    for cls, row in zip(problem.classes, costs[:n_pairs].reshape(n_pods, n_nodes), strict=True):
        by_pod[cls.pod] = numbers.setdefault((row * cls.mask).tobytes(), len(numbers))
    return TierCosts(constant, [np.frombuffer(row, np.int64) for row in numbers], by_pod)


def _with_single_pods(problem: Problem) -> Problem:
    classes: list[PodClass] = []
    for cls in problem.classes:
        limit = np.minimum(cls.limit, 1)
        for i in with_checkpoints(cls.pods):
            classes.append(replace(cls, index=len(classes), pods=(i,), limit=limit))
    members = ((victim, i) for victim in problem.victims for i in victim.pods)
    victims = tuple(replace(victim, index=k, pods=(i,)) for k, (victim, i) in enumerate(members))
    return replace(problem, classes=tuple(classes), victims=victims, victims_on=by_node(victims))


def _read_from_model(problem: Problem, tier: CustomTier) -> tuple[Ints, Ints, int] | None:
    """Return what `_NumberedContext.read` does, for an encoder that needs CP-SAT's variables."""
    ctx, n_nodes = Context(problem), problem.cluster.n_nodes
    proto = ctx.model.proto
    size = len(proto.variables), len(proto.constraints)
    terms = tier_terms(ctx, tier)
    if size != (len(proto.variables), len(proto.constraints)):
        return None
    decisions = [cls * n_nodes + node for cls, node in ctx.counts]  # in the order of the variables
    decisions += (len(problem.classes) * n_nodes + victim for victim in ctx.evictions)
    used = [decisions[variable.index] for variable in terms.variables]
    return np.array(used, np.int64), np.array(terms.coefficients, np.int64), terms.constant


class _NumberedContext(Context):
    """A context that numbers its decisions, because millions of CP-SAT variables would take too long.

    The placements come first, by pod and node, and then the evictions.
    """

    def __init__(self, problem: Problem) -> None:
        self.problem, self._memo = problem, {}
        self.needs_model = False
        n_nodes = problem.cluster.n_nodes
        masks = {id(cls.mask): cls.mask for cls in problem.classes}  # classes share them
        by_mask = {key: {n: n for n in np.flatnonzero(mask).tolist()} for key, mask in masks.items()}
        self._offsets = [by_mask[id(cls.mask)] for cls in problem.classes]  # its nodes, as plain integers
        self._firsts: list[Any] = [_FIRST + cls.index * n_nodes for cls in problem.classes]
        self._n_pairs = len(problem.classes) * n_nodes
        first: Any = _FIRST + self._n_pairs
        self.evictions = {victim.index: first + victim.index for victim in problem.victims}

    @property
    def model(self) -> NoReturn:  # type: ignore[override]
        self.needs_model = True
        raise AttributeError("model")

    def placed(self, classes: Iterable[PodClass], nodes: Iterable[int] | None = None) -> Terms:
        if type(classes) is list and type(nodes) is list and len(classes) == len(nodes) == 1:  # most calls
            index, node = classes[0].index, nodes[0]
            if (offset := self._offsets[index].get(node)) is not None:
                if not (index + offset) & 63:
                    checkpoint(32)
                return Terms([self._firsts[index] + offset], [1], [1])
        numbers: list[Any] = []
        nodes = None if nodes is None else list(nodes)
        for cls in classes:
            offsets, first = self._offsets[cls.index], self._firsts[cls.index]
            numbers += [first + offsets[n] for n in (offsets if nodes is None else nodes) if n in offsets]
        checkpoint(1 + len(numbers) // 16)
        return Terms(numbers, [1] * len(numbers), [1] * len(numbers))

    def read(self, tier: CustomTier) -> tuple[Ints, Ints, int] | None:
        """Return a tier's decisions, their coefficients and its constant; None unless it is a plain sum."""
        assert tier.encode is not None
        try:
            terms = call_encoder(self, f"tier {tier.name}", tier.encode)
        except ExtensionError:  # a mistake recurs with a real model
            return None
        if (
            self.needs_model
            or not isinstance(terms, Terms)
            or len(terms.variables) != len(terms.coefficients)
        ):
            return None
        numbers = np.array(terms.variables or np.zeros(0, np.int64))
        coefficients = np.array(terms.coefficients or np.zeros(0, np.int64))
        if any(np.asarray(each).dtype.kind != "i" for each in (numbers, coefficients, terms.constant)):
            return None
        constant = int(terms.constant)
        del terms  # it may take hundreds of megabytes
        numbers = numbers - _FIRST
        if ((numbers < 0) | (numbers >= self._n_pairs + len(self.evictions))).any():
            return None
        return numbers, coefficients, constant
