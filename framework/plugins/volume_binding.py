"""VolumeBinding: a pod's volumes must be accessible from its node, or be bound or provisioned for it.

A bound claim needs an accessible volume. A WaitForFirstConsumer claim takes the smallest matching unbound
volume, or is provisioned if the class's topology and the driver's capacity allow. `framework.volumes.state`
tracks a round's bindings, so each volume is used once.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node.

Source: kube-scheduler 1.34.1 plugins/volumebinding.
"""

from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple, cast

import numpy as np

from ...models.kubernetes.config import PluginArgs, UtilizationShapePoint, VolumeBindingArgs
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.status import Code, Status
from ..index.shortfalls import Shortfall
from ..volumes.binding import ALL, INACCESSIBLE, NO_VOLUME, VOLUME_MISSING, BindingRequest, binder_of
from ..volumes.claims import claims_of
from ..volumes.pod_volumes import uses_of
from ..volumes.provisioning import NO_SPACE
from ..volumes.utilization import utilizations
from .base import FilterPlugin, ScorePlugin, Verdicts
from .node_resources_fit import shape_table

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

REASONS: Final = (
    (INACCESSIBLE, "node(s) didn't match PersistentVolume's node affinity"),
    (NO_VOLUME, "node(s) didn't find available persistent volumes to bind"),
    (NO_SPACE, "node(s) did not have enough free storage"),
    (VOLUME_MISSING, "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"),
)
"""The reasons whose flags add up to a verdict, in upstream's order."""

_MOST_FREE: Final = (
    UtilizationShapePoint(utilization=0, score=10),
    UtilizationShapePoint(utilization=100, score=0),
)


class _Fork(NamedTuple):
    claims: BindingRequest
    node: int


class VolumeBinding(FilterPlugin, ScorePlugin):
    """Rejects nodes on which the pod's claims cannot be satisfied."""

    name: ClassVar[str] = names.VOLUME_BINDING
    fixed_reasons: ClassVar[bool] = True
    # Every combination of the flags in `REASONS`, from 1 to `ALL`, is unresolvable.
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, *[Code.UNRESOLVABLE] * ALL)

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._shape = shape_table(cast("VolumeBindingArgs", args).shape or _MOST_FREE)

    @property
    def scores(self) -> bool:
        """Whether the release scores storage capacity, and there are claims to score."""
        cluster = self.cluster
        return cluster.gates.enabled("StorageCapacityScoring") and bool(
            cluster.snapshot.persistent_volume_claims
        )

    def may_prefer(self, i: int) -> bool:
        """Whether the pod has unbound claims."""
        claims = claims_of(self.cluster).of(i)
        return claims is not None and bool(claims.unbound)

    def pre_score(self, state: State, i: int, nodes: Ints) -> BindingRequest | None:
        """Skip a pod without unbound claims."""
        binding_request = self.pre_filter(state, i) if self.may_prefer(i) else None
        return binding_request if isinstance(binding_request, BindingRequest) else None

    def score(self, data: BindingRequest, state: State, i: int, nodes: Ints) -> Ints:
        """Return the rounded mean of the storage classes' scores."""
        scores = np.zeros(len(nodes), dtype=np.int64)
        for k, n in enumerate(nodes.tolist()):
            used = utilizations(self.cluster, data, n)
            if used:  # the mean, with halves rounded up
                scores[k] = (2 * self._shape[used].sum() + len(used)) // (2 * len(used))
        return scores

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod uses no claims."""
        return claims_of(self.cluster).of(i) is None

    def pre_filter(self, state: State, i: int) -> BindingRequest | Status | None:
        """Classify the pod's claims; skip a pod without any, and reject one whose claims cannot be bound."""
        claims = claims_of(self.cluster).of(i)
        if claims is None:
            return None
        if claims.rejection_reason:
            return Status(Code.UNRESOLVABLE, self.name, (claims.rejection_reason,))
        assert state.volumes is not None
        return binder_of(self.cluster).request_for(claims, state.volumes.assumed)

    def possible_nodes(self, i: int) -> Bools | None:
        """Return which nodes can take the pod while every volume is free."""
        claims = claims_of(self.cluster).of(i)
        return None if claims is None else binder_of(self.cluster).possible(claims)

    def always_rejects(self, i: int) -> bool:
        """Whether a claim of the pod cannot be bound."""
        claims = claims_of(self.cluster).of(i)
        return claims is not None and bool(claims.rejection_reason)

    def filter_all(self, data: BindingRequest, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        return binder_of(self.cluster).verdicts(data)

    def fork(self, data: BindingRequest, state: State, i: int, n: int) -> _Fork:
        """Return the node; adding or removing pods does not affect volumes."""
        return _Fork(data, n)

    def check(self, fork: _Fork) -> int:
        """Return the node's verdict."""
        return binder_of(self.cluster).verdict(fork.claims, fork.node)

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Name the claims that may have caused the verdict: inaccessible bound ones, or unbound ones."""
        claims = claims_of(self.cluster).of(i)
        assert claims is not None
        unbound = {claim.key for claim in claims.unbound}
        keys = dict.fromkeys(use.key for use in uses_of(self.cluster).of(i).claims)
        about_bound = bool(verdict & (INACCESSIBLE | VOLUME_MISSING))
        about_unbound = bool(verdict & (NO_VOLUME | NO_SPACE))
        shortfalls = []
        for key in keys:
            if key in unbound and about_unbound:
                shortfalls.append(Shortfall(key, f"claim {key} is not bound yet", facts={"claim": key}))
            elif key not in unbound and about_bound:
                shortfalls.append(Shortfall(key, f"claim {key} is bound to a volume", facts={"claim": key}))
        return tuple(shortfalls)

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Return all reasons for which the node fails."""
        return tuple(reason for bit, reason in REASONS if verdict & bit)
