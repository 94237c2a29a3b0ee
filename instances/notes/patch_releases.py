"""Say if the newest patch of a release is assumed, and an earlier one may treat the input differently."""

from collections.abc import Callable, Mapping
from typing import Final

from ...models.kubernetes.kube_version import CURRENT_SINCE_PATCH, DEFAULT_RELEASE_NOTE
from ...models.kubernetes.upstream_bugs import COUNTER_LEAK, BugInput
from ...models.snapshot import Snapshot


def _has_sidecar_ports(snapshot: Snapshot) -> bool:
    sidecars = (item for pod in snapshot.pods for item in pod.spec.init_containers if item.is_sidecar)
    return snapshot.feature_gates.counts_sidecar_ports and any(
        port.host_port for item in sidecars for port in item.ports
    )


def _may_leak_counters(snapshot: Snapshot) -> bool:
    claims = [item.spec.devices for item in snapshot.resource_claims if not item.status.allocation]
    claims += [item.spec.spec.devices for item in snapshot.resource_claim_templates]
    given = BugInput(snapshot.resource_slices, snapshot.device_taint_rules, claims)
    return bool(claims) and COUNTER_LEAK.can_occur(given)


# The patches of 1.34 differ only in a message.
_CHANGES: Final[Mapping[str, tuple[str, Callable[[Snapshot], bool]]]] = {
    "1.33": ("counts the host ports of sidecars", _has_sidecar_ports),
    "1.36": ("frees the shared counters of a rejected device", _may_leak_counters),
}


def patch_notes(snapshot: Snapshot) -> list[str]:
    """Return that note, unless the release comes from the cluster, which reports its patch."""
    release = snapshot.kube_version.value
    if release not in _CHANGES or snapshot.release_note not in ("", DEFAULT_RELEASE_NOTE):
        return []
    behaviour, applies = _CHANGES[release]
    note = (
        f"kube-scheduler {behaviour} since {release}.{CURRENT_SINCE_PATCH[release]}; "
        "if yours is an earlier patch, name it with --kube-version"
    )
    return [note] if applies(snapshot) else []
