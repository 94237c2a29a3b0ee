"""Add device allocation to the independent Boolean model.

The constraints link each claim's devices to the node of its pod, and limit the use of each device, capacity
and counter. They follow the allocation checker (`framework.dra.checker`) and its view of the devices
(`framework.dra.checker_view`), not the allocator. An allocation in the input keeps its devices until the
claim is released.

A *row* is a linear constraint. A *choice* is one way to satisfy a device request (`claim.RequestChoice`), and
a device's `users` are the pairs of a claim and a choice name that may take it. A *share* is a part of a
device that allows multiple allocations. A *counter* is a capacity that the partitions of a device have in
common (KEP-4815).
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING

from ....framework.dra.capacity import capacities
from ....framework.dra.checker_view import NodeAccess, PublishedDevices
from ....framework.dra.extended import claim_for, device_backed_resources, served_resources
from ....framework.dra.index import device_index
from ....framework.dra.pod_claims import UnusableClaimError
from .claim import ClaimVariables

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ortools.sat.python import cp_model

    from ....framework.dra.allocation import DeviceResult
    from ....framework.dra.checker_view import Id, PublishedDevice
    from ....framework.dra.index import DeviceIndex
    from ....framework.dra.state import ClaimState
    from ....models.kubernetes import resource_api as api
    from .model import BooleanModel, Linear

    # The key of a shared counter, and the amounts of it that devices consume.
    type CounterKey = tuple[str, ...]
    type Consumers = list[tuple[Fraction, Id]]


def add_devices(booleans: BooleanModel) -> list[ClaimVariables]:
    """Add the device constraints to the model; return the variables of each claim of a pending pod."""
    index, claims = device_index(booleans.cluster), booleans.start.claims
    if index is None or claims is None:
        return []
    return _DeviceRows(booleans, index, claims).add()


class _DeviceRows:
    """Builds the device constraints of one round."""

    def __init__(self, booleans: BooleanModel, index: DeviceIndex, claims: ClaimState) -> None:
        snapshot = booleans.cluster.snapshot
        self._booleans, self._index, self._claims = booleans, index, claims
        self._devices = PublishedDevices(snapshot)
        self._access = NodeAccess({node.name: node for node in snapshot.nodes})
        self._released = {key: self._release_variable(key) for key in claims.allocations}
        self._published: dict[Id, PublishedDevice] = {}
        for node in snapshot.nodes:
            self._published.update(self._devices.accessible(node))

    def add(self) -> list[ClaimVariables]:
        claims = [*self._claims_of_pods(), *self._extended_resource_claims()]
        for id_, published in self._published.items():
            users = [(claim, name) for claim in claims for name in claim.choices_for(id_)]
            if self._devices.allows_shares(published.device):
                self._add_share_rows(published, users)
            else:
                self._add_exclusive_rows(id_, users)
        if self._devices.partitions_enabled:
            self._add_counter_rows(claims)
        return claims

    # -- claims --

    def _release_variable(self, key: str) -> Linear:
        """Return an expression that is 1 if a claim's existing allocation is released.

        That requires the eviction of all its running consumers. A claim that has no running consumer can be
        released only if it is *idle*, that is, unreserved or reserved for only one pending pod.
        """
        booleans = self._booleans
        consumers = self._claims.reserved.get(key, frozenset())
        pending = frozenset(booleans.cluster.pending)
        # A consumer is a pod's index, or the name of something else, which can never be evicted.
        victims = [v for v in consumers if isinstance(v, int) and v in booleans.evicted]
        has_permanent_consumer = any(c not in pending and c not in booleans.evicted for c in consumers)
        if has_permanent_consumer:
            return 0
        if not victims and not self._claims.is_idle(key):
            return 0
        released = booleans.model.new_bool_var(f"{key} is given back")
        for v in victims:
            booleans.model.add(released <= booleans.evicted[v])
        return released

    def _claims_of_pods(self) -> Iterator[ClaimVariables]:
        """Yield the variables of each claim of a pending pod, and link them to the pods' placements."""
        booleans, index = self._booleans, self._index
        users: dict[str, list[int]] = {}
        for i in booleans.cluster.pending:
            if not index.needs_devices(i):
                continue
            try:
                for reference in index.claims_of(i):
                    users.setdefault(reference.key, []).append(i)
            except UnusableClaimError:
                booleans.model.add(booleans.placed([i]) == 0)
        for key, pods in users.items():
            # These expressions are 0 or 1. A claim without an allocation counts as released.
            released = self._released.get(key, 1)
            claim = ClaimVariables(booleans, self._devices, key, index.claims[key].spec.devices, pods)
            newly_allocated = sum(claim.on_node.values())
            if self._is_refused(key):
                booleans.model.add(newly_allocated <= 0)
            else:
                booleans.model.add(newly_allocated <= released)
            accessible_nodes = self._nodes_with_allocated_devices(key)
            # A placed pod needs a new allocation, or the existing one if its node can access that.
            for i in pods:
                for n in booleans.nodes_of(i):
                    can_use_existing = (1 - released) if n in accessible_nodes else 0
                    booleans.model.add(booleans.placement[i, n] <= newly_allocated + can_use_existing)
            if len(pods) > 1:
                self._require_access_for_all(claim, pods)
            yield claim

    def _is_refused(self, key: str) -> bool:
        """Whether the allocator rejects a claim without a search."""
        spec = self._index.spec(key)
        alternatives = (alternative for request in spec.requests for alternative in request.alternatives)
        if spec.constraint_error is not None:  # an empty or feature-gated constraint
            return True
        for alternative in alternatives:
            class_is_missing = alternative.selection is None
            if class_is_missing or alternative.error is not None:
                return True
        return False

    def _nodes_with_allocated_devices(self, key: str) -> frozenset[int]:
        """Return the nodes that can access the devices that a claim has in the input."""
        allocation = self._claims.allocations.get(key)
        if allocation is None:
            return frozenset()
        accessible = self._index.accessible_nodes(allocation)
        return frozenset(
            n for n in range(self._booleans.cluster.n_nodes) if accessible is None or accessible[n]
        )

    def _require_access_for_all(self, claim: ClaimVariables, pods: list[int]) -> None:
        """Require that every pod of a claim is on a node that can access its devices."""
        booleans = self._booleans
        nodes = {n for i in pods for n in booleans.nodes_of(i)}
        for (_, id_), n_uses in claim.uses.items():
            nodes_with_access = self._access.with_access(self._published[id_])
            for n in nodes:
                if booleans.cluster.node_names[n] not in nodes_with_access:
                    for i in pods:
                        if (i, n) in booleans.placement:
                            booleans.model.add(n_uses == 0).only_enforce_if(booleans.placement[i, n])

    def _extended_resource_claims(self) -> Iterator[ClaimVariables]:
        """Yield the claims that the scheduler generates for extended resources.

        Which of a pod's extended resources come from devices, rather than from the node's allocatable,
        depends on the node. The pod gets one possible claim for each set of nodes that agree in this.
        """
        booleans, cluster = self._booleans, self._booleans.cluster
        for i in cluster.pending:
            info = cluster.pods[i]
            if not device_backed_resources(cluster, i) or not self._index.needs_devices(i):
                continue
            if self._index.extended_claim(i) is not None:
                continue  # A claim left over from an earlier attempt is not modelled.
            nodes_by_resources: dict[tuple[tuple[str, str], ...], list[int]] = {}
            for n in booleans.nodes_of(i):
                resources = tuple(sorted(served_resources(cluster, i, n).items()))
                nodes_by_resources.setdefault(resources, []).append(n)
            for resources, nodes in nodes_by_resources.items():
                if resources:
                    key, spec = f"{info.key}-extended-resources", claim_for(info.pod, dict(resources))
                    claim = ClaimVariables(booleans, self._devices, key, spec, [i], nodes)
                    for n in nodes:
                        booleans.model.add(booleans.placement[i, n] == claim.on_node[n])
                    yield claim

    # -- devices --

    def _holders(self, id_: Id, *, shares: bool) -> Iterator[tuple[str, DeviceResult]]:
        """Yield the key and result of each claim that holds a device in the input, without admin access.

        `shares` selects the claims that hold a share of it, rather than the whole device.
        """
        for key, allocation in self._claims.allocations.items():
            for result in allocation.results:
                is_share = bool(result.share) and self._devices.sharing_enabled
                if tuple(result.id) == id_ and not result.admin and is_share == shares:
                    yield key, result

    def _add_exclusive_rows(self, id_: Id, users: list[tuple[ClaimVariables, str]]) -> None:
        """Allocate an exclusive device to at most one claim."""
        model = self._booleans.model
        # Within one claim, a device serves at most one request, even with admin access.
        distinct_claims = dict.fromkeys(claim for claim, _ in users)
        for claim in distinct_claims:
            model.add(sum(claim.uses[name, id_] for name in claim.choices_for(id_)) <= 1)
        uses = [claim.uses[name, id_] for claim, name in users if not claim.choices[name].admin]
        if uses:
            model.add_at_most_one(uses)
            for key, _ in self._holders(id_, shares=False):
                model.add(sum(uses) <= self._released[key])

    def _add_share_rows(self, published: PublishedDevice, users: list[tuple[ClaimVariables, str]]) -> None:
        """Limit the shares of a device to its capacities."""
        booleans, id_ = self._booleans, published.id
        uses = [
            (claim.uses[name, id_], claim.choices[name])
            for claim, name in users
            if not claim.choices[name].admin
        ]
        # A claim that holds the whole device must be released before any share is allocated.
        for key, _ in self._holders(id_, shares=False):
            for n_uses, choice in uses:
                booleans.model.add(n_uses <= choice.max_uses * self._released[key])
        existing_shares = list(self._holders(id_, shares=True))
        for capacity_name, capacity in capacities(published.device, published.driver).items():
            consumed = [(dict(result.consumed).get(capacity_name), key) for key, result in existing_shares]
            retained = [(amount, 1 - self._released[key]) for amount, key in consumed if amount]
            new = [(choice.amounts[id_][capacity_name], n_uses) for n_uses, choice in uses]
            if new:
                # The existing allocations may exceed the capacity already, and stay valid.
                limit = max(capacity.value, sum(amount for amount, _ in retained))
                booleans.at_most([*retained, *new], limit)

    def _add_counter_rows(self, claims: list[ClaimVariables]) -> None:
        """Limit the consumption of shared counters, counting each used device once.

        A claim with admin access must fit beside the retained allocations, but does not use up counters for
        other claims. Each such claim therefore has a row of its own.
        """
        booleans, model = self._booleans, self._booleans.model
        totals, consumers = _counters_of(self._devices.slices)
        ids = {id_ for devices in consumers.values() for _, id_ in devices}
        used = {id_: model.new_bool_var(f"{'/'.join(id_)} is used") for id_ in ids}
        retained: dict[Id, cp_model.IntVar] = {}  # whether an allocation of the input still holds the device
        for id_ in ids:
            for key, _ in (*self._holders(id_, shares=False), *self._holders(id_, shares=True)):
                if id_ not in retained:
                    retained[id_] = model.new_bool_var(f"{'/'.join(id_)} is kept")
                model.add(retained[id_] >= 1 - self._released[key])
                model.add(retained[id_] <= used[id_])
            for claim in claims:
                for name in claim.choices_for(id_):
                    choice = claim.choices[name]
                    if not choice.admin:
                        model.add(claim.uses[name, id_] <= choice.max_uses * used[id_])
        admin_claims = [claim for claim in claims if any(choice.admin for choice in claim.choices.values())]
        for counter, devices in consumers.items():
            limit = totals.get(counter, Fraction(0))
            retained_terms = [(amount, retained[id_]) for amount, id_ in devices if id_ in retained]
            # The existing allocations may exceed the counter already, and stay valid.
            limit = max(limit, sum((amount for amount, _ in retained_terms), Fraction(0)))
            booleans.at_most([(amount, used[id_]) for amount, id_ in devices], limit)
            for claim in admin_claims:
                # All of the claim's devices must fit together, with admin access or not. Shared devices are
                # left out, because their counters are consumed only once, however many shares are taken.
                admin_terms = [
                    (amount, claim.uses[name, id_])
                    for amount, id_ in devices
                    for name in claim.choices_for(id_)
                    if not self._devices.allows_shares(self._published[id_].device)
                ]
                booleans.at_most([*retained_terms, *admin_terms], limit)


def _counters_of(
    slices: Iterable[api.ResourceSlice],
) -> tuple[dict[CounterKey, Fraction], dict[CounterKey, Consumers]]:
    """Return each counter's value, and the devices that consume it, with their amounts."""
    totals: dict[CounterKey, Fraction] = {}
    consumers: dict[CounterKey, Consumers] = {}
    for item in slices:
        spec = item.spec
        pool = (spec.driver, spec.pool.name, str(spec.pool.generation))
        # Counters are local to a slice that has both devices and counters, and otherwise shared by its pool.
        scope = (*pool, item.name) if spec.devices and spec.shared_counters else pool
        for counter_set in spec.shared_counters:
            for name, value in counter_set.counters.items():
                totals[*scope, counter_set.name, name] = value.value
        for device in spec.devices:
            for consumed in device.consumes_counters:
                for name, value in consumed.counters.items():
                    id_ = (spec.driver, spec.pool.name, device.name)
                    consumers.setdefault((*scope, consumed.counter_set, name), []).append((value.value, id_))
    return totals, consumers
