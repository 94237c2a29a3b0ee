"""Host ports: the node addresses and ports that a pod occupies.

Source: kube-scheduler 1.34.1 framework/types.go (HostPortInfo), plugins/nodeports.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

from ...models.kubernetes.pod import Pod

ANY_ADDRESS: Final = "0.0.0.0"


class HostPort(NamedTuple):
    """A port of one address of the node, or of all of them (`0.0.0.0`)."""

    ip: str
    protocol: str
    port: int


_NO_PORTS: Final[frozenset[HostPort]] = frozenset()


def host_ports(pod: Pod, *, sidecars: bool = True) -> frozenset[HostPort]:
    """Return the host ports of a pod's containers and restartable init containers.

    Parameters
    ----------
    pod : Pod
        Its other init containers are ignored, as in kube-scheduler.
    sidecars : bool
        Whether restartable init containers count (`FeatureGates.counts_sidecar_ports`).
    """
    containers = pod.spec.containers
    if sidecars and pod.spec.init_containers:
        containers = (*containers, *(c for c in pod.spec.init_containers if c.is_sidecar))
    ports = [
        HostPort(port.host_ip or ANY_ADDRESS, port.protocol, port.host_port)
        for container in containers
        for port in container.ports
        if port.host_port > 0
    ]
    return frozenset(ports) if ports else _NO_PORTS


def conflict(requested: Iterable[HostPort], used: Iterable[HostPort]) -> bool:
    """Whether a requested port is in use: protocol and port are equal, and the addresses overlap."""
    used_ports = list(used)
    return any(
        a.port == b.port and a.protocol == b.protocol and (a.ip == b.ip or ANY_ADDRESS in (a.ip, b.ip))
        for a in requested
        for b in used_ports
    )
