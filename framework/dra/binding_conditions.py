"""Device binding conditions (KEP-5007).

A device may list claim conditions that must be true before its pod is bound, and failure conditions that must
not be. PreBind waits for them, but a round sees only the outcome: a failed or timed-out allocation is
inaccessible from every node, so that PostFilter may deallocate it.

Source: kube-scheduler 1.36.2 plugins/dynamicresources (isClaimReadyForBinding, isClaimTimeout).
"""

from datetime import datetime, timedelta
from typing import Final

from ...models.kubernetes import resource_api as api

BINDING_TIMEOUT: Final = timedelta(seconds=600)
"""How long an allocation may wait for its conditions: the default of DynamicResources' `bindingTimeout`."""


def has_failed(claim: api.ResourceClaim, now: datetime) -> bool:
    """Whether an allocated claim failed to bind, or waited too long for it."""
    allocation = claim.status.allocation
    if allocation is None:
        return False
    statuses = {(item.driver, item.pool, item.device, item.share_id): item for item in claim.status.devices}
    for result in allocation.devices.results:
        if not result.binding_conditions:
            continue
        status = statuses.get((result.driver, result.pool, result.device, result.share_id))
        true = set() if status is None else {c.type for c in status.conditions if c.status == "True"}
        if not true.isdisjoint(result.binding_failure_conditions):
            return True
        if not true.issuperset(result.binding_conditions):
            since = allocation.allocation_timestamp
            return since is not None and since + BINDING_TIMEOUT < now
    return False
