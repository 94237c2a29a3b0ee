"""A cache of parsed pods and nodes that one `Cluster` passes on to the next.

Planners build many clusters from snapshots that share most of their objects. Entries are keyed by object
identity, so each shared pod or node is parsed only once.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.kubernetes.requests import in_units
from .podinfo import RequestsIndex

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from ...models.kubernetes.features import FeatureGates
    from ...models.kubernetes.node import Node
    from ...models.kubernetes.pod import Pod
    from .podinfo import PodInfo, Requests

# Tables with more entries are not reused: stale entries are never dropped individually, and a signature takes
# about a kilobyte.
_MAX_ENTRIES: Final = 30_000


class ParsedPod(NamedTuple):
    """A pod and its parsed values."""

    pod: Pod
    info: PodInfo
    requests: Requests


class ParseCache:
    """A cluster's parse cache, optionally inherited from a cluster that parses pods the same way.

    Parameters
    ----------
    gates : FeatureGates
    before : ParseCache, optional
        The cache of the earlier cluster.

    Attributes
    ----------
    nodes : dict
        The parsed values, by object identity.
    requests : RequestsIndex
    signatures : dict
        The number of each pod signature (`index.signature`). Clusters share this table only if they have the
        same resources.
    """

    def __init__(self, gates: FeatureGates, before: ParseCache | None) -> None:
        # Each entry holds the object itself, so that its id cannot be reused.
        self._columns: tuple[list[Pod], list[PodInfo], list[Requests]] = [], [], []
        self.nodes: dict[int, tuple[Node, Mapping[str, int]]] = {}
        self._pods_before = {} if before is None else before.pods
        self._nodes_before = {} if before is None else before.nodes
        self.requests = RequestsIndex(gates)
        self.signatures: dict[Hashable, int] = {}
        self.resources: tuple[str, ...] = ()
        if before is not None and len(before.requests) <= _MAX_ENTRIES:
            self.requests = before.requests
        if before is not None:
            self.signatures = before.signatures
            self.resources = before.resources

    def lookup(self, pod: Pod) -> ParsedPod | None:
        """Return the other cluster's parsed values for a pod; None if it has none."""
        return self._pods_before.get(id(pod))

    def store(self, pods: list[Pod], infos: list[PodInfo], requests: list[Requests]) -> None:
        """Store all pods and their parsed values."""
        self._columns = pods, infos, requests

    @cached_property
    def pods(self) -> dict[int, ParsedPod]:
        """The parsed pods, by object identity. Only a later cluster needs this table."""
        return {id(parsed.pod): parsed for parsed in map(ParsedPod, *self._columns)}

    def allocatable(self, node: Node) -> Mapping[str, int]:
        """Return a node's allocatable resources, in the scheduler's units."""
        entry = self._nodes_before.get(id(node)) or (node, in_units(node.status.allocatable))
        self.nodes[id(node)] = entry
        return entry[1]

    def drop_stale_signatures(self, resources: tuple[str, ...]) -> bool:
        """Drop the signatures that refer to other resources; return whether reused pods may have such."""
        are_stale = resources != self.resources
        if are_stale:
            self.signatures = {}
            self.resources = resources
        return are_stale and bool(self._pods_before)

    def release_inherited(self) -> None:
        """Release the earlier cluster's entries, and drop tables that are too large to pass on."""
        self._pods_before = {}
        self._nodes_before = {}
        # A signature includes the pod's node, so a large cluster has about as many as it has pods.
        if len(self.signatures) > _MAX_ENTRIES + len(self._columns[0]):
            self.signatures = {}
            self.resources = ()
