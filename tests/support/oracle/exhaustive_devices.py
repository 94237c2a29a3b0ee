"""ResourceClaims in the exhaustive search: equivalent pods, deallocation and equivalent states.

A claim is private if only one pod names it, and it is neither allocated nor reserved in the input. Pods that
differ only in private claims with equal requests form one class, so it does not matter which of them gets
which devices.
"""

from kubestow.framework.dra.index import device_index
from kubestow.framework.dra.pod_claims import ClaimProblem
from kubestow.framework.index.signature import signature
from kubestow.framework.volumes.signature import VolumeSignatures


class Devices:
    """The claims of a round."""

    def __init__(self, cluster, state):
        self.cluster = cluster
        self.index = device_index(cluster) if state.claims is not None else None
        self.private_claims = {} if self.index is None else self._find_private_claims(state)
        numbers = {}
        self._class_number = {
            i: numbers.setdefault(self._signature(i), len(numbers)) for i in cluster.pending
        }

    def _find_private_claims(self, state):
        users = {}
        for info in self.cluster.pods:
            for entry in info.pod.spec.resource_claims:
                users.setdefault(f"{info.namespace}/{entry.resource_claim_name}", []).append(info.index)
        private_claims = {}
        for i in self.cluster.pending:
            try:
                keys = [(claim.key, claim.group) for claim in self.index.claims_of(i)]
            except ClaimProblem:
                continue
            is_private = all(
                users.get(key) == [i]
                and not group
                and key not in state.claims.allocations
                and not state.claims.reserved.get(key)
                for key, group in keys
            )
            if keys and is_private and len(keys) == len(self.cluster.pods[i].pod.spec.resource_claims):
                private_claims[i] = [key for key, _ in keys]
        return private_claims

    def equivalence_key(self, i):
        """Return a number that is equal for interchangeable pending pods."""
        return self._class_number[i]

    def _signature(self, i):
        info = self.cluster.pods[i]
        if i not in self.private_claims:
            return info.cls
        specs = tuple(self.index.claims[key].spec.model_dump_json() for key in self.private_claims[i])
        return info.count_class, signature(info, VolumeSignatures(self.cluster).of(i), specs)

    def idle(self, state):
        """Return the allocated claims that are unreserved, or reserved only for one pending pod."""
        if self.index is None:
            return []
        idle_keys = []
        for key in state.claims.allocations:
            consumers = state.claims.reserved.get(key, frozenset())
            if not self._can_be_freed(key):
                continue
            if len(consumers) <= 1 and all(
                c in self.cluster.pending and state.node_of[c] < 0 for c in consumers
            ):
                idle_keys.append(key)
        return idle_keys

    def _can_be_freed(self, key):
        """Whether the PostFilter of DynamicResources, which deallocates claims, runs for a user of the claim.

        If no pending pod names the claim, any profile with that PostFilter is enough.
        """
        cluster = self.cluster
        profile_deallocates = {
            name: all(
                "DynamicResources" in p.points[point] for point in ("pre_filter", "filter", "post_filter")
            )
            for name, p in cluster.profiles.items()
        }
        users_of_claim = [i for i in cluster.pending if key in self._claim_keys(i)]
        return (
            any(profile_deallocates[cluster.pods[i].scheduler] for i in users_of_claim)
            if users_of_claim
            else any(profile_deallocates.values())
        )

    def _claim_keys(self, i):
        try:
            return {claim.key for claim in self.index.claims_of(i)}
        except ClaimProblem:
            return set()

    def held(self, state):
        """Return the devices of each allocated claim, as a hashable value."""
        if self.index is None:
            return ()
        return tuple(sorted((k, _without_share_ids(a)) for k, a in state.claims.allocations.items()))

    def key(self, state, placed, new_allocations):
        """Return the volume bindings and allocations as a hashable value.

        States that differ only by a permutation of equivalent private claims get the same value.
        """
        volumes = () if state.volumes is None else state.volumes.bindings()
        if self.index is None:
            return volumes
        private_keys = {key for keys in self.private_claims.values() for key in keys}
        private_keys |= {f"{self.cluster.pods[i].key}-extended-resources" for i in placed}
        shared_allocations = tuple(
            sorted(
                (k, _without_share_ids(a))
                for k, a in state.claims.allocations.items()
                if k not in private_keys
            )
        )
        reserved = tuple(
            sorted(
                (k, tuple(sorted(map(str, c))))
                for k, c in state.claims.reserved.items()
                if k not in private_keys
            )
        )
        equivalent = []
        for i, n in placed.items():
            keys = [*self.private_claims.get(i, ()), f"{self.cluster.pods[i].key}-extended-resources"]
            devices = tuple(
                _without_share_ids(new_allocations[key]) for key in keys if key in new_allocations
            )
            if devices:
                equivalent.append((self._class_number[i], n, devices))
        return volumes, shared_allocations, reserved, tuple(sorted(equivalent))


def _without_share_ids(allocation):
    return tuple((r.request, r.id, r.admin, bool(r.share), r.consumed) for r in allocation.results)
