"""Make a control plane hold the objects of one round, and nothing of the round before."""

from __future__ import annotations

import secrets
from contextlib import contextmanager
from copy import deepcopy
from functools import partial
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

import orjson

from ...instances.written import identity_of
from ...models.kubernetes import kueue
from ...runtime.output_file import write_file
from .client import Refused
from .manifests import Skipped, dropped_field
from .servers import ControlPlane

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...instances.written import Identity
    from .client import Client, Manifest
    from .round_objects import Entry

_AT_ONCE: Final = {"gracePeriodSeconds": 0, "propagationPolicy": "Background"}
_FLAGS: Final = (
    # The objects of a snapshot have been admitted already, and no controller runs.
    "--disable-admission-plugins=NamespaceLifecycle,LimitRanger,ServiceAccount,TaintNodesByCondition,"
    "PodSecurity,Priority,DefaultTolerationSeconds,DefaultStorageClass,StorageObjectInUseProtection,"
    "RuntimeClass,ResourceQuota",
    "--allow-privileged",
    "--enable-priority-and-fairness=false",
    "--event-ttl=1m",
    "--profiling=false",
)
# Without the newer API, kube-scheduler writes its events one at a time, which costs less.
_FEWER_APIS: Final = ("--runtime-config=rbac.authorization.k8s.io/v1=false,events.k8s.io/v1=false",)
_AUDIT: Final = ("--audit-policy-file=audit.json", "--audit-log-path=audit.log")
_PROGRAM: Final = "program"
_INVALID: Final = (400, 413, 422)
_CONFLICT: Final = 409
_DEFINITIONS: Final = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


class _Unserved(Skipped):
    """The server does not have a kind."""


class _Invalid(Skipped):
    """The server refuses an object."""


