"""Topology spread constraints, parsed once and shared by the plugin and by everything else that reads them.

`constraints_of` returns the constraints of pod `i`, an index into `Cluster.pods`. A constraint is *hard* if
it filters and *soft* if it only scores. A DoNotSchedule constraint *falls back* to soft once all its
`fallbackCriteria` hold. Masks over the N nodes that are marked *shared* are cached, so do not modify them.
Constraints are cached by the pod's class of equivalent pods, `PodInfo.cls_ignoring_claims`.

Sources: kube-scheduler 1.34.1 plugins/podtopologyspread (common.go, filtering.go), KEP-895, KEP-3022,
KEP-3094, KEP-3243, KEP-3990.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Final, NamedTuple, cast

import numpy as np

from ...models.kubernetes.config import PodTopologySpreadArgs
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.label_selectors import CompiledSelector, Requirement
from ...models.kubernetes.pod import Pod, PodSpec, TopologySpreadConstraint
from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools
from ..index.caches import Dependency, cached
from ..index.fallback import falls_back
from ..index.matchers import Matcher
from ..index.node_selection import required_mask
from .tolerations import tolerated_mask

if TYPE_CHECKING:
    from ..index.cluster import Cluster

HARD: Final = "DoNotSchedule"
SOFT: Final = "ScheduleAnyway"

_SYSTEM_DEFAULTS: Final = (
    TopologySpreadConstraint(max_skew=3, topology_key="kubernetes.io/hostname", when_unsatisfiable=SOFT),
    TopologySpreadConstraint(max_skew=5, topology_key="topology.kubernetes.io/zone", when_unsatisfiable=SOFT),
)


@dataclass(slots=True, unsafe_hash=True)
class SpreadConstraint:
    """One constraint of one pod, as the scheduler understands it. It is shared, so do not modify it.

    Attributes
    ----------
    topology_key : str
    max_skew : int
    min_domains : int
        1 if it is unset, or the gate is off.
    selector : CompiledSelector or None
        With `matchLabelKeys` merged in; None matches nothing.
    when : str
        `DoNotSchedule` or `ScheduleAnyway`, as written.
    affinity_policy, taints_policy : str
        `Honor` excludes the nodes that fail the pod's node affinity, or its tolerations; `Ignore` does not.
    criteria : tuple of str
        Its `fallbackCriteria` (KEP-3990); empty if the gate is off.
    fallen_back : bool
        Whether all criteria hold for the pod in the input: then it is soft in this round.
    self_match : bool
        Whether the pod's own labels match the selector.
    index : int
        Its place in the pod's list (in the profile's, for a default constraint).
    namespace : str
        The pod's namespace; only pods in it count.
    empty_selector_counts : bool
        Whether an empty selector counts all pods of the namespace, and not none.
    """

    topology_key: str
    max_skew: int
    min_domains: int
    selector: CompiledSelector | None
    when: str
    affinity_policy: str
    taints_policy: str
    criteria: tuple[str, ...]
    fallen_back: bool
    self_match: bool
    index: int
    namespace: str
    empty_selector_counts: bool = False

    @property
    def counting_selector(self) -> CompiledSelector | None:
        """The selector of the pods on nodes that it counts; None if it counts none."""
        selector = self.selector
        return selector if selector and (self.empty_selector_counts or not selector.is_empty) else None

    @property
    def is_hard(self) -> bool:
        """Whether it keeps the pod from nodes in this round."""
        return self.when == HARD and not self.fallen_back


def parse_constraint(
    constraint: TopologySpreadConstraint,
    index: int,
    pod: Pod,
    gates: FeatureGates,
    selector: CompiledSelector | None = None,
    criteria_met: frozenset[str] = frozenset(),
    empty_selector_counts: bool = False,
) -> SpreadConstraint:
    """Parse a constraint; `selector` overrides the one that it has (default constraints)."""
    labels = pod.metadata.labels
    if selector is None and constraint.label_selector is not None:
        selector = constraint.label_selector.compiled
        if constraint.match_label_keys and gates.enabled("MatchLabelKeysInPodTopologySpread"):
            keys = constraint.match_label_keys
            selector = selector.and_also(
                *[Requirement(key, "In", (labels[key],)) for key in keys if key in labels]
            )
    honours_policies = gates.enabled("NodeInclusionPolicyInPodTopologySpread")
    criteria = constraint.fallback_criteria
    if criteria and not (gates.enabled("PodTopologySpreadFallbackMode") and constraint.is_hard):
        criteria = ()
    honours_min_domains = gates.enabled("MinDomainsInPodTopologySpread")
    return SpreadConstraint(
        topology_key=constraint.topology_key,
        max_skew=constraint.max_skew,
        min_domains=(constraint.min_domains or 1) if honours_min_domains else 1,
        selector=selector,
        when=constraint.when_unsatisfiable,
        affinity_policy=constraint.node_affinity_policy if honours_policies else "Honor",
        taints_policy=constraint.node_taints_policy if honours_policies else "Ignore",
        criteria=criteria,
        fallen_back=falls_back(criteria, criteria_met),
        self_match=selector is not None and selector.matches(labels),
        index=index,
        namespace=pod.namespace,
        empty_selector_counts=empty_selector_counts,
    )


@cached(Dependency.INPUT, any_queue=True)
def _args_by_profile(cluster: Cluster) -> dict[str, PodTopologySpreadArgs]:
    """Return the arguments of PodTopologySpread in each profile that enables the plugin."""
    return {
        name: cast("PodTopologySpreadArgs", profile.args(names.POD_TOPOLOGY_SPREAD))
        for name, profile in cluster.profiles.items()
        if profile.filters(names.POD_TOPOLOGY_SPREAD) or profile.scores(names.POD_TOPOLOGY_SPREAD)
    }


@cached(Dependency.NODES, key=lambda cluster, i: cluster.pods[i].cls_ignoring_claims)
def constraints_of(cluster: Cluster, i: int) -> tuple[SpreadConstraint, ...]:
    """Return all constraints of pod i in the order written: its own, or its profile's defaults.

    Any constraint of the pod's own, hard or soft, disables the defaults. Default constraints combine the
    selectors of the pod's services and its controller; if that selector is empty, there are none.
    """
    info = cluster.pods[i]
    constraints, selector = _as_written(cluster, i)
    criteria_met, empty_counts = info.fallback_criteria_met, cluster.release.empty_selectors_match
    return tuple(
        [
            parse_constraint(c, index, info.pod, cluster.gates, selector, criteria_met, empty_counts)
            for index, c in enumerate(constraints)
        ]
    )


def _as_written(
    cluster: Cluster, i: int
) -> tuple[tuple[TopologySpreadConstraint, ...], CompiledSelector | None]:
    """Return the constraints that apply to pod i, and their selector if they are defaults."""
    info = cluster.pods[i]
    if (args := _args_by_profile(cluster).get(info.scheduler)) is None:
        return (), None
    if (own := info.pod.spec.topology_spread_constraints) or info.default_selector.is_empty:
        return own, None
    defaults = _SYSTEM_DEFAULTS if args.defaulting_type == "System" else args.default_constraints
    return defaults, info.default_selector


@cached(Dependency.NODES, key=lambda cluster, i: cluster.pods[i].cls_ignoring_claims)
def hard_constraints(cluster: Cluster, i: int) -> tuple[SpreadConstraint, ...]:
    """Return the constraints that keep pod i from nodes: DoNotSchedule and not fallen back.

    Empty if the pod's profile does not filter with PodTopologySpread.
    """
    written, _ = _as_written(cluster, i)
    if HARD not in [c.when_unsatisfiable for c in written]:  # this is much faster than parsing them
        return ()
    hard = [c for c in constraints_of(cluster, i) if c.is_hard]
    return tuple(hard) if hard and cluster.profile(i).filters(names.POD_TOPOLOGY_SPREAD) else ()


def soft_constraints(cluster: Cluster, i: int) -> tuple[SpreadConstraint, ...]:
    """Return the constraints of pod i that only score: ScheduleAnyway, and those that fell back."""
    return tuple([c for c in constraints_of(cluster, i) if not c.is_hard])


def fallen_back_constraints(cluster: Cluster, i: int) -> tuple[SpreadConstraint, ...]:
    """Return the DoNotSchedule constraints of pod i whose fallback criteria all hold (KEP-3990).

    Empty if the pod's profile does not filter with PodTopologySpread, since they then never rejected a pod.
    """
    info = cluster.pods[i]
    profile = cluster.profiles.get(info.scheduler) if info.fallback_criteria_met else None
    if profile is None or not profile.filters(names.POD_TOPOLOGY_SPREAD):
        return ()
    return tuple(c for c in constraints_of(cluster, i) if c.fallen_back)


def requires_all_keys(cluster: Cluster, i: int) -> bool:
    """Whether nodes that lack a soft constraint's key are ignored in pod i's score.

    They are, unless the constraints are the system's defaults.
    """
    args = _args_by_profile(cluster).get(cluster.pods[i].scheduler)
    explicit = cluster.pods[i].pod.spec.topology_spread_constraints
    return bool(explicit) or args is None or args.defaulting_type != "System"


@cached(Dependency.NODES, key=lambda _cluster, constraints: tuple([c.topology_key for c in constraints]))
def nodes_with_keys(cluster: Cluster, constraints: tuple[SpreadConstraint, ...]) -> Bools:
    """Return which nodes have the labels of all these constraints; bool[N], shared."""
    keys = tuple(dict.fromkeys(c.topology_key for c in constraints))
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for key in keys:
        mask &= cluster.domains(key).present
    return mask


def counted_nodes(cluster: Cluster, i: int, constraint: SpreadConstraint, has_keys: Bools) -> Bools:
    """Return the nodes of a shared mask that pass the constraint's inclusion policies; bool[N], shared."""
    spec = cluster.pods[i].pod.spec
    masks = [has_keys]
    if constraint.affinity_policy == "Honor":
        masks.append(required_mask(cluster, spec.node_selector, spec.required_node_affinity))
    if constraint.taints_policy == "Honor":
        masks.append(tolerated_mask(cluster, spec.tolerations))
    return _intersection(cluster, masks)[0]


