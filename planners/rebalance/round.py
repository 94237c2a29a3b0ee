"""Build the round that rebalancing solves: the cluster plus a pending replacement for each movable pod.

Moving a pod then means evicting it and binding its replacement. This module also finds the pods that cannot
move and the nodes that cannot be freed, and reads the nodes' prices.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from decimal import Decimal, InvalidOperation
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.mobility import Mobility
from ...framework.build import build_cluster
from ...framework.rules.eviction_budgets import budgets_covering, never_evictable
from ...framework.rules.movable import DESCRIPTIONS, why_not
from ...framework.rules.protection import protected_nodes
from ...framework.rules.supported import require_supported
from ...framework.state.state import State
from ...models.certificate import Premises
from ...models.errors import KubestowError
from ...models.eviction_limits import EvictionLimits
from ...models.lifecycle.node_states import node_roles
from ...models.lifecycle.owners import with_spec
from ...models.moves import MoveOptions
from ...outcomes.moves.moving import MoveCluster, move_cluster_from
from ...runtime.progress import ProgressListener, ignore_progress
from ..moves.obstacles import closed_budgets

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.node import Node
    from ...models.results.drain import Obstacle
    from ...models.results.rebalance import MoveGoal
    from ...models.snapshot import Snapshot


# Prices are scaled to integers by a common power of ten: 0.192 and 1.5 become 192 and 1500.
_MAX_PRICE_DECIMALS: Final = 9
# The limit on the sum of all nodes' scaled prices, which keeps sums exact.
_MAX_TOTAL_PRICE: Final = 10**15


@dataclass(frozen=True, kw_only=True)
class MoveRequest:
    """A rebalancing request.

    Attributes
    ----------
    goal : MoveGoal
    max_moves : int or None
        The maximum number of moves.
    memory : bool
        Whether to prefer, among plans with equally many moves, the one that moves the least memory.
    price : str
        The node label or annotation that holds the price; empty for none.
    options : MoveOptions
        Overrides of which pods may move.
    waiting : bool
        Whether pending pods are placed first, even if the goal is not to admit them.
    """

    goal: MoveGoal
    max_moves: int | None = None
    memory: bool = False
    price: str = ""
    options: MoveOptions = field(default_factory=MoveOptions)
    waiting: bool = False


@dataclass(frozen=True, eq=False)
class MoveRound:
    """A round in which pods may move.

    Attributes
    ----------
    input_cluster : Cluster
        The cluster without replacements. Each of its pods has the same index in `cluster`.
    move_cluster : MoveCluster
        The cluster with replacements, the movable pods, and the rules for moving them.
    mobility : Mobility
        The encoders' input: the movable pods and their rules, with the request's goal, limit and prices.
    unmovable : mapping
        Unmovable running pod -> the reason. Pods that belong to their node or are about to end are omitted.
    price_unit : str or None
        The price that 1 represents in `mobility.prices`, such as "0.001"; None without prices.
    protected : mapping
        Name of a node that is never freed -> the reason.
    """

    input_cluster: Cluster
    move_cluster: MoveCluster
    mobility: Mobility
    unmovable: Mapping[int, str]
    price_unit: str | None = None
    protected: Mapping[str, str] = field(default_factory=dict)

    @property
    def cluster(self) -> Cluster:
        """The cluster with replacements."""
        return self.move_cluster.cluster

    @property
    def premises(self) -> Premises:
        """The request, as its certificates state it."""
        mobility, names = self.mobility, self.cluster.node_names
        return Premises(
            pending="all" if mobility.schedules_pending else "none",
            unmovable=tuple(self.cluster.pods[i].key for i in sorted(self.unmovable)),
            kept=tuple(names[n] for n in np.flatnonzero(mobility.cannot_be_freed)),
            max_moves=mobility.requested_max_moves,
            prices={} if mobility.prices is None else dict(zip(names, mobility.prices.tolist(), strict=True)),
        )

    @cached_property
    def closed_budgets(self) -> tuple[Obstacle, ...]:
        """The budgets that allow no eviction, with the pods that nothing else keeps in place."""
        other_reasons = self.move_cluster.movable.unmovable_reasons
        return tuple(closed_budgets(self.move_cluster, (i for i in self.unmovable if i not in other_reasons)))

    @cached_property
    def state(self) -> State:
        """The state of the input."""
        return State.initial(self.cluster)


def move_round(
    snapshot: Snapshot,
    request: MoveRequest,
    listener: ProgressListener = ignore_progress,
    like: MoveCluster | None = None,
) -> MoveRound:
    """Find the movable pods and create their replacements.

    Pending pods are part of the round only if they are to be admitted. `like` is from a round on the same
    cluster with other nodes, and saves time.

    Raises
    ------
    KubestowError
        If a price is missing or not a number, or the round needs an unsupported feature.
    """
    prices, unit = _prices(snapshot, request)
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
    input_cluster = build_cluster(snapshot, listener, like=like.cluster if like else None)
    require_supported(input_cluster)
    held_by_pdb = _blocked_by_pdbs(input_cluster, request.options)

    def gets_replacement(pod: str, _node: str) -> bool:
        return input_cluster.pod_index[pod] not in held_by_pdb

    move_cluster = move_cluster_from(input_cluster, request.options, gets_replacement, listener, like=like)
    unmovable = _unmovable_pods(move_cluster, held_by_pdb)
    for name, reason in _nodes_held_by_rules(input_cluster, move_cluster, admits=admits):
        protected.setdefault(name, reason)
    mobility = Mobility(
        goal=request.goal,
        replacement_by_pod=move_cluster.replacement_by_pod,
        pdbs_by_pod={
            i: tuple(b.index for b in budgets_covering(input_cluster, i))
            for i in move_cluster.replacement_by_pod
        },
        rules=move_cluster.rules,
        cannot_be_freed=_kept_nodes(input_cluster, unmovable, protected),
        prices=prices,
        requested_max_moves=request.max_moves,
        minimises_moved_memory=request.memory,
        places_pending_first=request.waiting,
    )
    return MoveRound(input_cluster, move_cluster, mobility, unmovable, unit, protected)


def _unmovable_pods(move_cluster: MoveCluster, held_by_pdb: Mapping[int, str]) -> dict[int, str]:
    """Return the pods that keep their node in use, each with the reason."""
    reasons = {i: DESCRIPTIONS[reason] for i, reason in move_cluster.movable.blocking().items()}
    # `_blocked_by_pdbs` looks at each pod alone, so `movable` may know another reason, which then wins.
    return reasons | {
        i: text for i, text in held_by_pdb.items() if i not in move_cluster.movable.unmovable_reasons
    }


def _nodes_held_by_rules(
    cluster: Cluster, move_cluster: MoveCluster, *, admits: bool
) -> Iterator[tuple[str, str]]:
    """Yield the name of each node that a nomination or a Job's retry limit keeps in use, and the reason."""
    if not admits:
        for i, node in move_cluster.rules.nominees.items():
            yield cluster.node_names[node], f"{cluster.pods[i].key} is nominated to it"
    for limit in move_cluster.rules.allowances.jobs.values():
        for node, count in Counter(cluster.pods[i].initial_node for i in limit.pods).items():
            if count > limit.retries:
                yield cluster.node_names[node], f"evicting its pods would fail Job {limit.job}"