class Store(ControlPlane):
    """A control plane that remembers its objects, so that a similar round loads quickly.

    `gates` is a value of `--feature-gates`. With `for_program`, the server has all default APIs, and records
    the use of `program_kubeconfig`. All methods require a `session`.

    Attributes
    ----------
    definitions : list of dict
        Its CustomResourceDefinitions.
    notes : dict
        By the identity of each object that is not as written, a note.
    """

    def __init__(self, gates: str = "", *, for_program: bool = False) -> None:
        gate_flags = (f"--feature-gates={gates}", "--runtime-config=api/all=true") if gates else ()
        self._program_token = secrets.token_hex(16)
        super().__init__([*_FLAGS, *(_AUDIT if for_program else _FEWER_APIS), *gate_flags])
        self.program_kubeconfig = self.kubeconfig(_PROGRAM, self._program_token)
        self.definitions: list[Manifest] = []
        self.notes: dict[Identity, str] = {}
        self._resources: dict[str, dict[str, Manifest]] = {}
        self._sent: dict[Identity, tuple[Entry, list[str]]] = {}  # with the uids that it refers to
        self._stored: dict[Identity, Manifest] = {}
        self._types: dict[tuple[str, str], str] = {}
        self._namespaces: dict[str, Manifest] = {}

    def prepare(self) -> None:
        """Add the user of `program_kubeconfig`, and the policy that logs its requests for pods and jobs."""
        tokens = self.folder / "tokens.csv"
        write_file(
            tokens, f"{tokens.read_text()}{self._program_token},{_PROGRAM},{_PROGRAM},system:masters\n"
        )
        resources = [{"resources": ["pods", "pods/*"]}, {"group": kueue.GROUP}]
        rule = {"level": "Metadata", "users": [_PROGRAM], "resources": resources}
        policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]}
        write_file(self.folder / "audit.json", orjson.dumps(policy))

    @property
    def has_served_pods(self) -> bool:
        """Whether a program has asked for pods, or for Kueue's objects."""
        return self._group.size_of("audit.log") > 0

    @property
    def has_served_queues(self) -> bool:
        """Whether a program has asked for Kueue's objects."""
        mark = f'"apiGroup":"{kueue.GROUP}"'.encode()
        return any(mark in log.read_bytes() for log in self.folder.glob("audit*.log"))

    @contextmanager
    def session(self) -> Iterator[Client]:
        """Send all requests of a block over one connection."""
        shared = self.api
        with shared.session() as self.api:
            try:
                yield self.api
            finally:
                self.api = shared

    def _resource(self, version: str, kind: str) -> Manifest:
        if version not in self._resources:
            prefix = _prefix(version)
            listed = self.api.call("GET", prefix).get("resources", ()) if self.api.has(prefix) else ()
            self._resources[version] = {
                each["kind"]: each for each in listed if "/" not in each["name"] and "list" in each["verbs"]
            }
        if kind not in self._resources[version]:
            is_custom = "." in version and not version.partition("/")[0].endswith(".k8s.io")
            remedy = "; add its CustomResourceDefinition to the instance" if is_custom else ""
            raise _Unserved(f"{self._server()} does not serve {kind} in {version}{remedy}")
        return self._resources[version][kind]

    def collection(self, version: str, kind: str, namespace: str = "") -> str:
        """Return the path of a kind's objects; raise Skipped if the server does not have the kind."""
        scope = f"/namespaces/{quote(namespace, safe='')}" if namespace else ""
        return f"{_prefix(version)}{scope}/{self._resource(version, kind)['name']}"

    def path_of(self, manifest: Manifest) -> str:
        """Return the path of an object."""
        _, kind, namespace, name = identity_of(manifest)
        return f"{self.collection(manifest['apiVersion'], kind, namespace)}/{quote(name, safe='')}"

    def objects(self, version: str, kind: str, query: str = "") -> list[Manifest]:
        """List the objects of a kind."""
        items = self.api.call("GET", self.collection(version, kind) + query)["items"]
        return [{**item, "apiVersion": version, "kind": kind} for item in items]

    def define(self, definitions: list[Manifest]) -> None:
        """Create CustomResourceDefinitions on a server that has none or these, and wait for their kinds."""
        if definitions == self.definitions:
            return
        self.definitions = definitions
        try:
            for spec in [self._write("POST", _DEFINITIONS, each, each)["spec"] for each in definitions]:
                for version in (each["name"] for each in spec["versions"] if each["served"]):
                    group, kind = spec["group"], spec["names"]["kind"]
                    self.wait_for("kube-apiserver", partial(self._serves, f"{group}/{version}", kind))
                    self._types[group, kind] = f"{group}/{version}"  # a plugin may create such objects
        except BaseException:
            self.close()
            raise

    def _serves(self, version: str, kind: str) -> bool:
        self._resources.pop(version, None)
        try:
            return bool(self._resource(version, kind))
        except _Unserved:
            return False

    def keep_only(self, entries: Iterable[Entry]) -> None:
        """Delete what was loaded or created before, except for those objects that are still as given."""
        wanted = {identity_of(each.manifest): each for each in entries}
        kept = set()
        for (_, kind), version in self._types.items():
            for item in self.objects(version, kind):
                identity, metadata = identity_of(item), item["metadata"]
                stored, sent = self._stored.get(identity), self._sent.get(identity)
                managers = [each["manager"] for each in metadata.get("managedFields", ())]
                if stored is None and "kube-apiserver" in managers:
                    continue
                is_unchanged = stored and stored["resourceVersion"] == metadata["resourceVersion"]
                if is_unchanged and sent and sent[0] == wanted.get(identity):
                    kept.add(identity)
                else:
                    self.delete(item)
        self._sent = {identity: self._sent[identity] for identity in kept}
        self._stored = {identity: self._stored[identity] for identity in kept}
        self.notes = {identity: note for identity, note in self.notes.items() if identity in kept}

    def delete(self, item: Manifest) -> None:
        """Remove a stored object at once, since no controller would remove its finalizers."""
        if item["metadata"].get("finalizers"):
            self.api.send("PATCH", self.path_of(item), {"metadata": {"finalizers": None}}, "merge")
        self.api.send("DELETE", self.path_of(item), _AT_ONCE)  # it may have gone with its finalizers

    def put_namespaces(self, manifests: Sequence[Manifest]) -> None:
        """Create or relabel namespaces. Without a controller they cannot be deleted, and do no harm."""
        for manifest in manifests:
            name = manifest["metadata"]["name"]
            if self._namespaces.get(name) != manifest:
                body = {key: value for key, value in manifest.items() if key != "status"}
                if self.api.has(path := self.path_of(manifest)):
                    self._write("PUT", path, body, manifest)
                else:
                    self._write("POST", self.collection("v1", "Namespace"), body, manifest)
                self._namespaces[name] = manifest

    def create(self, entries: Iterable[Entry]) -> None:
        """Create the objects that `keep_only` has not kept, with their status.

        Raises
        ------
        Skipped
            If the server lacks or refuses an object that affects scheduling, or drops such a field.
        """
        for entry in entries:
            identity = group, kind, _, _ = identity_of(entry.manifest)
            try:
                self._create(entry, entry.manifest)
            except (_Unserved, _Invalid) as error:
                is_custom = any(each["spec"]["group"] == group for each in self.definitions)
                if entry.rebuilt:
                    self._create(entry, entry.rebuilt)
                    self.notes[identity] = f"{kind} is rebuilt from the fields that kubestow reads: {error}"
                elif entry.is_required or (is_custom and isinstance(error, _Invalid)):
                    raise
                else:
                    self.notes[identity] = f"{kind} is left out: {error}"

    def _create(self, entry: Entry, manifest: Manifest) -> None:
        version, kind = manifest["apiVersion"], manifest["kind"]
        body = manifest | {"metadata": dict(manifest["metadata"])}
        namespace = body["metadata"].pop("namespace", "") or "default"
        if "create" not in self._resource(version, kind)["verbs"]:
            raise _Unserved(f"{self._server()} only reports {kind}, and cannot create it")
        if self._resource(version, kind)["namespaced"]:
            body["metadata"]["namespace"] = namespace
        body, uids = self._with_new_uids(body)
        identity = group, _, namespace, _ = identity_of(body)
        if self._sent.get(identity) == (entry, uids):
            return
        if identity in self._stored:  # its owner is new, or its status was refused
            self.delete(body | {"metadata": self._stored.pop(identity)})
        self._types[group, kind] = version
        if kind == "DeviceClass":  # the scheduler may create claims for extended resources
            self._types[group, "ResourceClaim"] = version
        try:
            stored = self._write("POST", self.collection(version, kind, namespace), body, body)
        except Refused as error:
            if error.status == _CONFLICT:  # each server has its own, such as the system PriorityClasses
                return
            raise
        self._stored[identity] = stored["metadata"]
        status, stored_status = body.get("status"), stored.get("status") or {}
        if isinstance(status, dict) and any(v and v != stored_status.get(k) for k, v in status.items()):
            stored = self._write("PATCH", f"{self.path_of(body)}/status", {"status": status}, body)
            self._stored[identity] = stored["metadata"]
        modelled = entry.rebuilt or (manifest if entry.is_required else {})
        if field := dropped_field(body, stored, modelled):
            raise Skipped(f"{self._server()} lacks the field {field} of {_described(stored)}")
        self._sent[identity] = entry, uids

    def _write(self, method: str, path: str, body: Manifest, manifest: Manifest) -> Manifest:
        try:
            return self.api.call(method, path, body, "merge")
        except Refused as error:
            is_without_status = error.status == 404 and method == "PATCH"
            if is_without_status:
                return self.api.call("GET", self.path_of(manifest))
            if error.status not in _INVALID:
                raise
            raise _Invalid(f"{self._server()} refuses {_described(manifest)}: {error}") from None

    def _with_new_uids(self, manifest: Manifest) -> tuple[Manifest, list[str]]:
        """Return a copy that refers to objects by the uids that the server has given them, and those."""
        body, (_, kind, namespace, _) = deepcopy(manifest), identity_of(manifest)
        owners = body["metadata"].get("ownerReferences")
        references: list[tuple[str, str, Any]] = [
            (str(owner.get("apiVersion")).rpartition("/")[0], str(owner.get("kind")), owner)
            for owner in (owners if isinstance(owners, list) else ())
            if isinstance(owner, dict)
        ]
        if kind == "ResourceClaim":
            references += [("", "Pod", user) for user in (body.get("status") or {}).get("reservedFor") or ()]
        elif kind == "PersistentVolume" and (claim := (body.get("spec") or {}).get("claimRef")):
            references.append(("", "PersistentVolumeClaim", claim))
        uids = []
        for group, target, reference in references:
            name = str(reference.get("name"))
            scopes = (str(reference.get("namespace", namespace)), "")
            if stored := next(
                filter(None, (self._stored.get((group, target, s, name)) for s in scopes)), None
            ):
                reference["uid"] = stored["uid"]
                uids.append(stored["uid"])
            elif target == "Pod":
                reference.setdefault("uid", f"gone-{name}")
        return body, uids

    def _server(self) -> str:
        return f"kube-apiserver {self.api.call('GET', '/version')['gitVersion'].removeprefix('v')}"


def _prefix(version: str) -> str:
    return f"/{'apis' if '/' in version else 'api'}/" + "/".join(
        quote(p, safe="") for p in version.split("/", 1)
    )


def _described(manifest: Manifest) -> str:
    _, kind, namespace, name = identity_of(manifest)
    return f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}"