@cached(Dependency.NODES | Dependency.TAINTS, key=lambda _cluster, masks: tuple(map(id, masks)))
def _intersection(cluster: Cluster, masks: list[Bools]) -> tuple[Bools, list[Bools]]:
    """Return the intersection of shared masks, and these. Holding them keeps their ids, the key, valid."""
    return cluster.arrays.shared(np.logical_and.reduce(masks)), masks


def eligible_nodes(cluster: Cluster, i: int, constraint: SpreadConstraint) -> Bools:
    """Return which nodes take part in the count of one of pod i's DoNotSchedule constraints.

    They have every key of all the pod's hard constraints and pass the constraint's inclusion policies. For a
    constraint that fell back the keys are those of all its DoNotSchedule constraints as written.

    Returns
    -------
    bool[N], shared
    """
    return _eligibility(cluster, i, constraint).nodes


class _Eligibility(NamedTuple):
    """The result of `eligible_nodes`, also as bytes. Holding `spec` keeps the ids in its cache key valid."""

    nodes: Bools
    content: bytes
    spec: PodSpec


def _eligibility_key(cluster: Cluster, i: int, constraint: SpreadConstraint) -> Hashable:
    """Identify the fields that `eligible_nodes` reads, which many workloads share in memory."""
    info = cluster.pods[i]
    spec = info.pod.spec
    return (
        id(spec.topology_spread_constraints),
        id(spec.node_selector or None),
        id(spec.required_node_affinity),
        id(spec.tolerations),
        info.scheduler,
        info.fallback_criteria_met,
        constraint.index,
    )


