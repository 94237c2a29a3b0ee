"""ResourceClaims in the exhaustive search: equivalent pods, deallocation and equivalent states.

A claim is private if only one pod names it, and it is neither allocated nor reserved in the input. Pods that
differ only in private claims with equal requests form one class, so it does not matter which of them gets
which devices.
"""

from kubestow.framework.dra.index import device_index
from kubestow.framework.dra.pod_claims import UnusableClaimError
from kubestow.framework.index.signature import signature
from kubestow.framework.volumes.signature import VolumeSignatures
from support.oracle.allotments import extended_claim_key


class Devices:
    """Answers the search's questions about claims. A claim is identified by its key, "namespace/name"."""

    def __init__(self, cluster, state):
        self.cluster = cluster
        self.index = device_index(cluster) if state.claims is not None else None  # None: no claims
        self.private_claims = {} if self.index is None else self._find_private_claims(state)
        # Signatures are numbered, so that classes can be sorted.
        numbers = {}
        self._class_number = {
            i: numbers.setdefault(self._signature(i), len(numbers)) for i in cluster.pending
        }

    def _find_private_claims(self, state):
        """Return the claim keys of each pending pod that has claims, all of them private."""
        users_by_claim = {}
        for info in self.cluster.pods:
            for entry in info.pod.spec.resource_claims:
                claim_key = f"{info.namespace}/{entry.resource_claim_name}"
                users_by_claim.setdefault(claim_key, []).append(info.index)

        def is_private(claim, i):
            return (
                users_by_claim.get(claim.key) == [i]
                and not claim.group  # a pod group's claim belongs to all members
                and claim.key not in state.claims.allocations
                and not state.claims.reserved.get(claim.key)
            )

        private_claims = {}
        for i in self.cluster.pending:
            claims = self._claims_of(i)
            every_entry_has_claim = len(claims) == len(self.cluster.pods[i].pod.spec.resource_claims)
            if claims and every_entry_has_claim and all(is_private(claim, i) for claim in claims):
                private_claims[i] = [claim.key for claim in claims]
        return private_claims

    def _claims_of(self, i):
        """Return the claims of pod i, or none if the pod has to wait for one, such as a missing claim."""
        try:
            return self.index.claims_of(i)
        except UnusableClaimError:
            return ()

    def equivalence_key(self, i):
        """Return a number that is equal for interchangeable pending pods."""
        return self._class_number[i]

    def _signature(self, i):
        """Return what distinguishes a pod: its usual class, but with private claims compared by content."""
        info = self.cluster.pods[i]
        if i not in self.private_claims:
            return info.cls
        specs = tuple(self.index.claims[key].spec.model_dump_json() for key in self.private_claims[i])
        # `count_class` is equal for pods that no selector of a constraint tells apart.
        return info.count_class, signature(info, VolumeSignatures(self.cluster).of(i), specs)

    def idle_claims(self, state):
        """Return the keys of the allocated claims that the scheduler may deallocate.

        Such a claim is unreserved or reserved only for one pending pod, and some profile deallocates it.
        """
        if self.index is None:
            return []

        def is_idle(claim_key):
            consumers = state.claims.reserved.get(claim_key, frozenset())
            are_pending = all(i in self.cluster.pending and state.node_of[i] < 0 for i in consumers)
            return len(consumers) <= 1 and are_pending

        return [key for key in state.claims.allocations if self._profile_deallocates(key) and is_idle(key)]

    def _profile_deallocates(self, claim_key):
        """Whether the PostFilter of DynamicResources, which deallocates claims, runs for a user of the claim.

        If no pending pod names the claim, any profile with that PostFilter is enough.
        """
        cluster = self.cluster
        users = [i for i in cluster.pending if any(claim.key == claim_key for claim in self._claims_of(i))]
        profiles = [cluster.profiles[cluster.pods[i].scheduler] for i in users] or cluster.profiles.values()
        needed_points = ("pre_filter", "filter", "post_filter")
        return any(
            all("DynamicResources" in profile.points[point] for point in needed_points)
            for profile in profiles
        )

    def allocated_devices(self, state):
        """Return the devices of each allocated claim, as a hashable value."""
        if self.index is None:
            return ()
        allocations = state.claims.allocations
        return tuple(sorted((key, _without_share_ids(allocation)) for key, allocation in allocations.items()))

    def state_key(self, state, placed, new_allocations):
        """Return the volume bindings and allocations as a hashable value.

        States that differ only by a permutation of equivalent private claims get the same value. The
        implicit claim for a pod's extended resources counts as private.
        """
        volumes = () if state.volumes is None else state.volumes.bindings()
        if self.index is None:
            return volumes
        private = {claim_key for claim_keys in self.private_claims.values() for claim_key in claim_keys}
        private |= {extended_claim_key(self.cluster.pods[i]) for i in placed}
        other_allocations = sorted(
            (claim_key, _without_share_ids(allocation))
            for claim_key, allocation in state.claims.allocations.items()
            if claim_key not in private
        )
        other_reservations = sorted(
            (claim_key, tuple(sorted(map(str, consumers))))
            for claim_key, consumers in state.claims.reserved.items()
            if claim_key not in private
        )
        # Private claims are listed by their pod's class and node, so that the pod's name does not matter.
        private_allocations = []
        for i, n in placed.items():
            claim_keys = [*self.private_claims.get(i, ()), extended_claim_key(self.cluster.pods[i])]
            devices = tuple(
                _without_share_ids(new_allocations[key]) for key in claim_keys if key in new_allocations
            )
            if devices:
                private_allocations.append((self._class_number[i], n, devices))
        return (
            volumes,
            tuple(other_allocations),
            tuple(other_reservations),
            tuple(sorted(private_allocations)),
        )


def _without_share_ids(allocation):
    """Return an allocation's devices as a hashable value. Share ids are arbitrary, so they are left out."""
    return tuple((r.request, r.id, r.admin, bool(r.share), r.consumed) for r in allocation.results)
