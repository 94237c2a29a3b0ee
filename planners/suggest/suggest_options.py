"""The options of `kubestow suggest`."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import TYPE_CHECKING, Final

from ...models.inputs.step_costs import StepCosts

if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any

# No new node helps a pod that is too large or tied to its node, so its request may fall further than usual.
_SMALLEST_REQUEST: Final = {"size": Fraction(1, 10_000), "pinned": Fraction(1, 10)}


@dataclass(frozen=True, kw_only=True)
class SuggestOptions:
    """The options of a search for suggestions.

    Attributes
    ----------
    alternatives : int
        The maximum number of suggestions for each pod or group.
    others_may_wait : bool
        Whether a change may displace pods that the previous best plan places or keeps running.
    less_important_may_wait : bool
        Whether it may displace those of them that the subject outranks.
    by_greedy : bool
        Whether sets of steps are tried with kube-scheduler's algorithm, instead of a search for a best plan.
    costs : StepCosts
    node_groups : tuple of mapping
        The node groups from which nodes can be added. If empty, copies of existing nodes are added.
    """

    alternatives: int = 3
    others_may_wait: bool = False
    less_important_may_wait: bool = False
    by_greedy: bool = False
    costs: StepCosts = field(default_factory=StepCosts)
    node_groups: tuple[Mapping[str, Any], ...] = ()

    def for_cause(self, kind: str) -> SuggestOptions:
        """Return the options for a kind of root cause. Costs and limits that the user gave stay."""
        if kind not in _SMALLEST_REQUEST or self.costs != StepCosts():
            return self
        return replace(self, costs=StepCosts(request=_SMALLEST_REQUEST[kind]))