@cached(Dependency.NODES | Dependency.TAINTS, key=_eligibility_key)
def _eligibility(cluster: Cluster, i: int, constraint: SpreadConstraint) -> _Eligibility:
    if constraint.fallen_back:
        keyed = tuple(c for c in constraints_of(cluster, i) if c.when == HARD)
    else:
        keyed = hard_constraints(cluster, i)
    nodes = counted_nodes(cluster, i, constraint, nodes_with_keys(cluster, keyed))
    return _Eligibility(nodes, _mask_bytes(cluster, nodes)[1], cluster.pods[i].pod.spec)


def group_key(cluster: Cluster, i: int, constraint: SpreadConstraint) -> tuple[Hashable, ...]:
    """Return a key that is equal for constraints of pods that count the same pods by the same rule.

    That is: equal namespace, topology key, effective selector, maxSkew, minDomains and eligible nodes.
    """
    return (
        constraint.namespace,
        constraint.topology_key,
        constraint.selector,
        constraint.max_skew,
        constraint.min_domains,
        _eligibility(cluster, i, constraint).content,
    )


def count_matcher(cluster: Cluster, constraint: SpreadConstraint) -> Matcher | None:
    """Return the matcher of the pods that a constraint counts; None if it counts none.

    Before 1.38, counting ignores an empty selector, although such a selector matches the pod itself.
    """
    selector = constraint.counting_selector
    return None if selector is None else cluster.matchers.pods(frozenset((constraint.namespace,)), selector)


def spread_matches(cluster: Cluster, constraint: SpreadConstraint, i: int, j: int) -> bool:
    """Whether pod j counts for a constraint of pod i; the caller checks whether j terminates."""
    selector = constraint.counting_selector
    other = cluster.pods[j]
    return (
        selector is not None
        and other.namespace == cluster.pods[i].namespace
        and selector.matches(other.labels)
    )


@cached(Dependency.STRUCTURE, key=lambda _cluster, mask: id(mask))
def _mask_bytes(cluster: Cluster, mask: Bools) -> tuple[Bools, bytes]:
    """Return a shared mask and its bytes. Holding the mask keeps its id, the cache key, valid."""
    return mask, mask.tobytes()
