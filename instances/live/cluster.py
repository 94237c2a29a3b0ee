"""Connect to the cluster that kubectl's configuration selects, and read a snapshot."""

import os
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from datetime import datetime
from typing import NamedTuple
from urllib.parse import urlsplit

from ...models.errors import InputError
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.workload_kinds import WorkloadKind
from ...models.protected_inputs import record_input
from ...models.snapshot import Snapshot
from ...runtime.progress import ProgressListener, ignore_progress
from ..manifests import snapshot_of
from ..parsing.files import read_files
from ..parsing.objects import Objects
from .client import Client
from .fetch import ClusterReader
from .proxy import kubectl_proxy, start, terminate


class Target(NamedTuple):
    """A kubectl context and kubeconfig file; an empty value selects kubectl's default.

    `kinds` is a file of WorkloadKind objects.
    """

    context: str = ""
    kubeconfig: str = ""
    kinds: str = ""

    def workload_kinds(self) -> tuple[WorkloadKind, ...]:
        """Read the user's kinds; raise InputError."""
        objects = Objects()
        if self.kinds:
            for file, content in read_files([self.kinds]):
                objects.add_file(file, content)
        if self.kinds and not objects.of(WorkloadKind):
            raise InputError(self.kinds, "", "", "has no WorkloadKind; docs/input.md has an example")
        return objects.of(WorkloadKind)

    @property
    def options(self) -> tuple[str, ...]:
        """The kubectl options that select it."""
        options = (("context", self.context), ("kubeconfig", self.kubeconfig))
        return tuple(f"--{name}={value}" for name, value in options if value)


class Cluster(NamedTuple):
    """A reachable cluster, and the name of kubectl's context, empty if it has none."""

    client: Client
    name: str


@contextmanager
def connected(target: Target) -> Iterator[Cluster]:
    """Connect to a cluster; the kubectl process ends with the block.

    Raises
    ------
    KubestowError
        If kubectl does not start.
    """
    for file in (target.kubeconfig or os.environ.get("KUBECONFIG") or "~/.kube/config").split(os.pathsep):
        record_input(os.path.expanduser(file))
    name, server = _configured(target)
    # Behind some gateways many API servers share a host, and differ only in the path.
    path = urlsplit(server).path.strip("/")
    with kubectl_proxy((*target.options, *(["--append-server-path=true"] if path else []))) as proxy:
        client = Client(proxy.connection)
        try:
            yield Cluster(client, name)
        finally:
            client.close()


def _configured(target: Target) -> tuple[str, str]:
    """Return the context and the server's address, as kubectl is configured; empty if it is not."""
    fields = 'jsonpath={.current-context}{"\\n"}{.clusters[0].cluster.server}'
    process = start(("kubectl", "config", "view", "--minify", "-o", fields, *target.options))
    try:
        out, _ = process.communicate()
    finally:
        terminate(process)
    name, _, server = out.decode(errors="replace").partition("\n")
    return name.strip(), server.strip()


def live_snapshot(
    target: Target,
    *,
    now: datetime | None = None,
    expand: bool | None = False,
    feature_gates: FeatureGates | None = None,
    listener: ProgressListener = ignore_progress,
    annotations: Collection[str] = (),
) -> Snapshot:
    """Read a snapshot from a live cluster; otherwise as `manifests.load_snapshot`.

    Its name is `live:` and that of kubectl's context.
    """
    kinds = target.workload_kinds()
    with connected(target) as cluster:
        return snapshot_of(
            ClusterReader(cluster.client, listener=listener, annotations=annotations, kinds=kinds).objects(),
            name=f"live:{cluster.name}" if cluster.name else "live",
            now=now,
            expand=expand,
            feature_gates=feature_gates,
        )
