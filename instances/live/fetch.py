"""Stream the objects of a cluster that affect scheduling, without their irrelevant fields."""

from collections.abc import Collection, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from ...models.errors import KubestowError
from ...models.kubernetes.custom import CustomResource, UnmodelledKind
from ...models.kubernetes.custom_workloads import CustomWorkload, to_custom_workload
from ...models.kubernetes.eviction_webhooks import EvictionWebhook
from ...models.kubernetes.field_paths import PathError, value_at
from ...models.kubernetes.pod_creators import PodCreator, reduced_pod_creator
from ...models.kubernetes.snapshot_info import SnapshotInfo
from ...models.kubernetes.workload_kinds import KindTable, WorkloadKind
from ...runtime.progress import ProgressListener, ignore_progress
from ..dump import REQUESTED_KINDS, RequestedKind
from ..parsing.field_pruning import pruned
from ..parsing.unmodelled_names import (
    kind_record,
    unlisted_record,
    with_kubernetes_fields,
    with_project_fields,
)
from .client import ApiError, Client, UnavailableError
from .discovery import ServedKind, discover
from .pages import pages

_ESSENTIAL: Final = frozenset(("Node", "Pod"))
_FORBIDDEN: Final = 403
_NOT_FOUND: Final = 404
ROLE_HINT: Final = "docs/live.md has the ClusterRole"


