"""DynamicResources: allocate all of a pod's claims together on its node.

An allocated claim restricts the pod to nodes that can access its devices. Filter allocates the other claims
for each node, and Reserve keeps the chosen node's result. Preemption cannot resolve a rejection: it frees no
device.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node.

An *extended resource*, such as `example.com/gpu`, comes from a device plugin on the nodes that *offer* it. On
other nodes, the scheduler makes an extra claim for it.

Some releases have a *counter leak*: if the allocator's search rejects a partition of a device for a taint or
a constraint, it does not give back the partition's shared counters, and so may miss a valid allocation.
Filter reproduces this. `check_exactly` does not.

Source: kube-scheduler plugins/dynamicresources (dynamicresources.go, extendeddynamicresources.go).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

import numpy as np

from ...models.kubernetes.quantity import format_quantity
from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.status import Code, Status
from ..dra.allocation import Allocation, allocation_from_picks
from ..dra.extended import (
    IN_MEMORY,
    claim_for,
    device_backed_resources,
    mapped_resources,
    nodes_with_allocatable,
)
from ..dra.index import DeviceIndex, device_index
from ..dra.pod_claims import UnusableClaimError
from ..dra.verdicts import ERROR, FITS, INVALID_POOL, NO_FIT, TIMEOUT, AllocatorResult
from ..index.shortfalls import Shortfall
from .base import FilterPlugin, ScorePlugin, Verdicts, default_normalize

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...models.kubernetes.config import PluginArgs
    from ..definitions.arrays import Bools, Ints
    from ..dra.allocation_cache import AllocationCache
    from ..dra.claims import ClaimSpec
    from ..dra.repeated_allocation import RepeatedAllocation
    from ..dra.state import ClaimState
    from ..index.cluster import Cluster
    from ..state.state import State

REASON_ALLOCATE: Final = "cannot allocate all claims"
REASON_ELSEWHERE: Final = "resourceclaim not available on the node"
REASON_TIMEOUT: Final = "timed out trying to allocate devices"
REASON_INVALID_POOL: Final = "invalid resource pools were encountered"
REASON_IN_USE: Final = "resourceclaim in use"
REASON_STALE: Final = "cannot schedule extended resource claim"
NOTHING_HELPS: Final = "still not schedulable"
DEALLOCATED: Final = "deallocation of ResourceClaim completed"
DELETED: Final = "deletion of ResourceClaim completed"
NO_STATE: Final = "not found"
"""PostFilter's error if another plugin rejected the pod before this plugin's PreFilter ran."""

MAX_ALTERNATIVES: Final = 8
"""The most subrequests in a `firstAvailable` list, which is also the score of the first one."""

MAX_CONSUMERS: Final = 256
"""The most pods and pod groups for which a claim can be reserved."""

_ELSEWHERE: Final = 2
"""The verdict if the node cannot access an allocated claim. `verdicts` defines all others."""


_REASONS: Final = {
    NO_FIT: REASON_ALLOCATE,
    _ELSEWHERE: REASON_ELSEWHERE,
    TIMEOUT: REASON_TIMEOUT,
    INVALID_POOL: REASON_INVALID_POOL,
}


class _NodeGroup(NamedTuple):
    """Nodes (bool[N]) that offer the same extended resources, and so must allocate the same claims.

    `cache` has the allocator's results for these claims; None if there is nothing to allocate.
    """

    nodes: Bools
    cache: AllocationCache | None


@dataclass(slots=True, eq=False)
class _PodClaimsState:
    """The PreFilter state of a pod.

    Attributes
    ----------
    unallocated : tuple of str
        The claims that are to be allocated, in the pod's order.
    allocated : list of (str, bool[N] or None)
        The allocated claims, each with the nodes that can access its devices; None if all nodes can.
    extended : tuple of str
        The pod's extended resources that need DRA devices on nodes without a device plugin for them.
    leftover_claim : str
        The claim that an earlier attempt created for the extended resources; empty for none.
    node_groups : list of _NodeGroup
        Every node is in exactly one of them.
    """

    pod: int
    unallocated: tuple[str, ...]
    allocated: list[tuple[str, Bools | None]]
    extended: tuple[str, ...]
    leftover_claim: str
    node_groups: list[_NodeGroup]

    def cache_of(self, n: int) -> AllocationCache | None:
        """Return the allocator's results for the group of node n."""
        return next(group.cache for group in self.node_groups if group.nodes[n])


