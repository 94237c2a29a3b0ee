"""The volume that each of a pod's claims would bind or provision on a node.

The smallest claim is handled first. Each claim takes the volume reserved for it, or else the smallest
matching free volume, or else needs provisioning. A node's verdict is the sum of the failure flags below.

A binding is *assumed* once the round has decided on it. A claim is *pinned* if a node was already selected to
provision its volume. `n` is a node's index, N the number of nodes, and `v` an index into `Storage.volumes`.
Free volumes are kept in *groups* (`g`), each of which is accessible from the same nodes.

Source: kube-scheduler 1.34.1 plugins/volumebinding/binder.go (FindPodVolumes).
"""

from collections.abc import Sequence
from functools import reduce
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...models.lazy_dataclass import dataclass
from ..index.caches import Dependency, cached
from .assumed import AssumedBindings, FreeVolumes
from .claims import ANY_NODE, MISSING, PodClaims, Unbound, claims_of
from .provisioning import NO_SPACE, NOWHERE, provisioning_verdicts
from .unbound_volumes import unbound_volumes_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster

INACCESSIBLE: Final = 1
"""The node cannot access a bound volume."""
NO_VOLUME: Final = NOWHERE
"""No volume can be bound or provisioned. The value is 2, and that of `NO_SPACE` is 4."""
VOLUME_MISSING: Final = 8
"""A claim's volume does not exist."""
ALL: Final = INACCESSIBLE | NO_VOLUME | NO_SPACE | VOLUME_MISSING

_SIZE: Final = attrgetter("requirements.size")


class Bindings(NamedTuple):
    """The claims that placing a pod binds, as (claim key, volume), and the keys of those it provisions."""

    bound: tuple[tuple[str, int], ...] = ()
    provisioned: tuple[str, ...] = ()


@dataclass(slots=True, eq=False)
class BindingRequest:
    """The volumes that a pod's claims need, given the round's bindings so far.

    Attributes
    ----------
    accessible : list of bool[N]
        The nodes that can access each bound or assumed volume, up to the first that does not exist.
    missing : int
        `VOLUME_MISSING` if a bound volume does not exist, and otherwise 0.
    pinned : tuple of Unbound
        Claims whose volume is already being provisioned for `node`.
    node : int
        The node that they are provisioned for; `ANY_NODE` if there are none.
    split : bool
        Whether they are provisioned for different nodes, so that every node fails.
    unmatched : tuple of (Unbound, FreeVolumes)
        The remaining claims, smallest first, each with the free volumes that match it.
    """

    accessible: list[NDArray[np.bool_]]
    missing: int = 0
    pinned: tuple[Unbound, ...] = ()
    node: int = ANY_NODE
    split: bool = False
    unmatched: tuple[tuple[Unbound, FreeVolumes], ...] = ()


