"""The volume part of `State`: the volumes that placed pods use, and the round's bindings.

Only pods with claims, disks or in-tree volumes are followed; a cluster without any has no such part. `i` is a
pod's index, `n` a node's and `v` a volume's. The *assumed* bindings are those that the round has decided on.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING

from .assumed import AssumedBindings
from .attachments import Attached, Attachments, attachments_of
from .binding import Bindings, binder_of
from .claims import claims_of
from .pod_volumes import uses_of

if TYPE_CHECKING:
    from ..definitions.arrays import Ints
    from ..index.cluster import Cluster


class VolumeState:
    """Volumes held on nodes.

    Attributes
    ----------
    users : dict
        Claim's key to how many pods on nodes name it (not as an ephemeral volume).
    disks : dict
        Pod to its node, for pods with *disks*: inline volumes that can conflict with those of other pods.
    attached : dict
        For each attached volume (driver and handle), the number of pods that use it on each node.
    counts : dict
        Driver to int64[N]: how many volumes are attached, for pods or by a VolumeAttachment.
    assumed : AssumedBindings
    """

    __slots__ = (
        "_bindings_of",
        "_cluster",
        "_own_entries",
        "assumed",
        "attached",
        "counts",
        "disks",
        "users",
    )

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.users: dict[str, int] = {}
        self.disks: dict[int, int] = {}
        self.attached: dict[tuple[str, str], dict[int, int]] = {}
        self._own_entries: set[tuple[str, str]] | None = set()  # None while a copy shares all of `attached`
        attachments = attachments_of(cluster)
        self.counts: dict[str, Ints] = {
            driver: attachments.already_held(driver) for driver in attachments.limits
        }
        self.assumed = AssumedBindings(cluster)
        self._bindings_of: dict[int, Bindings] = {}

    @classmethod
    def of(cls, cluster: Cluster) -> VolumeState | None:
        """Return the state before any pod is placed; None if no pod has a relevant volume."""
        return cls(cluster) if uses_of(cluster).pods else None

    def place(self, i: int, n: int) -> None:
        """Add pod i on node n. If it was pending in the input, also bind its claims (Reserve)."""
        uses = uses_of(self._cluster).pods.get(i)
        if uses is None:
            return
        if self._binds(i):
            self._reserve(i, n)
        for key in {use.key for use in uses.named_claims}:
            self.users[key] = self.users.get(key, 0) + 1
        if uses.disks:
            self.disks[i] = n
        for volume in (attachments := attachments_of(self._cluster)).limited_volumes(i):
            self._attach(attachments, volume, n)

    def remove(self, i: int, n: int) -> None:
        """Remove pod i from node n. Claims that were bound when it was placed stay bound."""
        uses = uses_of(self._cluster).pods.get(i)
        if uses is None:
            return
        self._bindings_of.pop(i, None)
        for key in {use.key for use in uses.named_claims}:
            self.users[key] -= 1
        if uses.disks:
            del self.disks[i]
        for volume in (attachments := attachments_of(self._cluster)).limited_volumes(i):
            self._detach(attachments, volume, n)

    def take_back(self, i: int, n: int) -> None:
        """Undo the placement of pod i on node n, including its bindings."""
        applied = self._bindings_of.get(i)
        self.remove(i, n)
        if applied is not None:
            for key, v in applied.bound:
                self.assumed.release(key, v)
            for key in applied.provisioned:
                del self.assumed.provisioning_node_by_claim[key]

    def bindings(self) -> Hashable:
        """Return a key that is equal for states whose bindings so far affect later pods equally.

        Later pods care which volumes are taken. Which volume or node a claim has matters only if they can use
        that claim too.
        """
        assumed = self.assumed
        taken_volumes = frozenset(assumed.claim_by_volume)
        shared_bound = frozenset(
            (key, v) for key, v in assumed.volume_by_claim.items() if self._is_shared(key)
        )
        shared_provisioned = frozenset(
            (key, n) for key, n in assumed.provisioning_node_by_claim.items() if self._is_shared(key)
        )
        return taken_volumes, shared_bound, shared_provisioned

    def copy(self) -> VolumeState:
        """Return an independent copy."""
        other = type(self)(self._cluster)
        other.users = dict(self.users)
        other.disks = dict(self.disks)
        other.attached = self.attached  # the largest table, which `_own_users` copies if it must
        other._own_entries = self._own_entries = None  # noqa: SLF001
        other.counts = {driver: counts.copy() for driver, counts in self.counts.items()}
        other.assumed = self.assumed.copy()
        other._bindings_of = dict(self._bindings_of)  # noqa: SLF001 (another of this class)
        return other

    def extended(self, cluster: Cluster) -> VolumeState:
        """Return a copy for a cluster to which nodes or pending pods are appended."""
        other = self.copy()
        other._cluster = cluster  # noqa: SLF001 (another of this class)
        other.assumed = self.assumed.copy(cluster)
        other.counts = type(self)(cluster).counts
        for driver, counts in self.counts.items():
            other.counts[driver][: len(counts)] = counts
        return other

    def _is_shared(self, key: str) -> bool:
        return len(uses_of(self._cluster).users.get(key, ())) > 1

    def _binds(self, i: int) -> bool:
        """Whether placing pod i binds its claims: it is pending, and its profile binds volumes."""
        info = self._cluster.pods[i]
        profile = self._cluster.profiles.get(info.scheduler)
        return info.initial_node < 0 and profile is not None and profile.binds_volumes

    def _reserve(self, i: int, n: int) -> None:
        """Assume the bindings of pod i's claims on node n, and remember the new ones for `take_back`."""
        claims = claims_of(self._cluster).of(i)
        if claims is None or claims.rejection_reason or not claims.unbound:
            return
        binder, assumed = binder_of(self._cluster), self.assumed
        bindings = binder.bindings(binder.request_for(claims, assumed), n)
        applied = Bindings(
            bindings.bound,
            tuple(
                key
                for key in dict.fromkeys(bindings.provisioned)
                if key not in assumed.provisioning_node_by_claim
            ),
        )
        for key, v in applied.bound:
            assumed.take(key, v)
        assumed.provisioning_node_by_claim.update(dict.fromkeys(applied.provisioned, n))
        self._bindings_of[i] = applied

    def _own_users(self, volume: Attached) -> dict[int, int]:
        """Return a volume's entry of `attached` for a change. Copies share it until then."""
        if self._own_entries is None:
            self.attached, self._own_entries = self.attached.copy(), set()
        if (identity := volume.identity) not in self._own_entries:
            self._own_entries.add(identity)
            self.attached[identity] = dict(self.attached.get(identity, ()))
        return self.attached[identity]

    def _attach(self, attachments: Attachments, volume: Attached, n: int) -> None:
        if not attachments.counts_on(volume.plugin, n):
            return
        nodes = self._own_users(volume)
        nodes[n] = nodes.get(n, 0) + 1
        if nodes[n] == 1 and not attachments.has_attachment_on(volume, n):
            self.counts[volume.driver][n] += 1

    def _detach(self, attachments: Attachments, volume: Attached, n: int) -> None:
        if not attachments.counts_on(volume.plugin, n):
            return
        nodes = self._own_users(volume)
        nodes[n] -= 1
        if not nodes[n]:
            del nodes[n]
            if not attachments.has_attachment_on(volume, n):
                self.counts[volume.driver][n] -= 1
