"""Express required anti-affinity and topology spread as limits on the pods in a topology domain.

Such a limit is called a *ceiling*, and a pending pod that has the constraint in its spec is a *carrier*. The
filters apply at each binding, but a ceiling holds for the final placement, whatever the order of bindings.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache, partial
from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions import names
from ...framework.rules.affinity import existing_term_matches, incoming_term_matches, required_anti_affinity
from ...framework.rules.spread import eligible_nodes, group_key, hard_constraints, spread_matches
from ...models.certificate import NODE_RELAXATION
from ...models.lazy_dataclass import dataclass
from ...outcomes.spread_reach import highest_minima
from .partition import Partition

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...framework.index.affinity import AffinityTerm
    from ...framework.index.cluster import Cluster
    from ...framework.rules.spread import SpreadConstraint
    from .model import NodeModel


@dataclass(frozen=True, eq=False)
class Ceiling:
    """A limit on the matching pods in each domain that receives a carrier.

    Such a domain ends with at most `limit + minimum` counted pods. For topology spread, the *minimum* is the
    lowest count of any domain. For anti-affinity it is 0.

    Attributes
    ----------
    name : str
        The name in certificates, such as `default/web-0,spread=0` for that pod's first hard spread
        constraint. It is empty for the anti-affinity of running pods, to which no certificate refers.
    partition : Partition
        The counted nodes, divided by their values of the topology `key`.
    carriers, counted : list of int
        The classes of pending pods that must obey the limit, and those that count toward it.
    running : dict
        The domain of each running pod that counts toward the limit unless it is evicted.
    raising_classes : list of int or None
        The classes whose pods can raise the minimum; None if the minimum is always 0.
    highest_minimum : int or None
        A bound on the minimum in every order of binding; none before version 8.
    """

    name: str
    key: str
    partition: Partition
    limit: int
    carriers: list[int]
    counted: list[int]
    running: dict[int, int]
    raising_classes: list[int] | None = None
    highest_minimum: int | None = None

    @property
    def counted_carriers(self) -> set[int]:
        """The classes that have the constraint and also count toward its limit."""
        return set(self.carriers).intersection(self.counted)

    @property
    def counts_every_carrier(self) -> bool:
        """Whether all classes that have the constraint count toward its limit."""
        return set(self.carriers) <= set(self.counted)


def _domain_by_pod(model: NodeModel, partition: Partition, running: list[int]) -> dict[int, int]:
    """Return the domains of those running pods that are on a counted node."""
    domain_of, node_of = partition.domain.item, model.initial_nodes.item
    return {pod: domain for pod in running if (domain := domain_of(node_of(pod))) >= 0}


def constraint_name(cluster: Cluster, pod: int, constraint: AffinityTerm | SpreadConstraint) -> str:
    """Name a pod's constraint by its position among the pod's constraints of that kind."""
    terms: Sequence[object] = required_anti_affinity(cluster, pod)
    if constraint in terms:
        return f"{cluster.pods[pod].key},antiAffinity={terms.index(constraint)}"
    return f"{cluster.pods[pod].key},spread={hard_constraints(cluster, pod).index(constraint)}"


def ceilings_of(model: NodeModel) -> list[Ceiling]:
    """Return the ceilings of all anti-affinity terms and spread constraints of a round."""
    return [*_anti_affinity(model), *_spread(model)]


def _anti_affinity(model: NodeModel) -> Iterator[Ceiling]:
    """Yield the ceilings of required anti-affinity terms.

    The order of bindings does not matter: whichever of two conflicting pods is bound later is rejected, by
    its own term or by that of the other pod.
    """
    cluster, pods = model.cluster, [members[0] for members in model.classes]  # one pod for each class
    runs_filter = [cluster.profile(pod).filters(names.INTER_POD_AFFINITY) for pod in pods]
    classes_with_term, running_with_term = defaultdict(list), defaultdict(list)
    for cls, pod in enumerate(pods):
        if runs_filter[cls]:
            for term in dict.fromkeys(required_anti_affinity(cluster, pod)):
                classes_with_term[term].append(cls)
    for pod in cluster.bound:
        for term in required_anti_affinity(cluster, pod):
            running_with_term[term].append(pod)
    partition_by = cache(lambda key: Partition(cluster.domains(key).ids))
    for term in {**classes_with_term, **running_with_term}:
        key, partition = term.topology_key, partition_by(term.topology_key)
        # kube-scheduler resolves a term's namespaces in one way if the term belongs to the pod being bound
        # ("incoming"), and in another if it belongs to a pod on a node ("existing"). A pending pod may be
        # bound before or after the term's owner, so it must match in both ways.
        candidates, matching_running = model.select(
            term.namespaces, term.selector, partial(incoming_term_matches, cluster, term)
        )
        matching_classes = [
            cls for cls in candidates if runs_filter[cls] and existing_term_matches(cluster, term, pods[cls])
        ]
        if matching_classes and running_with_term[term]:
            # The term of a running pod limits the pending pods that it matches, so those take the role of
            # carriers: their domain must end without any running pod that has the term.
            yield Ceiling(
                "",
                key,
                partition,
                limit=0,
                carriers=matching_classes,
                counted=[],
                running=_domain_by_pod(model, partition, running_with_term[term]),
            )
        # The term of a pending pod allows no other matching pod in its domain. That is a limit of 0, or of 1
        # if the pod matches its own term and is therefore counted too.
        matching = set(matching_classes)
        self_matching_carriers = [cls for cls in classes_with_term[term] if cls in matching]
        other_carriers = [cls for cls in classes_with_term[term] if cls not in matching]
        for limit, carriers in ((0, other_carriers), (1, self_matching_carriers)):
            if carriers:
                name = constraint_name(cluster, pods[carriers[0]], term)
                yield Ceiling(
                    name,
                    key,
                    partition,
                    limit,
                    carriers,
                    counted=matching_classes,
                    running=_domain_by_pod(model, partition, matching_running),
                )


def _spread(model: NodeModel) -> Iterator[Ceiling]:
    """Yield the ceilings of hard topology spread constraints.

    When the last carrier is bound in a domain, its filter counts all earlier carriers. Matching pods without
    the constraint may be bound after it, so they do not count toward the limit.
    """
    cluster, pods = model.cluster, [members[0] for members in model.classes]  # one pod for each class
    # Each distinct constraint, with the classes that carry it.
    groups: dict[Hashable, tuple[SpreadConstraint, dict[int, None]]] = {}
    for cls, pod in enumerate(pods):
        for constraint in hard_constraints(cluster, pod):
            _, carriers = groups.setdefault(group_key(cluster, pod, constraint), (constraint, {}))
            carriers[cls] = None  # an ordered set
    partitions: dict[tuple[str, int], Partition] = {}  # by key and mask
    minima = highest_minima(cluster) if model.version >= NODE_RELAXATION else {}
    for group, (constraint, carriers) in groups.items():
        pod, key = pods[next(iter(carriers))], constraint.topology_key
        eligible = eligible_nodes(cluster, pod, constraint)  # equal masks are one object
        if (key, id(eligible)) not in partitions:
            partitions[key, id(eligible)] = Partition(np.where(eligible, cluster.domains(key).ids, -1))
        partition = partitions[key, id(eligible)]
        matches = partial(spread_matches, cluster, constraint, pod)
        matching_classes, matching_running = model.select(
            frozenset((constraint.namespace,)), constraint.selector, matches
        )
        running = [other for other in matching_running if not cluster.pods[other].terminating]
        minimum_is_zero = len(partition.nodes) < max(constraint.min_domains, 1)  # the rule of minDomains
        yield Ceiling(
            name=constraint_name(cluster, pod, constraint),
            key=key,
            partition=partition,
            limit=constraint.max_skew,
            carriers=list(carriers),
            counted=[cls for cls in matching_classes if cls in carriers],
            running=_domain_by_pod(model, partition, running),
            raising_classes=None if minimum_is_zero else matching_classes,
            highest_minimum=minima.get(group),
        )
