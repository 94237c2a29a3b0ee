"""A round with moves: the cluster plus a pending replacement for each movable pod."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from decimal import Decimal, InvalidOperation
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.mobility import Mobility
from ....framework.build import build_cluster
from ....framework.rules.eviction_budgets import covering, never_evictable
from ....framework.rules.movable import DESCRIPTIONS, why_not
from ....framework.rules.protection import protected_nodes
from ....framework.rules.supported import require_supported
from ....framework.state.state import State
from ....models.errors import KubestowError
from ....models.eviction_limits import EvictionLimits
from ....models.lifecycle.owners import with_spec
from ....models.moves import MoveOptions
from ....models.progress import ProgressListener, ignore_progress
from ..moves.moving import Moving, moving_in

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ....framework.definitions.arrays import Ints
    from ....framework.index.cluster import Cluster
    from ....models.kubernetes.node import Node
    from ....models.results.rebalance import MoveGoal
    from ....models.snapshot import Snapshot


_DIGITS: Final = 9
_MAX_TOTAL_PRICE: Final = 10**15
"""The finest price, and the most of all nodes together in units of their last digit."""


@dataclass(frozen=True, kw_only=True)
class MoveRequest:
    """A rebalancing request.

    Attributes
    ----------
    goal : MoveGoal
    most : int or None
        The maximum number of moves.
    memory : bool
        Whether fewer bytes moved break ties of equally many moves.
    price : str
        The node label or annotation that holds the price; empty for none.
    options : MoveOptions
        Overrides of which pods may move.
    waiting : bool
        Whether pending pods are placed first, even if the goal is not to admit them.
    """

    goal: MoveGoal
    most: int | None = None
    memory: bool = False
    price: str = ""
    options: MoveOptions = field(default_factory=MoveOptions)
    waiting: bool = False


@dataclass(frozen=True, eq=False)
class MoveRound:
    """A round in which pods may move.

    Attributes
    ----------
    plain : Cluster
        Without replacements; its pods have the same numbers with them.
    moving : Moving
    mobility : Mobility
        The same for the encoders, with the request.
    unmovable : mapping
        Unmovable running pod -> the reason. Pods that belong to their node or are about to end are omitted.
    price_unit : str or None
    protected : mapping
        Name of a node that is never freed -> the reason.
    """

    plain: Cluster
    moving: Moving
    mobility: Mobility
    unmovable: Mapping[int, str]
    price_unit: str | None = None
    protected: Mapping[str, str] = field(default_factory=dict)

    @property
    def cluster(self) -> Cluster:
        """The cluster with replacements."""
        return self.moving.cluster

    @cached_property
    def state(self) -> State:
        """The state of the input."""
        return State.initial(self.cluster)


def move_round(
    snapshot: Snapshot, request: MoveRequest, listener: ProgressListener = ignore_progress
) -> MoveRound:
    """Find the movable pods and create their replacements.

    Pending pods are part of the round only if they are to be admitted.

    Raises
    ------
    KubestowError
        If a price is missing or not a number, or the round needs an unsupported feature.
    """
    prices, unit = _prices(snapshot.nodes, request)
    protected = protected_nodes(snapshot, request.options)
    admits = request.goal == "admit" or request.waiting
    if not admits:
        # Nominated pods keep their reservation; a scheduler name without a profile keeps them unscheduled.
        pods = (
            pod if pod.spec.node_name else with_spec(pod, scheduler_name="")
            for pod in snapshot.pods
            if pod.spec.node_name or pod.status.nominated_node_name
        )
        snapshot = replace(snapshot, pods=tuple(pods))
    snapshot = replace(snapshot, limits=EvictionLimits(evictions=0))
    plain = build_cluster(snapshot, listener)
    require_supported(plain)
    blocked = _blocked_by_pdbs(plain, request.options)
    moving = moving_in(
        plain, request.options, lambda pod, node: plain.pod_index[pod] not in blocked, listener
    )
    blocking = moving.movable.blocking()
    unmovable = {i: DESCRIPTIONS[reason] for i, reason in blocking.items()}
    unmovable |= {i: message for i, message in blocked.items() if i not in moving.movable.reasons}
    kept = np.zeros(plain.n_nodes, dtype=np.bool_)
    kept[[plain.pods[i].initial_node for i in unmovable]] = True
    if not admits:
        for i, node in moving.rules.nominees.items():
            protected.setdefault(plain.node_names[node], f"{plain.pods[i].key} is nominated to it")
    kept[[plain.node_index[name] for name in protected]] = True
    for limit in moving.rules.allowances.jobs.values():
        for node, count in Counter(plain.pods[i].initial_node for i in limit.pods).items():
            if count > limit.retries:
                kept[node] = True
                protected.setdefault(plain.node_names[node], f"evicting its pods would fail Job {limit.job}")
    mobility = Mobility(
        goal=request.goal,
        successors=moving.replacement,
        charges={i: tuple(b.index for b in covering(plain, i)) for i in moving.replacement},
        rules=moving.rules,
        kept=kept,
        prices=prices,
        most=request.most,
        memory=request.memory,
        waiting=request.waiting,
    )
    return MoveRound(plain, moving, mobility, unmovable, unit, protected)


def _blocked_by_pdbs(cluster: Cluster, options: MoveOptions) -> dict[int, str]:
    """Return the running pods whose budget allows no eviction, each with the reason."""
    closed = (i for i in cluster.bound if any(not budget.allowed for budget in covering(cluster, i)))
    pods = [i for i in closed if why_not(cluster, i, options) is None]
    return {
        i: f"budget {budget.key} allows no disruption" for i, budget in never_evictable(cluster, pods).items()
    }


def _prices(nodes: tuple[Node, ...], request: MoveRequest) -> tuple[Ints | None, str | None]:
    """Return the node prices as integers, and their unit."""
    if not request.price:
        return None, None
    prices = [_price(node, request.price) for node in nodes]
    digits = max((-int(p.as_tuple().exponent) for p in prices), default=0)
    digits = max(digits, 0)
    if digits > _DIGITS or sum(prices) * 10**digits > _MAX_TOTAL_PRICE:
        raise KubestowError(
            f"{request.price}: prices cannot be summed exactly with more than {_DIGITS} decimals, or a "
            "total above 10^15 of the smallest unit; round them"
        )
    integers = [int(p.scaleb(digits)) for p in prices]
    return np.array(integers, dtype=np.int64), str(Decimal(1).scaleb(-digits))


def _price(node: Node, key: str) -> Decimal:
    text = {**node.metadata.annotations, **node.metadata.labels}.get(key)
    if text is None:
        raise KubestowError(f"Node {node.name}: no label or annotation {key}, which --price names")
    try:
        price = Decimal(text)
    except InvalidOperation:
        raise KubestowError(f"Node {node.name}: {key}: '{text}' is not a price such as 0.192") from None
    if not price.is_finite() or price < 0:
        raise KubestowError(f"Node {node.name}: {key}: '{text}' is not a price such as 0.192")
    return price
