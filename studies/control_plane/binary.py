"""Read a scheduler binary's command line and configuration, and direct them at a private control plane."""

from __future__ import annotations

import os
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from ...instances.parsing.documents import single_document
from ...instances.parsing.files import read_file
from ...instances.writing import configuration_manifests
from ...models.errors import InputError, KubestowError
from .gated_fields import GATED_FIELDS, without_gated_fields
from .servers import SERVERS, find_program, gates_of

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ...models.snapshot import Snapshot
    from .client import Manifest
    from .servers import ControlPlane

LEASE_NAMESPACE: Final = "kube-system"
DEFAULT_PROFILE: Final = "default-scheduler"

_KIND: Final = "KubeSchedulerConfiguration"
_BACKOFF_FIELDS: Final = ("podInitialBackoffSeconds", "podMaxBackoffSeconds")
_UPSTREAM_MAX_BACKOFF: Final = 10


@dataclass(frozen=True)
class Binary:
    """A scheduler that needs an API server: one that is built on kube-scheduler's command, or any program.

    Attributes
    ----------
    command : tuple of str
        The program's path and its arguments, without `--config` and `--feature-gates`.
    configuration : dict or None
        The content of `--config`.
    gates : str
        The value of `--feature-gates`.
    quiet_period : float or None
        Set for any other program, whose command stays as it is: the idle seconds that end a run.
    """

    command: tuple[str, ...]
    configuration: Manifest | None
    gates: str
    quiet_period: float | None = None

    @classmethod
    def of(cls, command: Sequence[str], folder: str, quiet_period: float | None = None) -> Binary:
        """Read a command line; raise KubestowError if a program is missing, or the configuration invalid."""
        if os.name != "posix":
            raise KubestowError("a scheduler binary requires Linux or macOS")
        program = find_program(command[0], folder)
        for server in SERVERS:
            find_program(server)
        if quiet_period is not None:
            return cls((program, *command[1:]), None, "", quiet_period)
        arguments, files = _without_flag(command[1:], "--config")
        arguments, gates = _without_flag(arguments, "--feature-gates")
        configuration = _read_configuration(os.path.join(folder, files[-1])) if files else None
        return cls((program, *arguments), configuration, ",".join(gates))

    def configuration_for(self, snapshot: Snapshot) -> Manifest:
        """Return its configuration, or else the instance's. The default back-off is the shortest."""
        empty = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": _KIND}
        documents = without_gated_fields(configuration_manifests(snapshot), snapshot.feature_gates)
        for profile in (each for item in documents for each in item.get("profiles", ())):
            profile.setdefault("schedulerName", DEFAULT_PROFILE)  # required, if there are several
        document: Manifest = self.configuration or next(iter(documents), empty)
        if document.keys().isdisjoint(_BACKOFF_FIELDS):
            return document | dict.fromkeys(_BACKOFF_FIELDS, 1)
        return document

    def gates_for(self, snapshot: Snapshot) -> str:
        """Return the feature gates of the instance, followed by its own."""
        return ",".join(filter(None, [instance_gates(snapshot), self.gates]))

    def server_gates_for(self, snapshot: Snapshot) -> str:
        """Return the feature gates of the instance, and those of its own that the API server has too."""
        shared = [
            value
            for value in filter(None, self.gates.split(","))
            if value.partition("=")[0].strip().removeprefix("kube:") in gates_of(find_program(SERVERS[1]))
        ]
        return ",".join(filter(None, [instance_gates(snapshot), *shared]))

    def command_for(
        self, plane: ControlPlane, port: int, configuration: Path, gates: str, lease: str
    ) -> list[str]:
        """Return its command line. The last value of a flag counts, so the user's cannot name a server."""
        return [
            *self.command,
            f"--config={configuration}",
            f"--kubeconfig={plane.admin_kubeconfig}",
            "--master=",
            *plane.serving_flags(port),
            *([f"--feature-gates={gates}"] if gates else []),
            "--leader-elect=true",
            "--leader-elect-resource-lock=leases",
            f"--leader-elect-resource-namespace={LEASE_NAMESPACE}",
            f"--leader-elect-resource-name={lease}",
            "--leader-elect-lease-duration=2h",
            "--leader-elect-renew-deadline=1h",
            "--leader-elect-retry-period=50ms",
        ]


def instance_gates(snapshot: Snapshot) -> str:
    """Return the value of `--feature-gates` that an instance asks for."""
    gates = snapshot.feature_gates
    values = [f"{name}=false" for name in sorted(gates.off - GATED_FIELDS.keys())]
    return ",".join([*values, *(f"{name}=true" for name in sorted(gates.on))])


def connected(configuration: Manifest, plane: ControlPlane) -> Manifest:
    """Return a configuration that talks only to a control plane, and fills its queue before it leads."""
    connection = {"kubeconfig": str(plane.admin_kubeconfig), "qps": 5000, "burst": 5000}
    return configuration | {
        "clientConnection": connection,
        "leaderElection": {},
        "delayCacheUntilActive": False,
    }


def environment_for(kubeconfig: Path, folder: Path) -> dict[str, str]:
    """Return the user's environment, without the ways in which a plugin could find another cluster."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("KUBERNETES_")}
    return inherited | {"KUBECONFIG": str(kubeconfig), "HOME": str(folder), "TMPDIR": str(folder)}


def profile_names_in(command: Sequence[str], folder: str) -> list[str]:
    """Return the profiles in a command's `--config`; none if only the workers have that file."""
    _, files = _without_flag(command[1:], "--config")
    path = os.path.join(folder, files[-1]) if files else ""
    return profile_names(_read_configuration(path)) if os.path.exists(path) else []


def profile_names(configuration: Manifest) -> list[str]:
    """Return the values of `schedulerName` that a configuration serves."""
    return [
        str(each.get("schedulerName") or DEFAULT_PROFILE) for each in configuration.get("profiles") or [{}]
    ]


def max_backoff_seconds(configuration: Manifest) -> float:
    """Return how long a pod may wait for its next attempt."""
    return float(configuration.get("podMaxBackoffSeconds") or _UPSTREAM_MAX_BACKOFF)


def _without_flag(arguments: Sequence[str], flag: str) -> tuple[list[str], list[str]]:
    """Return the other arguments, and the values of a flag."""
    others, values = [], []
    remaining = iter(arguments)
    for argument in remaining:
        name, equals, value = argument.partition("=")
        if name != flag:
            others.append(argument)
        elif value := value if equals else next(remaining, ""):
            values.append(value)
        else:
            raise KubestowError(f"scheduler: {flag} requires a value")
    return others, values


def _read_configuration(path: str) -> Manifest:
    """Read a configuration as it is: only the binary knows its plugins."""
    file, content = read_file(os.path.normpath(path), f"one {_KIND}")
    document: Any = single_document(file, content, f"a {_KIND}")
    if not isinstance(document, dict) or document.get("kind") != _KIND:
        raise InputError(file, "", "kind", f"must be {_KIND}")
    profiles = document.get("profiles") or []
    if not isinstance(profiles, list) or not all(isinstance(each, dict) for each in profiles):
        raise InputError(file, "", "profiles", "must be a list of maps")
    return document
