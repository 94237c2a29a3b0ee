"""Find, start and stop etcd and kube-apiserver.

etcd listens only on Unix sockets in a private folder. The API server listens on 127.0.0.1, and serves only
the holder of a random token. Neither inherits the user's environment.
"""

from __future__ import annotations

import os
import re
import secrets
import shutil
import socket
import subprocess
from functools import cache
from typing import TYPE_CHECKING, Final, Self

import orjson

from ...models.errors import KubestowError
from ...runtime.output_file import write_file
from ..process_group import Child, ProcessGroup, ProgramFailure
from .client import Client

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

SERVERS: Final = ("etcd", "kube-apiserver")
ASSETS_VARIABLE: Final = "KUBEBUILDER_ASSETS"
START_UP_SECONDS: Final = 180.0

_ETCD_CLIENTS, _ETCD_PEERS = "unix://localhost:1", "unix://localhost:2"  # files in the working folder
_PORT_ATTEMPTS: Final = 3


def find_program(name: str, folder: str = ".") -> str:
    """Return the path of a program: a path from `folder`, or a name in KUBEBUILDER_ASSETS or on PATH."""
    if os.sep in name:
        path = shutil.which(os.path.join(folder, name))
        problem = f"is not an executable file in {folder}"
    else:
        assets = os.environ.get(ASSETS_VARIABLE)
        path = (shutil.which(name, path=assets) if assets else None) or shutil.which(name)
        problem = f"is neither on PATH nor in {ASSETS_VARIABLE}; docs/schedulers.md says how to install it"
    if path is None:
        raise KubestowError(f"{name}: {problem}")
    return os.path.abspath(path)


@cache
def gates_of(program: str) -> frozenset[str]:
    """Return the feature gates that a server lists in its help."""
    text = subprocess.run([program, "--help"], capture_output=True, check=False, text=True, env={}).stdout
    return frozenset(re.findall(r"(\w+)=true\|false", text))


def on_free_port(start: Callable[[int], None]) -> None:
    """Start a server on a free port, and again if another program takes that port first."""
    for attempts_left in reversed(range(_PORT_ATTEMPTS)):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        try:
            return start(port)
        except ProgramFailure as error:
            if not attempts_left or "address already in use" not in str(error):
                raise
    return None


class ControlPlane:
    """A running etcd and kube-apiserver; a `Service`.

    Parameters
    ----------
    flags : sequence of str
        Further flags of kube-apiserver.
    find : callable
        Returns the path of a program.

    Attributes
    ----------
    api : Client
        A client with all permissions.
    folder : Path
        Holds the data, the logs, and `admin.kubeconfig`.
    """

    api: Client

    def __init__(self, flags: Sequence[str] = (), find: Callable[[str], str] = find_program) -> None:
        etcd, self._api_server = map(find, SERVERS)
        self._flags, self._token = flags, secrets.token_hex(16)
        self._processes: dict[str, Child] = {}
        self._group = ProcessGroup()
        self.folder = self._group.folder
        self.certificate, self.key = self.folder / "apiserver.crt", self.folder / "apiserver.key"
        try:
            write_file(self.folder / "tokens.csv", f"{self._token},admin,admin,system:masters\n")
            self.prepare()
            self._start_etcd(etcd)
            on_free_port(self.start_api_server)
            self.admin_kubeconfig = self.kubeconfig("admin", self._token)
        except BaseException:
            self.close()
            raise

    def prepare(self) -> None:
        """Write the files that a subclass's flags name."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    @property
    def is_usable(self) -> bool:
        """See `Service`."""
        return bool(self._processes) and all(process.poll() is None for process in self._processes.values())

    def close(self) -> None:
        """See `Service`."""
        self._processes.clear()
        self._group.close()

    def client(self, port: int) -> Client:
        """Return a client of a server that has the `serving_flags`."""
        return Client(port, self.certificate, self._token)

    def serving_flags(self, port: int) -> list[str]:
        """Return the flags with which another component serves only the API server's users."""
        return [
            "--bind-address=127.0.0.1",
            f"--secure-port={port}",
            f"--tls-cert-file={self.certificate}",
            f"--tls-private-key-file={self.key}",
            f"--authentication-kubeconfig={self.admin_kubeconfig}",
            f"--authorization-kubeconfig={self.admin_kubeconfig}",
            "--authentication-skip-lookup=true",
            "--authorization-always-allow-paths=",
        ]

    def kubeconfig(self, user: str, token: str) -> Path:
        """Write a kubeconfig for a user, and return its path."""
        server = {
            "server": f"https://127.0.0.1:{self.api.port}",
            "certificate-authority": str(self.certificate),
        }
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": user, "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": user}}],
        }
        path = self.folder / f"{user}.kubeconfig"
        write_file(path, orjson.dumps(config))
        return path

    def start(self, name: str, command: Sequence[str]) -> None:
        """Start a program in the folder, with the log NAME.log."""
        log, environment = f"{name}.log", {"GOGC": "400", "PATH": os.environ.get("PATH", os.defpath)}
        self._processes[name] = self._group.start(
            command, output=log, log=log, cwd=self.folder, environment=environment
        )

    def stop(self, name: str) -> None:
        """Kill a program, if it runs."""
        if process := self._processes.pop(name, None):
            process.kill()
            process.wait()

    def wait_for(self, name: str, condition: Callable[[], object]) -> None:
        """Wait until a program has started; raise ProgramFailure if it ends."""
        process = self._processes[name]
        try:
            self._group.wait_for(
                condition, process, START_UP_SECONDS, "while starting", log=f"{name}.log", interval=0.05
            )
        except ProgramFailure as error:
            raise ProgramFailure(f"{name} {error}") from None

    def _start_etcd(self, program: str) -> None:
        flags = [
            "--data-dir=etcd",
            "--unsafe-no-fsync",
            "--heartbeat-interval=20",  # a single member then elects itself sooner
            "--election-timeout=100",
            f"--listen-client-urls={_ETCD_CLIENTS}",
            f"--advertise-client-urls={_ETCD_CLIENTS}",
            f"--listen-peer-urls={_ETCD_PEERS}",
            f"--initial-advertise-peer-urls={_ETCD_PEERS}",
            f"--initial-cluster=default={_ETCD_PEERS}",
        ]
        self.start("etcd", [program, *flags])
        self.wait_for("etcd", (self.folder / _ETCD_CLIENTS.removeprefix("unix://")).exists)

    def start_api_server(self, port: int) -> None:
        """Start kube-apiserver, and wait until it is ready."""
        flags = [
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            f"--secure-port={port}",
            "--cert-dir=.",  # it creates a certificate there, whose key also serves the service accounts
            f"--service-account-key-file={self.key}",
            f"--service-account-signing-key-file={self.key}",
            "--service-account-issuer=https://127.0.0.1",
            f"--etcd-servers={_ETCD_CLIENTS}",
            "--anonymous-auth=false",
            "--token-auth-file=tokens.csv",
            "--authorization-mode=Node",  # there are no kubelets, so this permits only system:masters
            "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.96.0.0/16",
        ]
        self.start("kube-apiserver", [self._api_server, *flags, *self._flags])

        def is_ready() -> bool:
            if not self.key.exists():  # it is written after the certificate
                return False
            self.api = self.client(port)
            return self.api.has("/readyz")

        self.wait_for("kube-apiserver", is_ready)
