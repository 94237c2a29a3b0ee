"""Enumerate every allocation that a pod's claims could get on a node, under any allocator.

Device properties come from the API objects, and current usage from the framework's state. An allocation is
valid if `framework.dra.checker` accepts it; neither the allocator nor an encoder is used. Equivalent devices
(same slice, content and taints) are used in order, starting with the first free one.
"""

from itertools import combinations_with_replacement, product

from kubestow.framework.dra import checker_capacity
from kubestow.framework.dra.allocation import allocation_from_document
from kubestow.framework.dra.capacity import capacities, consumption
from kubestow.framework.dra.checker import Checker, NewAllocation
from kubestow.framework.dra.extended import (
    claim_for,
    device_backed_resources,
    mapped_resources,
    nodes_with_allocatable,
)
from kubestow.framework.dra.index import device_index
from kubestow.models.kubernetes.quantity import format_quantity


class AllocationEnumerator:
    """The allocations of a cluster's claims."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.index = device_index(cluster)
        self._checker = Checker(cluster.snapshot)
        self._published = self._checker.devices
        self._device_list_cache = {}
        self._consumption_cache = {}
        if self.index is not None:
            _ = self.index.specs  # puts taints on the devices
            devices = self.index.inventory.devices
            self._device = {}
            for device in sorted(devices, key=lambda d: d.slice.generation):
                self._device[device.id] = device
            self._signatures = {d.id: self._signature(d) for d in devices}

    def of(self, state, pod, node):
        """Return every way to allocate a pod's unallocated claims on a node.

        Each way maps claims to allocations. A pod that needs no devices has exactly one, the empty mapping.
        """
        if self.index is None or state.claims is None or not self.index.needs_devices(pod):
            return [{}]
        unallocated = {
            c.key: self.index.claims[c.key].spec.devices
            for c in self.index.claims_of(pod)
            if c.key not in state.claims.allocations
        }
        resources = {
            name: mapped_resources(self.cluster)[name]
            for name in device_backed_resources(self.cluster, pod)
            if not nodes_with_allocatable(self.cluster, name)[node]
        }
        if resources:
            info = self.cluster.pods[pod]
            unallocated[f"{info.key}-extended-resources"] = claim_for(info.pod, resources)
        options = [self._of_claim(state, key, claim, node) for key, claim in unallocated.items()]
        candidates = (dict(zip(unallocated, chosen, strict=True)) for chosen in product(*options))
        return [
            new_allocations for new_allocations in candidates if self._is_feasible(state, new_allocations)
        ]

    # -- one claim --

    def _of_claim(self, state, key, claim, node):
        """Return the allocations of one claim on its own, from devices that no other claim holds."""
        allocations = []
        for results in self._device_lists(state, claim, node):
            documents = [self._document(k, *result) for k, result in enumerate(results)]
            allocation = allocation_from_document(
                documents, self._device.__getitem__, self.cluster.node_names[node]
            )
            if not self._is_in_use(state, allocation):
                allocations.append(allocation)
        return [self._with_unique_share_ids(key, allocation) for allocation in allocations]

    def _device_lists(self, state, claim, node):
        """Return the device lists that selectors, taints and constraints allow.

        Each entry of a list is (request name, device request, device id).
        """
        key = (claim.model_dump_json(), node, self._share_usage_key(state, claim))
        if key not in self._device_list_cache:
            choices = [self._of_request(state, request, node) for request in claim.requests]
            lists = [sum(chosen, ()) for chosen in product(*choices)]
            self._device_list_cache[key] = [
                results for results in lists if self._is_valid(claim, results, node)
            ]
        return self._device_list_cache[key]

    def _of_request(self, state, request, node):
        alternatives = [(request.name, request.exactly)] if request.exactly is not None else []
        alternatives += [(f"{request.name}/{item.name}", item) for item in request.first_available]
        for name, device_request in alternatives:
            eligible = [
                id_
                for id_, served in self._published.accessible(self._node(node)).items()
                if self._published.matches(device_request, served)
                and checker_capacity.has_capacities(device_request, served)
            ]
            if device_request.allocation_mode == "All":
                eligible = [
                    id_
                    for id_ in eligible
                    if not self._shared(id_) or self._has_capacity(state, device_request, id_)
                ]
                yield tuple((name, device_request, id_) for id_ in eligible)
            else:
                for chosen in combinations_with_replacement(eligible, device_request.count):
                    if all(chosen.count(id_) == 1 or self._shared(id_) for id_ in chosen):
                        yield tuple((name, device_request, id_) for id_ in chosen)

    def _is_valid(self, claim, results, node):
        """Whether the checker accepts these devices for a claim when nothing else is allocated."""
        if not results:
            return False
        if any(self._amounts(device_request, id_) is None for _, device_request, id_ in results):
            return False
        documents = [self._document(k, *result) for k, result in enumerate(results)]
        name = self.cluster.node_names[node]
        allocation = allocation_from_document(documents, self._device.__getitem__, name)
        new = NewAllocation("x/y", claim, allocation, name)
        return not any(True for _ in self._checker.faults([new]))

    def _document(self, k, request, device_request, id_):
        document = {"request": request, "driver": id_[0], "pool": id_[1], "device": id_[2]}
        if getattr(device_request, "admin_access", False):
            document["adminAccess"] = True
        if self._shared(id_):
            document["shareID"] = str(k)
            amounts = self._amounts(device_request, id_)
            document["consumedCapacity"] = {n: format_quantity(amount) for n, amount in amounts.items()}
        return document

    def _with_unique_share_ids(self, key, allocation):
        """Prefix the share ids of an allocation with the claim's key, to make them unique."""
        results = tuple(
            type(r)(r.request, r.id, r.admin, f"{key} {r.share}" if r.share else "", r.consumed)
            for r in allocation.results
        )
        return type(allocation)(results, allocation.selector)

    def _amounts(self, device_request, id_):
        requested = device_request.capacity.requests if device_request.capacity is not None else {}
        key = id_, tuple(requested.items())
        if key not in self._consumption_cache:
            self._consumption_cache[key] = consumption(self._device[id_].spec, id_[0], requested)
        return self._consumption_cache[key]

    # -- usage by other claims --

    def _shared(self, id_):
        return self._published.allows_shares(self._device[id_].spec)

    def _has_capacity(self, state, device_request, id_):
        """Whether a shared device has enough left."""
        amounts = self._amounts(device_request, id_)
        if amounts is None:
            return False
        used = state.claims.consumed(self._device[id_].identity)
        capacity = capacities(self._device[id_].spec, id_[0])
        return all(used.get(name, 0) + amount <= capacity[name].value for name, amount in amounts.items())

    def _share_usage_key(self, state, claim):
        """Return a cache key for the shared devices that a request for all devices would count."""
        alternatives = [
            device_request
            for r in claim.requests
            for device_request in (r.exactly, *r.first_available)
            if device_request
        ]
        if not any(device_request.allocation_mode == "All" for device_request in alternatives):
            return ()
        shared = [device.identity for id_, device in self._device.items() if self._shared(id_)]
        return tuple(tuple(state.claims.consumed(identity).items()) for identity in shared)

    def _is_in_use(self, state, allocation):
        return any(
            not result.admin and state.claims.in_use(self._device[result.id].identity)
            for result in allocation.results
        )

    def _is_feasible(self, state, new_allocations):
        """Whether the allocations fit together in this state, and use equivalent devices in order."""
        if not new_allocations:
            return True
        in_use = state.claims.allocations
        all_allocations = {**in_use, **new_allocations}
        if list(checker_capacity.faults(self._published, all_allocations, list(new_allocations))):
            return False
        return self._are_compatible(state, new_allocations) and self._in_order(state, new_allocations)

    def _are_compatible(self, state, new_allocations):
        """Whether a pod's claims are compatible with each other, with `adminAccess` counted as any other.

        A request with `adminAccess` takes nothing from other pods' claims, but the capacity that it asks for
        must be free. A device that it received is not given to a later claim of the same pod.
        """
        seen, shares, partitions = set(), {}, []
        for allocation in new_allocations.values():
            for result in allocation.results:
                device = self._device[result.id]
                if not self._shared(result.id):
                    if result.id in seen and not result.admin:
                        return False
                    seen.add(result.id)
                else:
                    for name, amount in result.consumed:
                        shares.setdefault((result.id, name), []).append(amount)
                if device.identity not in partitions or not self._shared(result.id):
                    partitions.append(device.identity)
        for (id_, name), amounts in shares.items():
            used = state.claims.consumed(self._device[id_].identity).get(name, 0)
            if used + sum(amounts) > capacities(self._device[id_].spec, id_[0])[name].value:
                return False
        counters = self.index.inventory.counters
        for value, consumers in zip(counters.values, counters.consumers, strict=True):
            in_use = {i for i in consumers if state.claims.is_held(i)}
            # a device that is held and given to `adminAccess` as well counts twice, unless it is shared
            shared = {d.identity for id_, d in self._device.items() if self._shared(id_)}
            added = [consumers[i] for i in partitions if i in consumers and not (i in in_use and i in shared)]
            if added and sum(consumers[i] for i in in_use) + sum(added) > value:
                return False
        return True

    def _in_order(self, state, new_allocations):
        """Whether equivalent devices are used in order, starting with the first free one."""
        free = {}
        for id_, signature in self._signatures.items():
            if not self._shared(id_) and not state.claims.in_use(self._device[id_].identity):
                free.setdefault(signature, []).append(id_)
        for allocation in new_allocations.values():
            for result in allocation.results:
                if result.admin or self._shared(result.id):
                    continue
                if free[self._signatures[result.id]].pop(0) != result.id:
                    return False
        return True

    def _signature(self, device):
        """Return the properties that distinguish a device from others in its slice."""
        spec = device.spec.model_copy(update={"name": ""})
        taints = tuple((t.key, t.value, t.effect) for t in device.taints)
        return device.slice.number, spec.model_dump_json(), taints

    def _node(self, n):
        return self.cluster.nodes[n]