class ClusterReader:
    """Lists all relevant objects of a cluster once.

    Parameters
    ----------
    client : Client
    namespace : str, optional
        The only namespace whose objects are listed; all by default. Cluster-scoped objects are always listed.
    listener : ProgressListener
        Called for every page.
    annotations : collection of str
        Annotations to keep besides those that the scheduling rules read.
    kinds : sequence of WorkloadKind
        The user's kinds, which are listed too.

    Attributes
    ----------
    notes : list of str
        Reasons why results may differ from the cluster's behaviour.
    warnings : list of str
        The omissions that only some answers need to state, which they do as conditions.
    unserved : list of str
        The kinds that the cluster does not serve.
    forbidden : list of str
        The modelled resources that the cluster serves but forbids listing.
    """

    def __init__(
        self,
        client: Client,
        namespace: str = "",
        listener: ProgressListener = ignore_progress,
        annotations: Collection[str] = (),
        kinds: Sequence[WorkloadKind] = (),
    ) -> None:
        self._kinds, self._table = kinds, KindTable(kinds)
        self._annotations = annotations
        self.notes: list[str] = []
        self.warnings: list[str] = []
        self.unserved: list[str] = []
        self.forbidden: list[str] = []
        self._client = client
        self._namespace = namespace
        self._listener = listener
        self._time: datetime | None = None
        self._listed_nodes: set[str] = set()
        self._nodes_of_pods: set[str] = set()
        self._n_pods = 0

    def objects(self) -> Iterator[dict[str, Any]]:
        """Yield the raw objects kind by kind, followed by a SnapshotInfo.

        Raises
        ------
        KubestowError
            If the cluster does not respond, or forbids listing nodes or pods.
        """
        self._listener("discovering API resources")
        served = discover(self._client, self._kinds)
        served_kinds = {item.requested.kind for item in served}
        if not served_kinds.issuperset(_ESSENTIAL):
            raise KubestowError("the server does not list both nodes and pods; check the kubeconfig context")
        models = {item.requested.model for item in served}
        self.unserved.extend(
            item.kind
            for item in REQUESTED_KINDS
            if item.model not in models and not issubclass(item.model, CustomResource)
        )
        if self._namespace:
            self.notes.append(
                "only one namespace was listed: the capacity, PDBs, claims and affinities of pods "
                "in other namespaces are ignored"
            )
        yield from (kind.to_manifest() for kind in self._kinds)
        for item in served:
            yield from self._list_or_record_omission(item)
            if item.requested.kind == "Pod" and not self._nodes_of_pods <= self._listed_nodes:
                # A node has joined since the nodes were listed, or has left and its pods await deletion.
                yield from self._list_or_record_omission(served[0])
        yield SnapshotInfo.raw(
            self._time or datetime.now(UTC),
            self.notes,
            self._version(),
            ["pods"] if self._namespace else [],
            departed_nodes=sorted(self._nodes_of_pods - self._listed_nodes),
            pod_count=self._n_pods,
        )

    def _version(self) -> str:
        try:
            return str(self._client.get("/version").document.get("gitVersion", ""))
        except ApiError, UnavailableError:  # the kubelets' versions are used instead
            return ""

    def _list_or_record_omission(self, served: ServedKind) -> Iterator[dict[str, Any]]:
        """Yield a kind's objects. If they cannot be listed and an answer is possible, record that instead."""
        requested, failure = served.requested, served.failure
        name, is_essential = requested.name, requested.kind in _ESSENTIAL
        try:
            if not failure:
                yield from self._list(served)
                return
        except (ApiError, KubestowError) as error:
            status = error.status if isinstance(error, ApiError) else None
            if status == _NOT_FOUND and not is_essential:
                self.unserved.append(requested.kind)
                return
            if status == _FORBIDDEN:
                self._note_forbidden(requested)
            elif issubclass(requested.model, CustomResource):
                failure = str(error)
            else:
                raise KubestowError(f"cannot list {name}: {error}") from None
        if failure:
            notes = self.notes if requested.is_modelled else self.warnings
            notes.append(f"the snapshot may omit {name}: {failure}")
        yield unlisted_record(requested.kind, requested.group)

    def _note_forbidden(self, requested: RequestedKind) -> None:
        message = f"the kubectl user may not list {requested.name}"
        if requested.kind in _ESSENTIAL:
            raise KubestowError(f"{message}: grant the list verb on {requested.name} ({ROLE_HINT})") from None
        if requested.is_modelled:
            self.forbidden.append(requested.name)
            self.notes.append(f"{message}, so the snapshot omits them: grant the list verb ({ROLE_HINT})")
        else:
            self.warnings.append(
                f"{message}, so some answers are conditional: grant the list verb ({ROLE_HINT})"
            )

    def _list(self, served: ServedKind) -> Iterator[dict[str, Any]]:
        requested = served.requested
        n_objects, inconsistent = 0, False
        recorded: set[str] = set()  # one record may stand for many objects
        for number, page in enumerate(pages(self._client, served.path(self._namespace)), 1):
            self._time = page.response.time or self._time
            inconsistent |= page.inconsistent
            n_objects += len(page.items)
            self._listener(f"listing {requested.resource}, page {number}: objects", n_objects)
            for raw in filter(None, (self._saved_form(served, item) for item in page.items)):
                name = str(value_at(raw, "metadata.name"))
                if requested.kind == "Pod":
                    self._n_pods += 1
                    if node := value_at(raw, "spec.nodeName"):
                        self._nodes_of_pods.add(str(node))
                elif requested.kind == "Node" or requested.model is UnmodelledKind:
                    seen = self._listed_nodes if requested.kind == "Node" else recorded
                    if name in seen:
                        continue
                    seen.add(name)
                yield raw
        if inconsistent:
            self.notes.append(
                f"the continue token expired while listing {requested.resource}: "
                "its pages may be inconsistent"
            )

    def _saved_form(self, served: ServedKind, item: dict[str, Any]) -> dict[str, Any] | None:
        """Return a listed object as a snapshot has it, or None if it can affect no answer."""
        kind, model = served.requested.kind, served.requested.model
        if model is PodCreator:
            return reduced_pod_creator(kind, served.api_version, item)
        if model in (UnmodelledKind, EvictionWebhook):
            return kind_record(kind, served.api_version, item)
        recorded = with_project_fields({"apiVersion": served.api_version, "kind": kind} | item)
        raw = self._reduced(recorded) if model is CustomWorkload else recorded
        if raw is None:
            return None
        return pruned(model, with_kubernetes_fields(model, raw), annotations=self._annotations)

    def _reduced(self, raw: dict[str, Any]) -> dict[str, Any] | None:
        try:
            return to_custom_workload(raw, self._table)
        except PathError as error:
            self.notes.append(f"skipped a {raw['kind']}: {': '.join(error.args)}")
            return None