def _kept_nodes(cluster: Cluster, unmovable_pods: Iterable[int], protected_names: Iterable[str]) -> Bools:
    """Return the mask of nodes that cannot be freed: they run an unmovable pod or are protected."""
    kept = np.zeros(cluster.n_nodes, dtype=np.bool_)
    kept[[cluster.pods[i].initial_node for i in unmovable_pods]] = True
    kept[[cluster.node_index[name] for name in protected_names]] = True
    return kept


def _blocked_by_pdbs(cluster: Cluster, options: MoveOptions) -> dict[int, str]:
    """Return the running pods whose budget allows no eviction, each with the reason."""
    closed = (i for i in cluster.bound if any(not budget.allowed for budget in budgets_covering(cluster, i)))
    pods = [i for i in closed if why_not(cluster, i, options) is None]
    return {
        i: f"budget {budget.key} allows no disruption" for i, budget in never_evictable(cluster, pods).items()
    }


def _prices(snapshot: Snapshot, request: MoveRequest) -> tuple[Ints | None, str | None]:
    """Return the node prices as integers, and the price that 1 represents; None for both without prices."""
    if not request.price:
        return None, None
    roles = node_roles(snapshot)  # these nodes have no price
    prices = [Decimal(0) if node.name in roles else _price(node, request.price) for node in snapshot.nodes]
    digits = max((-int(p.as_tuple().exponent) for p in prices), default=0)
    digits = max(digits, 0)
    is_huge = any(price > _MAX_TOTAL_PRICE for price in prices)  # the sum could overflow
    if is_huge or digits > _MAX_PRICE_DECIMALS or sum(prices) * 10**digits > _MAX_TOTAL_PRICE:
        raise KubestowError(
            f"{request.price}: prices cannot be summed exactly with more than {_MAX_PRICE_DECIMALS} "
            "decimals, or a total above 10^15 of the smallest unit; round them"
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
