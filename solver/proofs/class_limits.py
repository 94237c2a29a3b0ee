"""Test the classes' limits by node against the filters.

Every method of the search starts from these limits, so no second opinion could show that one is wrong. The
verifier has limits of its own. If one of those is higher, the filters decide by binding one pod more.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders import ENCODERS
from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import Bind, Leave
from ...models.extensions import ACTIVE
from ...outcomes.apply import apply_move, apply_moves, fits

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...certificates.knapsacks.verifier import NodeVerifier
    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State

# An error in a rule shows on most nodes on which the two limits differ, so a few of them suffice.
_NODES_PER_CLASS: Final = 3


def refuted_limit(problem: Problem, verifier: NodeVerifier) -> str:
    """Describe a built-in limit that the filters exceed once all victims are gone; empty if none is found."""
    cluster, copies = problem.cluster, verifier.max_copies()
    state = problem.state.copy()
    apply_moves(cluster, state, (Leave(pod) for victims in problem.victims for pod in victims.pods))
    for cls in problem.classes:
        is_suspect = np.minimum(copies[verifier.model.class_of[cls.pod]], np.int64(cls.size)) > cls.limit
        is_suspect &= framework_for(cluster, cls.pod).static_mask(cls.pod) & ~_has_own_limit(problem, cls)
        for node in np.flatnonzero(is_suspect)[:_NODES_PER_CLASS].tolist():
            if _all_fit(state, pods := cls.pods[: cls.limit[node] + 1], node):
                name = cluster.node_names[node]
                return f"{name} fits {len(pods)} like {cluster.pods[cls.pod].key}, beyond the class's limit"
    return ""


def _has_own_limit(problem: Problem, cls: PodClass) -> Bools:
    """Return the nodes on which a user's encoder sets the limit. Only the user can vouch for that."""
    names = {extension.name for extension in ACTIVE if extension.kind == "constraint"}
    is_own = np.zeros(problem.cluster.n_nodes, dtype=np.bool_)
    for family in ENCODERS:
        if family.name in names and (limit := family.limit(problem, cls)) is not None:
            is_own |= limit <= cls.limit
    return is_own


def _all_fit(state: State, pods: Sequence[int], node: int) -> bool:
    """Whether some pods can be bound to a node one after another. The state ends as it was."""
    bound = []
    for pod in pods:
        if not fits(state.cluster, state, pod, node):
            break
        apply_move(state.cluster, state, Bind(pod, node))
        bound.append(pod)
    for pod in reversed(bound):
        state.take_back(pod)
    return len(bound) == len(pods)
