"""The certificate of a tier's bound, as stored in a plan document (docs/proof.md).

A *tier* is one level of the lexicographic objective. A certificate lists multipliers for the rows
(constraints) of a linear relaxation. `kubestow check` rebuilds the rows from the input, and verifies that
their weighted sum gives the bound.
"""

from typing import Any, Final, Literal

from pydantic import NonNegativeInt

from .plan_model import PlanModel

POOL_RELAXATION_VERSION: Final = 2
"""The version of the relaxation that aggregates nodes into pools, which is the default in a document.

Any change to a row or its name needs a new number.
"""

FIRST_NODE_RELAXATION: Final = 3
"""The relaxation that has one knapsack for each node."""

NODES_WITH_QUOTAS: Final = 4
"""Version 3 with quotas, pod affinity, and evictions on shared devices."""

POOLS_WITH_GROUPS: Final = 5
"""Version 2 with quotas, trees of groups, their domains, and groups that are evicted whole."""

NODE_CHOICE: Final = 6
"""The relaxation of the planners: which nodes are used or bought, and which pods move."""

NODES_WITH_CARDS: Final = 7
"""Version 4 with each shared device as a bin."""

NODE_RELAXATION: Final = 8
"""Version 7 with the minima that spread over several keys can reach."""

NODE_RELAXATIONS: Final = (FIRST_NODE_RELAXATION, NODES_WITH_QUOTAS, NODES_WITH_CARDS, NODE_RELAXATION)

VERIFIABLE_RELAXATIONS: Final = (1, POOL_RELAXATION_VERSION, POOLS_WITH_GROUPS, *NODE_RELAXATIONS)
"""The versions of a round's plan. In version 1, every victim needs a preemptor of higher priority."""


class Case(PlanModel):
    """One branch of a proof: its assumptions, such as `placed[a/b]<=2`, and a rational multiplier per row."""

    given: tuple[str, ...] = ()
    multipliers: dict[str, str]


class Certificate(PlanModel):
    """Proof of a tier's bound, given the plan's values of the tiers above. The cases cover every plan."""

    tier: str
    relaxation: int = POOL_RELAXATION_VERSION
    cases: tuple[Case, ...]


class NodeLimit(PlanModel):
    """The weighted number of nodes in use is at most `maximum`. A minimum is negated."""

    weights: dict[str, int]
    maximum: int


class Premises(PlanModel):
    """The parts of a planner's request that its certificates assume, and that the input lacks.

    `pending` says which pending pods are placed. `unmovable` is null if no pod moves. The `kept` nodes cannot
    be freed. `offers` is a `what-if` file that adds one node of each offer, and `stock` has the most copies
    of each such node. `prices` are integers, by node. `digest` identifies the resulting rows.
    """

    pending: Literal["none", "without daemons", "all"]
    unmovable: tuple[str, ...] | None = None
    kept: tuple[str, ...] = ()
    max_moves: NonNegativeInt | None = None
    offers: dict[str, Any] | None = None
    stock: dict[str, NonNegativeInt | None] = {}
    prices: dict[str, NonNegativeInt] = {}
    limits: tuple[NodeLimit, ...] = ()
    digest: str = ""
