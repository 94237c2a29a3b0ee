"""Represent purchases and their placements as arrays, for local search and the node relaxation.

The nodes of a purchase are the existing nodes, followed by the new ones. An *offer* is a kind of node that
can be bought, and the *sample* (`OfferSample`) is the cluster with template nodes for each offer. Each new
node is a copy of its offer's node in the sample.

Array shapes use K for offers, P for pending pods, B for new nodes, E for existing nodes and N for the nodes
of the sample.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...models import tiers
from ...solver.arrays.model import OUT, Assignment
from ..packing.priced_model import NEW_NODES_TIER, OptionalNodes, PricedModel

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..packing.priced_model import Limit
    from .limits import PurchaseLimits
    from .sample import OfferSample
    from .trial import Counts, ProvisioningProblem


@dataclass(frozen=True, eq=False)
class Packing:
    """New nodes, and the pending pods on them and on the existing nodes.

    Attributes
    ----------
    offers : int64[B]
        The offer of each new node.
    nodes : int64[P]
        Each pod's node, with the existing nodes numbered first; `OUT` if it stays pending.
    cards : int64[P]
        For each pod, a bit mask of the shared devices, such as GPUs, that it uses on that node.
    """

    offers: Ints
    nodes: Ints
    cards: Ints


class Supply:
    """The nodes on offer, with the models of purchases and conversions between three forms of a solution.

    - A `Packing` has only the nodes that are bought.
    - An `Assignment` is a solution of a `PricedModel`, which may also have nodes that are not bought.
    - A *plan* gives each placed pod's key the name of a node.

    Attributes
    ----------
    existing : int64[E]
        The cluster's nodes in the sample.
    pod_class : int64[P]
        The class of each pending pod. Pods are numbered class by class.
    level_tiers : list of str
        The tier that counts the placed pods of each priority, highest first.
    level_of_class : int array
        Each class's index into `level_tiers`.
    prices : int64[K]
        The price of each offer.
    offer_of, node_prices : int64[N]
        The offer and the price of each node of the sample; `OUT` and 0 for an existing node.
    """

    def __init__(
        self, provisioning: ProvisioningProblem, sample: OfferSample, limits: PurchaseLimits
    ) -> None:
        self.provisioning, self.sample, self.limits = provisioning, sample, limits
        problem = sample.problem
        self.existing = sample.existing
        self.pod_class = np.repeat(np.arange(len(problem.classes)), sample.sizes)
        self.prices = np.array([offer.price for offer in provisioning.catalogue.offers], dtype=np.int64)
        self.offer_of = np.full(problem.cluster.n_nodes, OUT)
        self.offer_of[sample.nodes] = np.arange(len(self.prices))
        self.node_prices = np.zeros_like(self.offer_of)
        self.node_prices[sample.nodes] = self.prices
        self.level_tiers = [tiers.scheduled(level) for level in provisioning.levels]
        self._pod_keys = [problem.cluster.pods[i].key for cls in problem.classes for i in cls.pods]
        self.level_of_class = np.array(
            [provisioning.levels.index(c.priority) for c in problem.classes], dtype=np.int64
        )

    @property
    def n_pods(self) -> int:
        """The number of pending pods, P."""
        return len(self.pod_class)

    def counts(self, offers: Ints) -> Counts:
        """Count the new nodes of each offer, given the offer of each new node."""
        return tuple(np.bincount(offers, minlength=len(self.prices)).tolist())

    def costs(self, packing: Packing) -> tuple[int, ...]:
        """Return the negated placed pods of each level, the price, and the number of new nodes."""
        placed = np.bincount(
            self.level_of_class[self.pod_class[packing.nodes != OUT]], minlength=len(self.level_tiers)
        )
        return *(-placed).tolist(), int(self.prices[packing.offers].sum()), len(packing.offers)

    def unplaced_by_class(self, packing: Packing) -> Ints:
        """Count the pods of each class that stay pending, although some purchase may place them."""
        placed = np.bincount(self.pod_class[packing.nodes != OUT], minlength=len(self.level_of_class))
        return np.asarray(np.maximum(self._placeable - placed, 0))

    @cached_property
    def _placeable(self) -> Ints:
        return np.array([len(pods) for pods in self.sample.placeable], dtype=np.int64)

    def sample_nodes(self, offers: Ints) -> Ints:
        """Return the sample's node behind each existing and each new node."""
        return np.append(self.existing, self.sample.nodes[offers])

    # -- packings --

    def packing_without_pods(self, counts: Counts) -> Packing:
        """Return a purchase on which no pod is placed."""
        nodes = np.full(self.n_pods, OUT)
        return Packing(offer_of_each_node(counts), nodes, np.zeros_like(nodes))

    def with_nodes_exchanged(
        self, packing: Packing, closing: Sequence[int] | Ints, opening: Sequence[int] | Ints
    ) -> Packing:
        """Remove the new nodes at the positions `closing`, and add a node of each offer in `opening`.

        The pods of the removed nodes become pending.
        """
        retained = np.ones(len(self.existing) + len(packing.offers), dtype=np.bool_)
        retained[len(self.existing) + np.array(closing, dtype=np.int64)] = False
        new_number = np.where(retained, np.cumsum(retained) - 1, OUT)
        # `OUT` is -1, so it selects the appended entry.
        node_of_pod = np.append(new_number, OUT)[packing.nodes]
        offers = np.append(packing.offers[retained[len(self.existing) :]], np.array(opening, dtype=np.int64))
        return Packing(offers, node_of_pod, cards=np.where(node_of_pod == OUT, 0, packing.cards))

    def without_empty_nodes(self, packing: Packing) -> Packing:
        """Remove the empty new nodes, the most expensive first, as far as the groups' minimum sizes allow."""
        first_new = len(self.existing)
        counts = list(self.counts(packing.offers))
        pods = np.bincount(
            packing.nodes[packing.nodes >= first_new] - first_new, minlength=len(packing.offers)
        )
        empty = np.flatnonzero(pods == 0)
        closing = []
        for node in empty[np.argsort(-self.prices[packing.offers[empty]], kind="stable")].tolist():
            counts[packing.offers[node]] -= 1
            if self.limits.reaches_minimum(tuple(counts)):
                closing.append(node)
            else:
                counts[packing.offers[node]] += 1
        return self.with_nodes_exchanged(packing, closing, ())

    def packing_of_plan(self, counts: Counts, placed: Mapping[str, str]) -> Packing:
        """Return the packing of a plan, given the node names of its pods."""
        offers = offer_of_each_node(counts)
        position = {name: k for k, name in enumerate(self._names(offers))}
        nodes = np.array([position.get(placed.get(key, ""), OUT) for key in self._pod_keys], dtype=np.int64)
        return Packing(offers, nodes, np.zeros_like(nodes))

    def node_name_by_pod(self, packing: Packing) -> dict[str, str]:
        """Return the node name of each placed pod, by key. If n pods of a class are placed, its first n."""
        names = self._names(packing.offers)
        # Pods of a class are interchangeable. Within each class, move the placed entries to the front.
        order = np.lexsort((packing.nodes == OUT, self.pod_class))
        pairs = zip(self._pod_keys, packing.nodes[order].tolist(), strict=True)
        return {key: names[node] for key, node in pairs if node != OUT}

    def _names(self, offers: Ints) -> list[str]:
        """Return the name of each existing and each new node."""
        sample_names = self.sample.problem.cluster.node_names
        names = [sample_names[n] for n in self.existing.tolist()]
        unused_names = [deque(of_offer) for of_offer in self.provisioning.new_node_names(self.counts(offers))]
        return names + [unused_names[offer].popleft() for offer in offers.tolist()]

    # -- models --

    def fixed_model(self, offers: Ints) -> PricedModel:
        """Return the model of the round after one purchase, in which all nodes are in use."""
        return self._model(self.level_tiers, offers, is_fixed=True, limits=())

    def choice_model(self, max_nodes: Counts) -> PricedModel:
        """Return the model of all purchases with at most so many nodes of each offer."""
        names = [*self.level_tiers, tiers.PRICE, NEW_NODES_TIER]
        return self._model(
            names, offer_of_each_node(max_nodes), is_fixed=False, limits=list(self._limit_rows())
        )

    def _model(
        self, names: Sequence[str], offers: Ints, *, is_fixed: bool, limits: Sequence[Limit]
    ) -> PricedModel:
        sample, nodes = self.sample, self.sample_nodes(offers)
        always_in_use = (np.arange(len(nodes)) < len(self.existing)) | is_fixed
        choice = OptionalNodes(
            tier_names=names,
            nodes=nodes,
            always_in_use=always_in_use,
            prices=self.node_prices,
            # From two nodes of an offer, the model learns which topology domains all its copies share.
            second_copy_of=dict(zip(sample.nodes.tolist(), sample.second_copies.tolist(), strict=True)),
            limits=limits,
        )
        return PricedModel(sample.problem, choice)

    def _limit_rows(self) -> Iterator[Limit]:
        """Yield the user's limits: group sizes, limits that groups share, and the maximum price.

        Each is a pair: a weight by node of the sample, and the most that the nodes in use may weigh together.
        A minimum is negated, so "at least 2 copies of node 7" is `({7: -1}, -2)`.
        """
        nodes = self.sample.nodes.tolist()
        for limit in self.limits.rows:
            yield {nodes[k]: weight for k, weight in limit.weights.items()}, limit.maximum

    def assignment(self, model: PricedModel, packing: Packing) -> Assignment:
        """Convert a packing to an assignment of a model that includes its nodes. Terminating pods leave."""
        sample_node_of = model.choice.nodes  # by node of the model
        offers = packing.offers.tolist()
        unused_copies = {
            k: deque(np.flatnonzero(sample_node_of == self.sample.nodes[k])) for k in set(offers)
        }
        bought = [unused_copies[k].popleft() for k in offers]
        # By node of the packing. The last entry maps `OUT` (-1) to itself.
        model_node_of = np.array([*range(len(self.existing)), *bought, OUT], np.int64)
        in_use: Bools = np.isin(np.arange(len(sample_node_of)), model_node_of)
        return model.assignment(model_node_of[packing.nodes], in_use, cards=packing.cards)

    def from_assignment(self, model: PricedModel, assignment: Assignment) -> Packing:
        """Return the packing of an assignment."""
        first_new = len(self.existing)
        offers = self.offer_of[model.choice.nodes[first_new:]]
        # The pending pods are the first items of an assignment.
        with_all_nodes = Packing(offers, assignment.nodes[: self.n_pods], assignment.cards[: self.n_pods])
        unbought = np.flatnonzero(~model.in_use(assignment)[first_new:])
        return self.with_nodes_exchanged(with_all_nodes, closing=unbought, opening=())


def offer_of_each_node(counts: Counts) -> Ints:
    """Return the offer of each node of a purchase."""
    return np.repeat(np.arange(len(counts)), counts).astype(np.int64)
