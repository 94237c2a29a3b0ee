"""`Cluster`, the immutable index of a snapshot, in which nodes, pods, resources and domains have numbers.

Everything that does not depend on where pods are placed is computed here once, either up front or on demand
(`caches`). Placement is recorded separately, in a `State`. Create a cluster with
`framework.build.build_cluster`, which also assigns the pods to classes.

A *round* schedules all pods that are pending in one snapshot. In array shapes, N counts the nodes, P the pods
and R the resources.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from copy import copy
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, Any, Final, cast

import numpy as np
from numpy.typing import NDArray

from ...models.kubernetes.pod import TERMINAL_PHASES, Pod
from ...models.snapshot import Snapshot
from ...runtime.checkpoints import checkpoint
from ...runtime.progress import ProgressListener, ignore_progress
from ..definitions import names
from ..definitions.arrays import ArrayPool, Bools, Ints
from ..definitions.domains import Domains
from ..definitions.profile import Profile, profiles_of
from ..definitions.releases import release_of
from ..definitions.resources import FIRST_RESOURCES
from .affinity import TermParser
from .caches import QUEUE_INDEPENDENT, Dependency, cached, cached_attribute
from .fallback import criteria_held
from .matchers import CountClassMembers, Matcher, MatcherIndex
from .owners import DefaultSelectors
from .parse_cache import ParseCache
from .podinfo import (
    EARLIEST,
    PodInfo,
    Requests,
    terminates_by_preemption,
    without_gated_fields,
)
from .ports import host_ports
from .queue_order import queue_key
from .real_names import overlay, with_real_names
from .replicas import Replicas
from .taints import TaintClasses

if TYPE_CHECKING:
    from ...models.kubernetes.config import (
        NodeResourcesBalancedAllocationArgs,
        NodeResourcesFitArgs,
        PodTopologySpreadArgs,
    )
    from ...models.kubernetes.node import Node
    from .label_usage import LabelUsage


# The inputs that affect how a pod is parsed, besides the pod, the time, services and controllers
# (`_parses_equally`).
_PARSE_INPUTS: Final = ("feature_gates", "kube_version", "configuration")

# Scores multiply an amount by 100; sums and products of amounts below this stay inside 64 bits.
_EXACT_IN_64_BITS: Final = 2**55

_NO_CRITERIA: Final[frozenset[str]] = frozenset()

# The number of pods between two progress reports.
_PODS_PER_REPORT: Final = 1024

# The `request`, `usage`, `score_request` and `nonzero` of a `PodInfo`.
type _Amounts = tuple[tuple[int, ...], tuple[int, ...], tuple[int, ...], tuple[int, int]]


class Cluster:
    """A snapshot with numbered nodes and pods, both in input order.

    If `like` is the cluster of a similar snapshot, the pods that it has parsed are reused.
    If the cluster is `beside` another, it starts from that one's namespaces and resources; see `prepend`.

    Attributes
    ----------
    snapshot : Snapshot
    gates : FeatureGates
    release : Release
        The kube-scheduler release whose behaviour is reproduced.
    nodes : tuple of Node
    node_names : tuple of str
    node_index : dict
        Name to number.
    n_nodes : int
    namespaces : dict
        Name to labels, for every namespace of the input and every one that a pod is in.
    pods : tuple of PodInfo
        Bound, pending, gated and terminating pods, excluding finished pods and pods on nodes that do not
        exist.
    pod_index : dict
        `namespace/name` to number.
    pending : tuple of int
        The active queue in its order: priority descending, creation ascending, input order.
    round_pods : tuple of int
        The queue of the whole round. It equals `pending`, unless this is a part made by `with_queue`.
    queried_pods : frozenset of int
        The pods that a query asks about (`Snapshot.asked`).
    protected_pods : frozenset of int
        The pods that should not lose their place (`Snapshot.kept`).
    greedy_harm : GreedyHarm or None
        What the default limits allow, once that is known (`planning.default_limits`).
    gated, untried, bound : tuple of int
        Pods with scheduling gates; pending pods whose schedulerName has no profile; pods on nodes.
    resources : tuple of str
        Row names of the arrays below: cpu (milli), memory, ephemeral-storage, then any resource that a pod or
        a scoring strategy names.
    allocatable : int[R, N]
        int64, or Python integers (dtype object) where 64 bits could overflow; so are the next two.
    usage : int[P, R]
        The resources that each pod uses on a node.
    nonzero : int[P, 2]
        cpu and memory of each pod on a node, with the scorer's defaults.
    allowed_pods : int64[N]
    matchers : MatcherIndex
        Finds the count classes that match a selector. Pods of one count class have equal relevant
        labels, affinity terms and host ports.
    label_usage : LabelUsage
    count_class_of : int64[P]
        The count class of each pod.
    count_class_representatives : list of int
        A pod of each count class.
    first_replica : dict
        Until the pods are classified: for some of them, an earlier pod that `Replicas` finds equal.
    parse_cache : ParseCache
        Parsed objects that a similar cluster can reuse.
    base : Cluster or None
        The cluster whose pods come first in this one, after `prepend`.
    unmerged_by : tuple of str
        The plugins for which replicas are in separate classes, because they declare no traits.

    `matchers`, `label_usage`, `count_class_of`, `count_class_representatives` and the numbers of classes in
    `pods` are there once `framework.build` has classified the pods.
    """

    label_usage: LabelUsage
    bound: tuple[int, ...]
    pending: tuple[int, ...]
    round_pods: tuple[int, ...]
    queried_pods: frozenset[int]
    protected_pods: frozenset[int]
    usage: NDArray[Any]
    nonzero: NDArray[Any]
    matchers: MatcherIndex
    count_class_of: Ints
    count_class_representatives: list[int]
    base: Cluster | None = None
    unmerged_by: tuple[str, ...] = ()

    def __init__(
        self,
        snapshot: Snapshot,
        watch: ProgressListener = ignore_progress,
        *,
        like: Cluster | None = None,
        beside: Cluster | None = None,
    ) -> None:
        self.snapshot = snapshot
        self.greedy_harm = snapshot.limits.greedy_harm
        self.gates = snapshot.feature_gates.known_to(snapshot.kube_version)
        self.nodes: Sequence[Node] = snapshot.nodes
        self.node_names = tuple(node.name for node in snapshot.nodes)
        self.node_index = {name: n for n, name in enumerate(self.node_names)}
        self.n_nodes = len(self.node_names)
        self.release = release_of(snapshot.kube_version).enabling(self.gates.on)
        self.profiles = profiles_of(snapshot.configuration, self.release, self.gates, file=snapshot.name)
        if snapshot.quotas:
            self.profiles = {name: profile.with_quotas() for name, profile in self.profiles.items()}
        self.namespaces: dict[str, Mapping[str, str]] = self._namespaces() | (
            beside.namespaces if beside else {}
        )
        self._selectors = DefaultSelectors(snapshot)
        self.caches: dict[Hashable, Any] = {}
        before = like.parse_cache if like is not None and self._parses_equally(like) else None
        self.parse_cache: ParseCache = ParseCache(self.gates, before)
        self.first_replica: dict[int, int] = {}
        self.pods, requests = self._read_pods(watch)
        self.pod_index = {info.key: info.index for info in self.pods}
        self._number_resources(requests, beside.resources if beside else FIRST_RESOURCES)
        self._queue()

    def prepend(self, other: Cluster, snapshot: Snapshot) -> bool:
        """Put the pods of the cluster `beside` this one first, unless they would be parsed differently here.

        They are shared with `other`, and precede this cluster's in the queue, which must all be pending.
        `snapshot` has the pods of both, and their common nodes. Return whether this was possible.
        """
        if not (
            self._parses_equally(other) and self.resources == other.resources and self.dtype is other.dtype
        ):
            return False
        offset = len(other.pods)
        for info in self.pods:
            info.index += offset
        self.base, self.snapshot = other, snapshot
        self.pod_index = other.pod_index | {info.key: info.index for info in self.pods}
        self.first_replica = {i + offset: first + offset for i, first in self.first_replica.items()}
        self.pods = other.pods + self.pods
        self.usage = np.concatenate([other.usage, self.usage])
        self.nonzero = np.concatenate([other.nonzero, self.nonzero])
        self.bound = other.bound
        self._domains, self.taints, self.cordoned = other._domains, other.taints, other.cordoned
        for name in ("round_pods", "gated", "untried"):
            setattr(self, name, (*getattr(other, name), *(i + offset for i in getattr(self, name))))
        self.pending = self.round_pods
        self.queried_pods = other.queried_pods.union(i + offset for i in self.queried_pods)
        self.protected_pods = other.protected_pods.union(i + offset for i in self.protected_pods)
        return True

    def _namespaces(self) -> dict[str, Mapping[str, str]]:
        # The API server labels every namespace with its name; one that a dump lacks has at least that label.
        labels: dict[str, Mapping[str, str]] = {
            name: {"kubernetes.io/metadata.name": name}
            for name in dict.fromkeys(pod.metadata.namespace for pod in self.snapshot.pods)
        }
        labels.update(
            (item.name, {"kubernetes.io/metadata.name": item.name, **item.metadata.labels})
            for item in self.snapshot.namespaces
        )
        return labels

    def _parses_equally(self, other: Cluster) -> bool:
        """Whether both clusters parse a pod in the same way, except for the time."""
        snapshot, other_snapshot = self.snapshot, other.snapshot
        return (
            all(getattr(snapshot, name) is getattr(other_snapshot, name) for name in _PARSE_INPUTS)
            and self.namespaces == other.namespaces
            and self._selectors.selects_equally(other._selectors)
        )

    def _read_pods(self, watch: ProgressListener) -> tuple[tuple[PodInfo, ...], list[Requests]]:
        """Parse the unfinished pods, except those on unknown nodes, reusing a similar cluster's results.

        `_number_resources` fills in their amounts.
        """
        parse_cache = self.parse_cache
        parser = _PodParser(self, self._selectors)
        sources: list[Pod] = []
        infos: list[PodInfo] = []
        requests: list[Requests] = []
        replicas = Replicas()
        copyable: dict[int, bool] = {}  # the pods that replicas may copy, and whether also their requests
        for source in self.snapshot.pods:
            spec, status = source.spec, source.status
            node = self.node_index.get(node_name, -1) if (node_name := spec.node_name) else -1
            if status.phase in TERMINAL_PHASES or (node_name and node < 0):
                continue
            index, on_node = len(infos), node >= 0
            if index % _PODS_PER_REPORT == 0:
                watch("indexing: pods", index, len(self.snapshot.pods))
                checkpoint(index and _PODS_PER_REPORT)
            earlier = parse_cache.lookup(source)
            # A pod's requests depend on whether it is on a node, so that must be unchanged.
            if earlier is not None and (earlier.info.initial_node >= 0) == on_node:
                pod_requests = earlier.requests
                info = parser.reuse(earlier.info, source, index, node)
            elif (first := replicas.first(source, index)) in copyable and not status.resources:
                self.first_replica[index] = first
                info = infos[first].replica(index, source, node, self.snapshot.now)
                if copyable[first] and not (status.container_statuses or status.init_container_statuses):
                    pod_requests = requests[first]
                else:
                    pod_requests = parse_cache.requests.of(source, on_node=on_node)
            else:
                pod = without_gated_fields(source, self.gates)
                pod_requests = parse_cache.requests.of(pod, on_node=on_node)
                info = parser.parse(pod, index, node)
                if pod is source and not status.resources and parser.ignores_conditions(pod):
                    # Only these fields make a pod's requests depend on whether it is on a node.
                    copyable[index] = not (
                        spec.resources or status.container_statuses or status.init_container_statuses
                    )
            infos.append(info)
            requests.append(pod_requests)
            sources.append(source)
        parse_cache.store(sources, infos, requests)
        return tuple(infos), requests

    def _number_resources(self, requests: list[Requests], first: Sequence[str]) -> None:
        """Number the resources, and convert the amounts of all pods and nodes to vectors and arrays."""
        # Replicas share one `Requests` object, so its amounts are converted only once.
        distinct = {id(each): each for each in requests}
        row_by_id = {key: row for row, key in enumerate(distinct)}
        rows = [row_by_id[id(each)] for each in requests]
        self.resources = self._resource_names(distinct.values(), first)
        self.resource_index = {name: r for r, name in enumerate(self.resources)}
        if self.parse_cache.drop_stale_signatures(self.resources):
            for info in self.pods:  # the signature numbers of reused pods are no longer valid
                info.signature = -1
        amounts = [self._amounts(each) for each in distinct.values()]
        for info, row in zip(self.pods, rows, strict=True):
            info.request, info.usage, info.score_request, info.nonzero = amounts[row]
        self._build_tables(amounts, np.array(rows, dtype=np.int64))

    def _resource_names(self, requests: Iterable[Requests], first: Sequence[str]) -> tuple[str, ...]:
        """Return the `first` resources, then those that pods or scoring strategies name."""
        requested = chain.from_iterable((each.request, each.usage) for each in requests)
        resources = dict.fromkeys(chain(first, chain.from_iterable(requested)))
        for profile in self.profiles.values():
            fit = cast("NodeResourcesFitArgs", profile.args(names.NODE_RESOURCES_FIT))
            balanced = cast("NodeResourcesBalancedAllocationArgs", profile.args(names.BALANCED_ALLOCATION))
            resources.update(
                (item.name, None) for item in (*fit.scoring_strategy.resources, *balanced.resources)
            )
        return tuple(resources)

    def _vector(self, amounts: Mapping[str, int]) -> tuple[int, ...]:
        return tuple([amounts.get(name, 0) for name in self.resources])

    def _amounts(self, requests: Requests) -> _Amounts:
        request = self._vector(requests.request)
        usage = request if requests.usage is requests.request else self._vector(requests.usage)
        scored = (
            request if requests.score_request is requests.request else self._vector(requests.score_request)
        )
        return (
            request,
            usage,
            scored,
            (requests.score_usage.get("cpu", 0), requests.score_usage.get("memory", 0)),
        )

    def _build_tables(self, amounts: list[_Amounts], rows: Ints) -> None:
        """Create the resource arrays, with Python integers if int64 could overflow.

        `rows` has the position of each pod's entry in `amounts`.
        """
        # This adds up all amounts of all pods, whatever their resource, so no sum on a node exceeds it.
        max_sum = sum(
            n_pods * (sum(usage if usage is scored else map(max, usage, scored)) + sum(nonzero))
            for n_pods, (_, usage, scored, nonzero) in zip(np.bincount(rows).tolist(), amounts, strict=True)
        )
        allocatable = [self.parse_cache.allocatable(node) for node in self.nodes]
        max_allocatable = max((amount for node in allocatable for amount in node.values()), default=0)
        self.dtype: type = np.int64 if max(max_allocatable, max_sum) < _EXACT_IN_64_BITS else object

        def table(rows: list[tuple[int, ...]], width: int) -> NDArray[Any]:
            return np.fromiter(chain.from_iterable(rows), self.dtype, len(rows) * width).reshape(
                len(rows), width
            )

        width = len(self.resources)
        self.allocatable = table([self._vector(node) for node in allocatable], width).T.copy()
        self.usage = table([usage for _, usage, _, _ in amounts], width)[rows]
        self.nonzero = table([nonzero for _, _, _, nonzero in amounts], 2)[rows]
        self.allowed_pods: Ints = np.array([node.get("pods", 0) for node in allocatable], dtype=np.int64)

    def _queue(self) -> None:
        """Sort the pods into `pending`, `gated`, `untried` and `bound`, and find those that a query names."""
        snapshot = self.snapshot
        self.queried_pods = frozenset(self.pod_index[key] for key in snapshot.asked if key in self.pod_index)
        self.protected_pods = frozenset(self.pod_index[key] for key in snapshot.kept if key in self.pod_index)
        pending: list[int] = []
        gated: list[int] = []
        untried: list[int] = []
        bound: list[int] = []
        for info in self.pods:
            if info.initial_node >= 0:
                bound.append(info.index)
            elif info.terminating:
                continue
            elif info.pod.spec.scheduling_gates:
                gated.append(info.index)
            elif info.scheduler in self.profiles:
                pending.append(info.index)
            else:
                untried.append(info.index)
        pending.sort(key=lambda i: queue_key(self.pods[i]))
        self.pending = tuple(pending)
        self.round_pods = self.pending
        self.gated = tuple(gated)
        self.untried = tuple(untried)
        self.bound = tuple(bound)

    @cached_property
    def levels(self) -> tuple[int, ...]:
        """Priorities of the round's pods, from the highest down."""
        return tuple(sorted({self.pods[i].priority for i in self.round_pods}, reverse=True))

    @cached_property
    def priorities(self) -> tuple[int, ...]:
        """Priorities of all pods that take part, running or of the round, from the highest down."""
        return tuple(sorted({self.pods[i].priority for i in (*self.bound, *self.round_pods)}, reverse=True))

    def with_queue(self, pods: Iterable[int]) -> Cluster:
        """Return the same cluster with only some pods in the queue: a part of the round.

        Other pending pods are excluded. Indices, `round_pods`, `levels` and `priorities` stay those of the
        whole round, so that all parts have the same objective tiers.
        """
        queued = frozenset(pods)
        part = copy(self)
        part.pending = tuple(i for i in self.pending if i in queued)
        part.caches = {key: self.caches[key] for key in QUEUE_INDEPENDENT & self.caches.keys()}
        # Topology domains depend only on the nodes. Reading the cached attribute creates its table, so that
        # all parts share one; `vars` is where a cached attribute keeps its value.
        vars(part)["_domains"] = self._domains
        return part

    @property
    def arrays(self) -> ArrayPool:
        """Stores the per-node arrays that many classes have in common."""
        return _array_pool(self)

    @property
    def count_class_members(self) -> CountClassMembers:
        """Lists the pods that a matcher counts."""
        return _count_class_members(self)

    def matched_pods(self, matcher: Matcher) -> Ints:
        """Return the pods that a matcher counts, whether bound or not; int64[K], sorted by count class."""
        pods, _weights = _count_class_members(self).of(matcher)
        return pods

    def domains(self, key: str) -> Domains:
        """Return the topology domains of a node label."""
        domains = self._domains.get(key)
        if domains is None:
            domains = self._domains[key] = Domains(key, self.nodes)
        return domains

    def group_domains(self, key: str) -> Domains:
        """Return the domains of a pod group's topology key. From 1.38, an empty label value is none."""
        domains = self.domains(key)
        if self.release.empty_label_is_domain or "" not in domains.numbers:
            return domains
        if key not in self._non_empty_domains:
            self._non_empty_domains[key] = Domains(key, self.nodes, skips_empty_value=True)
        return self._non_empty_domains[key]

    @cached_attribute(Dependency.NODES)
    def _domains(self) -> dict[str, Domains]:
        return {}

    @cached_attribute(Dependency.NODES)
    def _non_empty_domains(self) -> dict[str, Domains]:
        return {}

    @cached_attribute(Dependency.PODS)
    def guards(self) -> Ints:
        """The lowest priority that may violate each pod's PDBs (KEP-4664), or int64's minimum; int64[P]."""
        unguarded = np.iinfo(np.int64).min
        limits = (info.min_priority_to_violate_pdb for info in self.pods)
        return np.array([unguarded if limit is None else limit for limit in limits], dtype=np.int64)

    @cached_attribute(Dependency.PODS)
    def pods_with_rare_fields(self) -> list[PodInfo]:
        """The pods with `has_rare_fields`. Searching these is much faster than reading every pod's spec."""
        return [info for info in self.pods if info.has_rare_fields]

    @cached_property
    def lowest_priority(self) -> int:
        """The lowest priority of any pod, on a node or not; 0 if there are no pods."""
        return min((info.priority for info in self.pods), default=0)

    @cached_attribute(Dependency.NODES)
    def name_ranks(self) -> Ints:
        """The rank of each node's name in alphabetical order; int64[N]."""
        ranks: Ints = np.empty(self.n_nodes, dtype=np.int64)
        ranks[sorted(range(self.n_nodes), key=self.node_names.__getitem__)] = np.arange(self.n_nodes)
        return ranks

    @cached_attribute(Dependency.NODES)
    def taints(self) -> TaintClasses:
        """The distinct lists of taints. A simulation updates it, and `cordoned`, in place."""
        return TaintClasses([node.spec.taints for node in self.nodes])

    @cached_attribute(Dependency.NODES)
    def cordoned(self) -> Bools:
        """Which nodes are cordoned (`spec.unschedulable`); bool[N]."""
        return np.array([node.spec.unschedulable for node in self.nodes], dtype=np.bool_)

    def profile(self, i: int) -> Profile:
        """Return the profile of pod i's schedulerName; `KeyError` if it has none."""
        return self.profiles[self.pods[i].scheduler]

    def for_custom_plugins(self) -> Cluster:
        """Return the cluster that users' plugins read; a simulation's differs from its index."""
        return overlay(self, pods=_pods_with_real_names(self)) if self.snapshot.real_names else self

    def memo[T](self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the cached value of a key, calling `make()` on first use.

        This is for plugins, whose dependencies are unknown. kubestow's own code uses `caches.cached`.
        """
        return cast("T", _plugin_value(self, key, make))


class _PodParser:
    """Creates the `PodInfo`s of one cluster, without their resource amounts."""

    def __init__(self, cluster: Cluster, selectors: DefaultSelectors) -> None:
        self._selectors = selectors
        self._terms = TermParser(cluster.namespaces)
        self._now = cluster.snapshot.now
        self._counts_sidecar_ports = cluster.gates.counts_sidecar_ports
        self._has_guards = cluster.gates.enabled("DisruptionPolicyInPriorityClass")
        self._has_fallback = cluster.gates.enabled("PodTopologySpreadFallbackMode")
        self._spread_args = {
            name: cast("PodTopologySpreadArgs", profile.args(names.POD_TOPOLOGY_SPREAD))
            for name, profile in cluster.profiles.items()
        }
        self._preempting_profiles = {name for name, profile in cluster.profiles.items() if profile.preempts}

    def parse(self, pod: Pod, index: int, node: int) -> PodInfo:
        """Return the parsed pod, given its index and its node (-1 for none)."""
        spec, metadata, status = pod.spec, pod.metadata, pod.status
        is_terminating = pod.is_terminating
        may_preempt = spec.preemption_policy != "Never" and spec.scheduler_name in self._preempting_profiles
        queue_may_preempt = bool(spec.queueing and spec.queueing.preempts)
        return PodInfo(
            index=index,
            pod=pod,
            key=metadata.key,
            namespace=metadata.namespace,
            labels=metadata.labels,
            priority=pod.priority,
            preempts=may_preempt or queue_may_preempt,
            min_priority_to_violate_pdb=spec.allow_disruption_by_priority_greater_than_or_equal
            if self._has_guards
            else None,
            scheduler=spec.scheduler_name,
            request=(),
            usage=(),
            score_request=(),
            nonzero=(0, 0),
            ports=host_ports(pod, sidecars=self._counts_sidecar_ports),
            terms=self._terms.parse(pod),
            terminating=is_terminating,
            preempted=is_terminating and terminates_by_preemption(pod),
            start=status.start_time or self._now,
            created=metadata.creation_timestamp or EARLIEST,
            initial_node=node,
            nominated=status.nominated_node_name or "",
            fallback_criteria_met=self._fallback_criteria(pod),
            default_selector=self._selectors.select(metadata.namespace, metadata.labels, metadata.controller),
            has_rare_fields=bool(
                spec.scheduling_group or spec.workload_ref or spec.queueing or spec.resource_claims
            ),
        )

    def ignores_conditions(self, pod: Pod) -> bool:
        """Whether the result of `parse` is independent of the pod's status conditions."""
        args = self._spread_args.get(pod.spec.scheduler_name)
        constraints = pod.spec.topology_spread_constraints or (args.default_constraints if args else ())
        return not (pod.is_terminating or any(item.fallback_criteria for item in constraints))

    def reuse(self, earlier: PodInfo, pod: Pod, index: int, node: int) -> PodInfo:
        """Return a copy of another cluster's result for a pod, with this cluster's indices and time."""
        info = earlier.copy()
        info.index = index
        info.initial_node = node
        info.start = pod.status.start_time or self._now
        if (
            self._has_fallback
            and (criteria := self._fallback_criteria(info.pod)) != info.fallback_criteria_met
        ):
            info.fallback_criteria_met = criteria
            info.signature = -1  # to be computed again
        return info

    def _fallback_criteria(self, pod: Pod) -> frozenset[str]:
        """Return the `fallbackCriteria` of the pod's spread constraints (KEP-3990) that hold now."""
        if not self._has_fallback:
            return _NO_CRITERIA
        return criteria_held(pod, self._spread_args.get(pod.spec.scheduler_name), self._now) or _NO_CRITERIA


@cached(Dependency.STRUCTURE)
def _array_pool(cluster: Cluster) -> ArrayPool:
    return ArrayPool()


@cached(Dependency.STRUCTURE, any_queue=True)
def _count_class_members(cluster: Cluster) -> CountClassMembers:
    return CountClassMembers(cluster.count_class_of)


@cached(Dependency.STRUCTURE | Dependency.SNAPSHOT, key=lambda _cluster, key, _make: key)
def _plugin_value(cluster: Cluster, key: Hashable, make: Callable[[], object]) -> object:
    return make()


@cached(Dependency.SNAPSHOT)
def _pods_with_real_names(cluster: Cluster) -> tuple[PodInfo, ...]:
    return with_real_names(cluster.pods, cluster.snapshot.real_names)