class Binder:
    """Finds volume bindings in one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._claims = claims_of(cluster)
        self._nothing_assumed = AssumedBindings(cluster)
        self._volumes = unbound_volumes_of(cluster)
        self._all_nodes = np.ones(cluster.n_nodes, dtype=np.bool_)

    def request_for(self, claims: PodClaims, assumed: AssumedBindings) -> BindingRequest:
        """Evaluate a pod's claims, given the round's bindings so far."""
        request = self._request_for_bound(claims.bound)
        if not claims.unbound:
            return request
        pinned: list[Unbound] = []
        unmatched: list[Unbound] = []
        nodes: set[int] = set()
        for claim in claims.unbound:
            # The result is reused for equivalent pods, each with its own unshared claims. It must therefore
            # ignore what the round has assumed for an unshared claim.
            volume = assumed.volume_by_claim.get(claim.key) if claim.shared else None
            node = (
                assumed.provisioning_node_by_claim.get(claim.key, claim.selected)
                if claim.shared
                else claim.selected
            )
            if volume is not None:
                if not request.missing:
                    request.accessible.append(self._claims.storage.nodes_of(volume))
            elif node != ANY_NODE:
                pinned.append(claim)
                nodes.add(node)
            else:
                unmatched.append(claim)
        unmatched.sort(key=_SIZE)
        request.pinned = tuple(pinned)
        request.unmatched = tuple([(claim, assumed.free_volumes(claim.requirements)) for claim in unmatched])
        if nodes:
            request.node = min(nodes)
            request.split = len(nodes) > 1
        return request

    def verdicts(self, request: BindingRequest) -> NDArray[np.uint8]:
        """Return the sum of each node's failure flags; uint8[N], 0 for a node that passes."""
        if not (request.pinned or request.unmatched):
            return self._bound_verdicts(request)
        n_nodes = self._cluster.n_nodes
        # Start from the verdicts if every claim had to be provisioned, where the first failure counts. Then
        # correct them on the nodes where an existing volume can be bound instead.
        claims = (*request.pinned, *[claim for claim, _ in request.unmatched])
        first, *later = [provisioning_verdicts(self._cluster, claim.requirements) for claim in claims]
        failures = first.copy()
        for verdicts in later:
            failures += verdicts * (failures == 0).view(np.uint8)
        nodes_with_volume = [
            self._nodes_with_volume(claim, free_volumes) for claim, free_volumes in request.unmatched
        ]
        if request.node != ANY_NODE:
            selected = np.zeros(n_nodes, dtype=np.bool_)
            if request.node >= 0 and not request.split:  # a negative node does not exist
                selected[request.node] = True
                failures[request.node], _ = self._bind(request, request.node)
            failures[~selected] = NO_VOLUME
        elif len(nodes_with_volume) == 1:  # a single claim has no competitor for its volume
            failures *= (~nodes_with_volume[0]).view(np.uint8)
        elif nodes_with_volume:
            for n in ((failures != 0) & reduce(np.logical_or, nodes_with_volume)).nonzero()[0].tolist():
                failures[n], _ = self._bind(request, n)
        return self._bound_verdicts(request) | failures if request.accessible or request.missing else failures

    def verdict(self, request: BindingRequest, n: int) -> int:
        """Return one node's verdict."""
        verdict = request.missing
        for nodes in request.accessible:
            if not nodes[n]:
                verdict = INACCESSIBLE
        if request.pinned or request.unmatched:
            verdict |= self._bind_unless_pinned_elsewhere(request, n)[0]
        return verdict

    def bindings(self, request: BindingRequest, n: int) -> Bindings:
        """Return the bindings made by placing the pod on node n; none if the node is infeasible."""
        verdict, bindings = self._bind_unless_pinned_elsewhere(request, n)
        return Bindings() if verdict else bindings

    def possible(self, claims: PodClaims) -> NDArray[np.bool_]:
        """Return which nodes can take a pod with these claims as long as every volume is free; bool[N]."""
        mask: NDArray[np.bool_] = self._bound_verdicts(self._request_for_bound(claims.bound)) == 0
        for claim in claims.unbound:
            provisionable = provisioning_verdicts(self._cluster, claim.requirements) == 0
            if claim.selected != ANY_NODE:
                selected = np.zeros(self._cluster.n_nodes, dtype=np.bool_)
                if claim.selected >= 0:
                    selected[claim.selected] = True
                mask = mask & provisionable & selected
                continue
            free_volumes = self._nothing_assumed.free_volumes(claim.requirements)
            mask = mask & (provisionable | self._nodes_with_volume(claim, free_volumes))
        return mask

    def _nodes_with_volume(self, claim: Unbound, free_volumes: FreeVolumes) -> NDArray[np.bool_]:
        """Return the nodes that have a volume for a claim, ignoring the pod's other claims; bool[N]."""
        if claim.reserved is not None:
            return self._claims.storage.nodes_of(claim.reserved)
        return free_volumes.n_accessible_groups > 0

    def _request_for_bound(self, bound: Sequence[int]) -> BindingRequest:
        """Return the request of a pod that has only these bound volumes."""
        accessible: list[NDArray[np.bool_]] = []
        for v in bound:
            if v == MISSING:
                return BindingRequest(accessible, VOLUME_MISSING)
            accessible.append(self._claims.accessible_nodes(v))
        return BindingRequest(accessible)

    def _bound_verdicts(self, request: BindingRequest) -> NDArray[np.uint8]:
        """Filter every node by the bound and assumed volumes; the first failing volume gives the verdict."""
        passes = reduce(np.logical_and, request.accessible or [self._all_nodes])
        if request.missing:
            return np.where(passes, VOLUME_MISSING, INACCESSIBLE).astype(np.uint8)
        return (~passes).view(np.uint8)  # `INACCESSIBLE` is 1

    def _bind_unless_pinned_elsewhere(self, request: BindingRequest, n: int) -> tuple[int, Bindings]:
        """Return the verdict and the bindings of the unbound claims on any node n."""
        if request.node != ANY_NODE and (request.node != n or request.split):
            return NO_VOLUME, Bindings()
        return self._bind(request, n)

    def _bind(self, request: BindingRequest, n: int) -> tuple[int, Bindings]:
        """Return the verdict and the bindings on node n, which must be the node of any pinned claims."""
        bound: list[tuple[str, int]] = []
        to_provision = list(request.pinned)
        chosen: set[int] = set()
        for claim, free_volumes in request.unmatched:
            v = self._choose(claim, free_volumes, chosen, n)
            if v is None:
                to_provision.append(claim)
            else:
                chosen.add(v)
                bound.append((claim.key, v))
        for claim in to_provision:
            failure = int(provisioning_verdicts(self._cluster, claim.requirements)[n])
            if failure:
                return failure, Bindings()
        return 0, Bindings(tuple(bound), tuple(claim.key for claim in to_provision))

    def _choose(self, claim: Unbound, free_volumes: FreeVolumes, chosen: set[int], n: int) -> int | None:
        """Return the volume that a claim takes on node n, other than those `chosen` for earlier claims."""
        if claim.reserved is not None:
            v = claim.reserved
            return v if v not in chosen and self._claims.storage.nodes_of(v)[n] else None
        if not free_volumes.n_accessible_groups[n]:
            return None
        rank = self._volumes.rank
        best: int | None = None
        for g in self._volumes.groups_on(n):
            free = next((v for v in free_volumes.groups.get(g, ()) if v not in chosen), None)
            if free is not None and (best is None or rank[free] < rank[best]):
                best = free
        return best


@cached(Dependency.STRUCTURE)
def binder_of(cluster: Cluster) -> Binder:
    """Return the binder of a cluster."""
    return Binder(cluster)
