"""Enumerate the device allocations of a pod's claims on a node, for the exhaustive search.

Every allocation that `framework.dra.checker` accepts counts, not only the one that kube-scheduler's allocator
would choose. Only simple cases are supported: unshared claims for exact numbers of whole devices, in a round
where no existing allocation can be released.
"""

from __future__ import annotations

from itertools import chain, combinations, islice, product
from typing import TYPE_CHECKING

from ...framework.dra.allocation import Allocation, allocation_from_document
from ...framework.dra.checker import Checker, NewAllocation
from ...framework.dra.index import device_index
from ...framework.dra.pod_claims import UnusableClaimError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.kubernetes import resource_api as api

MAX_ALLOCATIONS = 2_000
"""The maximum number of allocations that are tried for one pod on one node."""


class TooManyAllocations(Exception):
    """There are too many allocations to check."""


class AllocationEnumerator:
    """Enumerates the possible allocations for the claims of pending pods."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._index = device_index(cluster)
        self._checker = Checker(cluster.snapshot)

    def covers(self, state: State, victims: Collection[int]) -> bool:
        """Whether all claims of the round are of a supported kind.

        Parameters
        ----------
        victims : collection of int
            The running pods that may leave.
        """
        pods, claims = self._cluster.pods, state.claims
        with_claims = [i for i in self._cluster.pending if pods[i].pod.spec.resource_claims]
        if not with_claims:
            return True
        if self._index is None or claims is None:
            return False
        for key in claims.allocations:  # each existing allocation needs a consumer that never leaves
            remaining = (c for c in claims.reserved.get(key, ()) if isinstance(c, int) and c not in victims)
            if not any(state.node_of[c] >= 0 for c in remaining):
                return False
        devices = (device for item in self._checker.devices.slices for device in item.spec.devices)
        if any(device.allow_multiple_allocations for device in devices):
            return False
        claim_keys: list[str] = []
        for i in with_claims:
            try:
                pod_claims = self._index.claims_of(i)
            except UnusableClaimError:  # no filter lets such a pod pass
                continue
            if any(claim.group for claim in pod_claims):
                return False
            claim_keys += (claim.key for claim in pod_claims)
        all_unallocated = all(
            not claims.reserved.get(key) and key not in claims.allocations for key in claim_keys
        )
        return (
            all_unallocated
            and len(claim_keys) == len(set(claim_keys))
            and all(self._is_exact(key) for key in claim_keys)
        )

    def of(self, state: State, pod: int, node: int) -> Iterator[dict[str, Allocation]]:
        """Yield each way to allocate all of a pod's claims on a node, as allocations by claim key.

        A pod without claims has one way, the empty dict.

        Raises
        ------
        TooManyAllocations
            After `MAX_ALLOCATIONS` combinations.
        """
        index, claims = self._index, state.claims
        if index is None or claims is None or not index.needs_devices(pod):
            yield {}
            return
        name = self._cluster.node_names[node]
        specs = {claim.key: index.claims[claim.key].spec.devices for claim in index.claims_of(pod)}
        options = [list(islice(self._of_claim(claim, node), MAX_ALLOCATIONS + 1)) for claim in specs.values()]
        for number, chosen in enumerate(product(*options)):
            if number == MAX_ALLOCATIONS:
                raise TooManyAllocations
            allocations = dict(zip(specs, chosen, strict=True))
            new = [
                NewAllocation(key, specs[key], allocation, name) for key, allocation in allocations.items()
            ]
            if not any(True for _ in self._checker.faults(new, claims.allocations)):
                yield allocations

    def _is_exact(self, key: str) -> bool:
        assert self._index is not None
        requests = self._index.claims[key].spec.devices.requests
        return all(
            (exact := item.exactly) is not None
            and exact.allocation_mode == "ExactCount"
            and not exact.admin_access
            for item in requests
        )

    def _of_claim(self, claim: api.DeviceClaim, node: int) -> Iterator[Allocation]:
        """Yield a claim's possible allocations on a node, even of devices that are in use."""
        assert self._index is not None
        device_of = {device.id: device for device in self._index.inventory.devices}
        accessible = self._checker.devices.accessible(self._cluster.snapshot.nodes[node])

        def options_of(request: api.DeviceRequest) -> Iterator[tuple[dict[str, str], ...]]:
            """Return each set of devices that can serve a request, as rows of an allocation's document."""
            exact = request.exactly
            assert exact is not None
            matching = [
                {"request": request.name, "driver": driver, "pool": pool, "device": name}
                for (driver, pool, name), device in accessible.items()
                if self._checker.devices.matches(exact, device)
            ]
            # `product` reads its arguments completely, and 8 of 64 devices make billions of sets.
            return islice(combinations(matching, exact.count), MAX_ALLOCATIONS + 1)

        for option_of_each_request in product(*map(options_of, claim.requests)):
            rows = list(chain.from_iterable(option_of_each_request))
            yield allocation_from_document(rows, device_of.__getitem__, self._cluster.node_names[node])
