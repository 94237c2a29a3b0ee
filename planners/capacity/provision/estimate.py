"""The cluster autoscaler's estimate: new nodes, one group at a time, filled first-fit decreasing.

Pods that fit on existing nodes are placed there. For the rest, each offer is tried: its nodes are added one
by one, and each takes the remaining pods that pass kube-scheduler's filters, largest first. The expander
chooses one offer, its nodes are ordered, and the process repeats for the remaining pods.

Of a large catalogue the most promising offers are tried, and the others only if none of these helps. Large
rounds use counters (`tally`) in place of the filters.

Source: kubernetes/autoscaler cluster-autoscaler core/scaleup/orchestrator, estimator/binpacking_estimator.go,
estimator/decreasing_pod_orderer.go, expander/{price,waste}.
"""

from __future__ import annotations

from itertools import zip_longest
from typing import TYPE_CHECKING, Final, Literal

import numpy as np

from ....framework.cycle.runtime import framework_for
from ....framework.state.state import State
from ....simulation.first_fit import first_fit, waste
from .order import Limits, Option, decreasing
from .tally import Tally

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.index.cluster import Cluster
    from .order import Placed
    from .sample import Sample
    from .trial import Counts, Market

Expander = Literal["least-waste", "price"]
EXPANDERS: Final[tuple[Expander, ...]] = ("least-waste", "price")

# Offers that are tried at each step, and the pending pods or nodes up to which the filters are used.
TRIED: Final = 8
ONE_BY_ONE: Final = 100


class Filters:
    """Fills nodes with pods that pass kube-scheduler's filters.

    Parameters
    ----------
    limits : Limits
        The limits on an order.
    """

    def __init__(self, market: Market, limits: Limits) -> None:
        self._market, self._limits = market, limits

    def settle(self, counts: Counts, placed: Placed) -> tuple[Placed, list[str]]:
        """Place the pods that fit; return all placed pods and the remaining ones."""
        cluster, state = self._cluster(counts, placed)
        waiting = [i for i in cluster.pending if cluster.pods[i].key not in placed]
        left = first_fit(cluster, state, _decreasing(cluster, waiting), range(cluster.n_nodes))
        return _placed(cluster, state), [cluster.pods[i].key for i in left]

    def tried(self, offer: int, counts: Counts, placed: Placed) -> Option | None:
        """Fill new nodes of an offer as long as each takes a pod."""
        now, taken, found = counts, dict[str, str](), None
        while (more := self._limits.one_more([offer], now)) != now:
            names = self._market.names(more)[offer][counts[offer] :]
            cluster, state = self._cluster(more, {**placed, **taken})
            rest = _decreasing(cluster, [i for i in cluster.pending if state.node_of[i] < 0])
            if (left := first_fit(cluster, state, rest, [cluster.node_index[names[-1]]])) == rest:
                break
            taken = {pod: node for pod, node in _placed(cluster, state).items() if pod not in placed}
            now, found = more, Option(offer, more, len(names), taken, waste(cluster, state, set(names)))
            if not left:
                break
        return found

    def _cluster(self, counts: Counts, placed: Placed) -> tuple[Cluster, State]:
        """Return the cluster with nodes bought, and pods on them."""
        cluster = self._market.cluster_of(self._market.bought(counts))
        state = State.initial(cluster)
        for i in cluster.pending:
            node = placed.get(cluster.pods[i].key)
            if node is not None:
                n = cluster.node_index[str(node)]
                state.place(i, n, framework_for(cluster, i).reserve(state, i, n))
        return cluster, state


class Estimator:
    """Orders as the autoscaler makes them.

    Parameters
    ----------
    least : tuple of int
        The minimum purchase.
    budget : int or None
        The maximum price of an order, in millionths; offers are taken while they fit.
    """

    def __init__(self, market: Market, sample: Sample, least: Counts, budget: int | None) -> None:
        self._market, self._sample, self._least = market, sample, least
        self._limits = Limits(market.catalogue, budget)

    def order(self, expander: Expander) -> Counts:
        """Order nodes until no offer helps, and return the purchase."""
        market, counts = self._market, self._least
        small = max(len(market.waiting), self._sample.problem.cluster.n_nodes) <= ONE_BY_ONE
        engine = Filters(market, self._limits) if small else Tally(market, self._sample, self._limits)
        placed, pods = engine.settle(counts, {})
        while pods:
            options: list[Option] = []
            for rank, offer in enumerate(self._promising(pods, expander), 1):
                if option := engine.tried(offer, counts, placed):
                    options.append(option)
                if options and rank % TRIED == 0:
                    break
            if not options:
                break
            chosen = min(options, key=lambda option: self._rank(option, expander))
            counts = chosen.counts
            placed, pods = engine.settle(counts, {**placed, **chosen.pods})
        return counts

    def _rank(self, option: Option, expander: Expander) -> tuple[float, float, str]:
        offer = self._market.catalogue.offers[option.offer]
        cost = option.nodes * offer.price / len(option.pods)
        return (cost if expander == "price" else option.waste, -len(option.pods), offer.name)

    def _promising(self, pods: Sequence[str], expander: Expander) -> list[int]:
        """Rank the offers that take a pod by their total capacity alone; zones take turns."""
        sample, offers = self._sample, self._market.catalogue.offers
        problem, wanted = sample.problem, {*pods}
        number = [sum(problem.cluster.pods[i].key in wanted for i in cls.pods) for cls in problem.classes]
        takes = np.minimum(sample.takes(sample.nodes), np.array(number)[:, None])
        capacity = np.maximum(np.asarray(problem.free_now[:, sample.nodes], dtype=float), 0)
        requests = np.array([cls.request for cls in problem.classes], dtype=float)
        ranked = []
        for k, offer in enumerate(offers):
            taken = np.where(takes[:, k] > 0, number, 0)
            asked = taken @ requests
            if not taken.any():
                continue
            shares = np.divide(asked, capacity[:, k], out=np.zeros(len(capacity)), where=capacity[:, k] > 0)
            slots = taken.sum() / max(1, int(problem.slots_now[sample.nodes[k]]))
            nodes = max(1.0, np.ceil(max(slots, *shares)))
            wasted = 2 - shares[:2].sum() / nodes
            first = nodes * offer.price / taken.sum() if expander == "price" else wasted
            ranked.append((first, -int(taken.sum()), offer.name, k))
        by_zone: dict[str, list[int]] = {}
        for *_, k in sorted(ranked):
            by_zone.setdefault(offers[k].zone, []).append(k)
        return [k for turn in zip_longest(*by_zone.values()) for k in turn if k is not None]


def _decreasing(cluster: Cluster, pods: Sequence[int]) -> list[int]:
    whole = np.asarray(cluster.allocatable, dtype=float).sum(axis=1)
    usage = np.array([cluster.usage[i] for i in pods], dtype=float).reshape(len(pods), len(whole))
    priorities = np.array([cluster.pods[i].priority for i in pods], dtype=np.int64)
    found: list[int] = decreasing(np.array(pods, dtype=np.int64), priorities, usage, whole).tolist()
    return found


def _placed(cluster: Cluster, state: State) -> dict[str, str]:
    """Return the placements of the input's pending pods."""
    return {
        cluster.pods[i].key: cluster.node_names[state.node_of[i]]
        for i in cluster.pending
        if state.node_of[i] >= 0
    }