@dataclass(slots=True, eq=False)
class _Fork:
    """A node; adding or removing pods has no effect."""

    pod: _PodClaimsState
    state: State
    node: int


class FreedClaim(NamedTuple):
    """PostFilter's status (always Unschedulable), and the claim that it frees, empty for none."""

    reason: str
    claim: str = ""


NOTHING_FREED: Final = FreedClaim("no new claims to deallocate")
"""PostFilter's result for a pod that PreFilter skipped or rejected."""


class DynamicResources(FilterPlugin, ScorePlugin):
    """Rejects nodes on which the pod's claims are inaccessible or cannot be allocated."""

    name: ClassVar[str] = names.DYNAMIC_RESOURCES
    skips_rejected_nodes: ClassVar[bool] = True  # allocation is expensive
    codes: ClassVar[tuple[Code, ...]] = (
        Code.SUCCESS,  # 0: FITS
        Code.UNRESOLVABLE,  # 1: NO_FIT
        Code.UNRESOLVABLE,  # 2: _ELSEWHERE
        Code.UNRESOLVABLE,  # 3: TIMEOUT
        Code.ERROR,  # 4: ERROR
        Code.UNRESOLVABLE,  # 5: INVALID_POOL
    )

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._index = device_index(cluster)
        if self._index is not None and any(self._index.requests_devices(i) for i in cluster.pending):
            _ = self._index.specs  # report a selector that does not compile before any output
        self._caches: dict[tuple[int, ...], AllocationCache] = {}
        self._repeats: dict[AllocationCache, RepeatedAllocation] = {}
        self._all_nodes = np.ones(cluster.n_nodes, dtype=np.bool_)

    # -- PreFilter --

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod has no claims, and requests no resource that devices may serve."""
        return self._index is None or not self._index.requests_devices(i)

    def pre_filter(self, state: State, i: int) -> _PodClaimsState | Status | None:
        """Sort the pod's claims into allocated and unallocated ones; skip a pod without any."""
        index = self._index
        if index is None or state.claims is None or not index.requests_devices(i):
            return None
        try:
            keys = [claim.key for claim in index.claims_of(i)]
        except UnusableClaimError as problem:
            return self._reject(str(problem))
        extended = device_backed_resources(self.cluster, i)
        if not keys and not extended:
            return None
        unallocated_keys: list[str] = []
        allocated_claims: list[tuple[str, Bools | None]] = []
        for key in keys:
            rejection = self._claim_rejection(state.claims, key, i)
            if rejection is not None:
                return rejection
            allocation = state.claims.allocations.get(key)
            if allocation is None:
                unallocated_keys.append(key)
            else:
                allocated_claims.append((key, index.accessible_nodes(allocation)))
        leftover_claim = self._leftover_claim(state.claims, i, extended)
        groups = self._split_by_offered(index, i, [index.spec(key) for key in unallocated_keys], extended)
        return _PodClaimsState(i, tuple(unallocated_keys), allocated_claims, extended, leftover_claim, groups)

    def always_rejects(self, i: int) -> bool:
        """Whether the pod waits for claims that do not exist."""
        if self._index is None:
            return False
        try:
            self._index.claims_of(i)
        except UnusableClaimError:
            return True
        return False

    def _reject(self, reason: str) -> Status:
        return Status(Code.UNRESOLVABLE, self.name, (reason,))

    def _claim_rejection(self, claims: ClaimState, key: str, i: int) -> Status | None:
        """Return a claim's node-independent problem, or None."""
        assert self._index is not None
        consumers = claims.reserved.get(key, frozenset())
        if len(consumers) >= MAX_CONSUMERS and i not in consumers:
            return self._reject(REASON_IN_USE)
        allocation = claims.allocations.get(key)
        if allocation is not None:
            selector = allocation.selector
            if selector is not None and any(term.unparsable for term in selector.compiled.terms):
                return Status(
                    Code.ERROR, self.name, (f"claim {key}: its allocation's node selector is not valid",)
                )
            return None
        for request in self._index.spec(key).requests:
            if request.prioritized and not self.cluster.gates.enabled("DRAPrioritizedList"):
                text = "has subrequests, but the DRAPrioritizedList feature is disabled"
                return self._reject(f"resource claim {key}, request {request.name}: {text}")
            for alternative in request.alternatives:
                if alternative.selection is None:
                    return self._reject(
                        f"request {alternative.result_name}: "
                        f"device class {alternative.device_class} does not exist"
                    )
        return None

    def _leftover_claim(self, claims: ClaimState, i: int, extended: Sequence[str]) -> str:
        """Return the claim that an earlier attempt left for the pod's extended resources; empty for none."""
        if not extended or self._index is None:
            return ""
        left = self._index.extended_claim(i)
        return left.key if left is not None and left.key in claims.left_over else ""

    # -- Filter --

    def filter_all(self, data: _PodClaimsState, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        return self.filter_passed(data, state, i, np.ones(self.cluster.n_nodes, dtype=np.bool_))

    def filter_passed(self, data: _PodClaimsState, state: State, i: int, passed: Bools) -> Verdicts:
        """Filter the nodes that passed all other plugins; the allocator skips the rest."""
        assert state.claims is not None
        if data.leftover_claim:
            return np.full(self.cluster.n_nodes, NO_FIT, dtype=np.uint8)
        verdicts = np.zeros(self.cluster.n_nodes, dtype=np.uint8)
        for _, accessible in data.allocated:
            if accessible is not None:
                verdicts[~accessible] = _ELSEWHERE
        for nodes, cache in data.node_groups:
            if cache is not None:
                allocator_verdicts = cache.verdicts(state.claims, passed & nodes)
                np.copyto(verdicts, allocator_verdicts, where=nodes & (allocator_verdicts != FITS))
        return verdicts

    def fork(self, data: _PodClaimsState, state: State, i: int, n: int) -> _Fork:
        """Return the node."""
        return _Fork(data, state, n)

    def check(self, fork: _Fork) -> int:
        """Filter the node; an allocation failure is reported before unreachable claims."""
        verdict = self._result(fork.pod, fork.state, fork.node).verdict
        return verdict or (_ELSEWHERE if self._unreachable(fork.pod, fork.node) else 0)

    def check_exactly(self, fork: _Fork) -> int:
        """Check whether the claims can be allocated on the node, even if the counter leak would hide it."""
        verdict = self._result(fork.pod, fork.state, fork.node, without_leak=True).verdict
        return verdict or (_ELSEWHERE if self._unreachable(fork.pod, fork.node) else 0)

    def reason_keys(self, data: _PodClaimsState, state: State, nodes: Ints) -> Ints:
        """Give a key of its own to each node with an allocator error; no other reason depends on the node."""
        asked = np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        asked[nodes] = True
        return np.where(self.filter_passed(data, state, -1, asked)[nodes] == ERROR, nodes + 1, 0)

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Return the reason for a verdict."""
        if verdict == ERROR:
            result = self._result(fork.pod, fork.state, fork.node)
            if result.verdict != ERROR:  # the verdict came from `check_exactly`
                result = self._result(fork.pod, fork.state, fork.node, without_leak=True)
            return (self._error(fork.pod, result),)
        if verdict == NO_FIT and fork.pod.leftover_claim:
            return (REASON_STALE,)
        return (_REASONS[verdict],)

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Report the claims that the node cannot access or cannot allocate."""
        if verdict == _ELSEWHERE:
            return tuple(
                Shortfall(
                    key, f"the devices of claim {key} are not accessible from this node", facts={"claim": key}
                )
                for key in self._unreachable(fork.pod, fork.node)
            )
        unallocated = [*fork.pod.unallocated, *fork.pod.extended]
        if verdict != NO_FIT or fork.pod.leftover_claim or not unallocated:
            return ()
        text = f"not enough free devices on this node for {', '.join(unallocated)}"
        return (Shortfall("devices", text, facts={"claims": unallocated}), *self._exhausted(fork))

    def _exhausted(self, fork: _Fork) -> Iterator[Shortfall]:
        """Yield each shared counter of partitionable devices that by itself keeps the claims off the node."""
        assert fork.state.claims is not None
        cache = fork.pod.cache_of(fork.node)
        if cache is None or not self._index or not self._index.inventory.counters.values:
            return
        for label, value, left in cache.exhausted(fork.state.claims, fork.node):
            text = f"counter {label} has {format_quantity(left)} of {format_quantity(value)} left: too little"
            facts = {"counter": label, "left": format_quantity(left), "value": format_quantity(value)}
            yield Shortfall("counter", text, facts=facts)

    def _unreachable(self, data: _PodClaimsState, n: int) -> list[str]:
        """Return the allocated claims whose devices node n cannot access."""
        return [key for key, nodes in data.allocated if nodes is not None and not nodes[n]]

    def _result(
        self, data: _PodClaimsState, state: State, n: int, *, without_leak: bool = False
    ) -> AllocatorResult:
        """Return the allocator's result for node n, optionally without the release's counter leak."""
        if data.leftover_claim:
            return AllocatorResult(NO_FIT)
        assert state.claims is not None
        cache = data.cache_of(n)
        if cache is None:
            return AllocatorResult(FITS)
        return (cache.without_counter_leak if without_leak else cache).on_node(state.claims, n)

    def _error(self, data: _PodClaimsState, result: AllocatorResult) -> str:
        """Return the error for an allocator result."""
        assert result.error is not None
        # The claim for extended resources comes last. Before Reserve, upstream gives it a placeholder name.
        keys = (*data.unallocated, f"{self.cluster.pods[data.pod].namespace}/{IN_MEMORY}")
        return result.error.message(keys[result.claim])

    def _split_by_offered(
        self, index: DeviceIndex, i: int, specs: Sequence[ClaimSpec], extended: Sequence[str]
    ) -> list[_NodeGroup]:
        """Group the nodes by which of the pod's extended resources they offer."""
        # Each entry is (some nodes, the resources that they do not offer). Each resource splits every entry.
        divided: list[tuple[Bools, tuple[str, ...]]] = [(self._all_nodes, ())]
        for resource in extended:
            is_offered = nodes_with_allocatable(self.cluster, resource)
            divided = [
                part
                for nodes, missing in divided
                for part in ((nodes & is_offered, missing), (nodes & ~is_offered, (*missing, resource)))
            ]
        classes, pod = mapped_resources(self.cluster), self.cluster.pods[i].pod
        groups: list[_NodeGroup] = []
        for nodes, missing in divided:
            extended_specs = (
                [index.specs.of(claim_for(pod, {name: classes[name] for name in missing}))] if missing else []
            )
            groups.append(_NodeGroup(nodes, self._cache_for(index, (*specs, *extended_specs))))
        return groups

    def _cache_for(self, index: DeviceIndex, specs: tuple[ClaimSpec, ...]) -> AllocationCache | None:
        """Return the results for some claims, shared by all pods with equal requests."""
        if not specs:
            return None
        key = tuple(spec.number for spec in specs)
        cache = self._caches.get(key)
        if cache is None:
            from ..dra.allocation_cache import AllocationCache
            from ..dra.search import AllocatorOptions

            release = self.cluster.release
            leaks_counters = release.allocator_leaks_counters and bool(index.inventory.counters.values)
            options = AllocatorOptions(
                release.allows_several_shares_per_request, leaks_counters, release.pool_faults_are_local
            )
            cache = self._caches[key] = AllocationCache(index.inventory, specs, options)
        return cache

    def repetition_counter(self, data: _PodClaimsState) -> RepeatedAllocation | None:
        """Return a counter of how often the pod's claims fit on nodes; None unless all are unallocated."""
        allocation_cache = data.node_groups[0].cache
        if data.allocated or data.extended or allocation_cache is None or self._index is None:
            return None
        repeated = self._repeats.get(allocation_cache)
        if repeated is None:
            from ..dra.repeated_allocation import RepeatedAllocation

            repeated = self._repeats[allocation_cache] = RepeatedAllocation(
                allocation_cache, self._index.inventory.pools_of_nodes
            )
        return repeated

    # -- Score --

    def may_prefer(self, i: int) -> bool:
        """Whether the pod has claims, or requests a resource that devices may serve."""
        return not self.is_state_independent(i)

    def pre_score(self, state: State, i: int, nodes: Ints) -> _PodClaimsState | tuple[()]:
        """Return the PreFilter state; a pod without claims has none, but is still scored."""
        data = self.pre_filter(state, i)
        return data if isinstance(data, _PodClaimsState) else ()

    def score(self, data: _PodClaimsState | tuple[()], state: State, i: int, nodes: Ints) -> Ints:
        """Sum the scores of the allocated alternatives; earlier alternatives score higher."""
        if not isinstance(data, _PodClaimsState) or self._index is None or state.claims is None:
            return np.zeros(len(nodes), dtype=np.int64)
        specs = [self._index.spec(key) for key in data.unallocated]
        allocated_score = sum(
            _claim_score(
                self._index.spec(key), [result.request for result in state.claims.allocations[key].results]
            )
            for key, _ in data.allocated
        )
        if not any(request.prioritized for spec in specs for request in spec.requests):
            return np.full(len(nodes), allocated_score, dtype=np.int64)
        # The picks may end with those of the claim for extended resources, which is not scored.
        scores = [
            sum(
                _claim_score(spec, [pick.alternative.result_name for pick in picks])
                for spec, picks in zip(specs, self._result(data, state, n).picks, strict=False)
            )
            for n in nodes.tolist()
        ]
        return allocated_score + np.array(scores, dtype=np.int64)

    def normalize(self, data: _PodClaimsState | tuple[()], scores: Ints) -> Ints:
        """Scale so that the best node has 100."""
        return default_normalize(scores)

    # -- Reserve and PostFilter --

    def reserve(self, data: _PodClaimsState, state: State, i: int, n: int) -> dict[str, Allocation]:
        """Return the allocations for placing pod i on node n, by claim key.

        A planner may choose a node on which the counter leak hides the allocation. The search is then
        repeated without the leak.
        """
        result = self._result(data, state, n)
        if result.verdict:
            result = self._result(data, state, n, without_leak=True)
        name = self.cluster.node_names[n]
        keys = list(data.unallocated)
        if len(result.picks) > len(keys):  # this node needs the extra claim for extended resources
            keys.append(f"{self.cluster.pods[i].key}-extended-resources")
        # There are no picks at all if the allocation failed.
        return {
            key: allocation_from_picks(key, picks, name)
            for key, picks in zip(keys, result.picks, strict=False)
        }

    def post_filter(self, data: _PodClaimsState, state: State, i: int, rejected: Sequence[int]) -> FreedClaim:
        """Find a claim to reallocate: one that blocks pod i and has no other consumer.

        If there are several, take the first in the pod's order. Upstream takes an arbitrary one.

        Parameters
        ----------
        data : _PodClaimsState
        state : State
        i : int
        rejected : sequence of int
            The nodes that this plugin rejected.
        """
        if data.leftover_claim:
            return FreedClaim(DELETED, data.leftover_claim)
        if not data.allocated:
            return FreedClaim(NOTHING_HELPS)
        assert state.claims is not None
        blamed = {
            key
            for n in rejected
            if not self._result(data, state, n).verdict
            for key in self._unreachable(data, n)
        }
        for key, _ in data.allocated:
            other_consumers = state.claims.reserved.get(key, frozenset()) - {i}
            if key in blamed and not other_consumers:
                return FreedClaim(DEALLOCATED, key)
        return FreedClaim(NOTHING_HELPS)


def _claim_score(spec: ClaimSpec, allocated: Sequence[str]) -> int:
    """Return the score of one claim, given the requests that were allocated (`request/alternative`)."""
    return sum(
        MAX_ALTERNATIVES - place
        for request in spec.requests
        if request.prioritized
        for place, alternative in enumerate(request.alternatives)
        if alternative.result_name in allocated
    )
