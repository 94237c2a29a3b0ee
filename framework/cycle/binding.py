"""Reserve and PreBind: cases in which a pod passes every filter but is not bound.

With the default profile, neither fails after Filter passes. A profile that disables a plugin at only some
extension points can leave it without its cycle state:

- PreFilter off, Reserve or PreBind on: VolumeBinding and DynamicResources find no state for any pod;
- VolumeBinding with PreBind but not Reserve: it waits for bindings that were never assumed, so a pod passes
  only if Filter ran and all its claims are bound;
- DynamicResources with Reserve or PreBind but not Filter: no devices were chosen for unallocated claims, and
  without Reserve, PreBind has nothing to write for them.

Source: kube-scheduler 1.34.1 plugins/volumebinding (Reserve, PreBind), plugins/dynamicresources (Reserve,
PreBind; the API server refuses a reservation of a claim that is not allocated).
"""

from typing import TYPE_CHECKING, Final

from ..definitions import names
from ..definitions.default_plugins import FILTER, PRE_BIND, PRE_FILTER, RESERVE
from ..definitions.profile import Profile
from ..definitions.status import Code, Status
from ..dra.index import device_index
from ..dra.pod_claims import UnusableClaimError
from ..plugins.lost_state import NOT_FOUND
from ..volumes.claims import claims_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

NOT_ASSUMED: Final = "binding volumes: context deadline exceeded"
NOT_CHOSEN: Final = "claim allocation not found for node"
NOT_ALLOCATED: Final = "status.reservedFor: Forbidden: may not be specified when `allocated` is not set"

_POINT_NAMES: Final = {RESERVE: "Reserve", PRE_BIND: "PreBind"}


class Binding:
    """The outcome of a profile's Reserve and PreBind, which does not depend on the node."""

    def __init__(self, cluster: Cluster, profile: Profile) -> None:
        self._cluster = cluster
        self._profile = profile
        self._missing_state_error = self._find_missing_state_error()
        calls = profile.calls
        volumes, devices = names.VOLUME_BINDING, names.DYNAMIC_RESOURCES
        self._volumes_not_assumed = calls(volumes, PRE_BIND) and not calls(volumes, RESERVE)
        self._devices_not_chosen = calls(devices, RESERVE) and not calls(devices, FILTER)
        self._devices_not_reserved = calls(devices, PRE_BIND) and not calls(devices, RESERVE)
        self.may_fail = bool(
            self._missing_state_error
            or self._volumes_not_assumed
            or self._devices_not_chosen
            or self._devices_not_reserved
        )

    def can_never_bind(self, i: int) -> bool:
        """Whether pod i can never be bound, in any state."""
        return self.may_fail and (
            self._missing_state_error is not None
            or self._volume_error(i) is not None
            or self._never_allocates(i)
        )

    def _never_allocates(self, i: int) -> bool:
        """Whether pod i has an unallocated claim for which no plugin will choose devices.

        Even if its own profile allocates nothing, a pod of another profile may allocate a claim that both
        use. `allocatable_claims` are the claims for which that can happen.
        """
        index = device_index(self._cluster)
        if not (self._devices_not_chosen or self._devices_not_reserved) or index is None:
            return False
        try:
            claims = index.claims_of(i)
        except UnusableClaimError:
            return True
        return any(
            claim.key not in index.initial_allocations and claim.key not in index.allocatable_claims
            for claim in claims
        )

    def error(self, state: State, i: int) -> Status | None:
        """Return the error with which binding pod i fails, or None if it succeeds."""
        return self._missing_state_error or self._volume_error(i) or self._claim_error(state, i)

    def _find_missing_state_error(self) -> Status | None:
        """Return the error that every pod gets if a plugin that has a PreFilter runs without it, or None."""
        for point in (RESERVE, PRE_BIND):
            for name in self._profile.points[point]:
                if name != names.DEFAULT_PREEMPTION and not self._profile.calls(name, PRE_FILTER):
                    return _failed(point, name, NOT_FOUND)
        return None

    def _volume_error(self, i: int) -> Status | None:
        """Return the error if PreBind waits for volume bindings that Reserve never assumed, or None."""
        if not self._volumes_not_assumed:
            return None
        claims = claims_of(self._cluster).of(i)
        if claims is None or not self._profile.calls(names.VOLUME_BINDING, FILTER):
            return _failed(PRE_BIND, names.VOLUME_BINDING, "no pod volumes found for node")
        return _failed(PRE_BIND, names.VOLUME_BINDING, NOT_ASSUMED) if claims.unbound else None

    def _claim_error(self, state: State, i: int) -> Status | None:
        """Return the error if no devices were chosen for one of the pod's ResourceClaims, or None."""
        if not (self._devices_not_chosen or self._devices_not_reserved) or state.claims is None:
            return None
        index = device_index(self._cluster)
        if index is None:
            return None
        try:
            claims = index.claims_of(i)
        except UnusableClaimError:
            return None  # PreFilter rejected it already
        if all(claim.key in state.claims.allocations for claim in claims):
            return None
        if self._devices_not_chosen:
            return _failed(RESERVE, names.DYNAMIC_RESOURCES, NOT_CHOSEN)
        return _failed(PRE_BIND, names.DYNAMIC_RESOURCES, NOT_ALLOCATED)


def _failed(point: str, plugin: str, text: str) -> Status:
    return Status(Code.ERROR, plugin, (f'running {_POINT_NAMES[point]} plugin "{plugin}": {text}',))
