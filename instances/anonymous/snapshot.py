"""Anonymise a snapshot's objects, for `kubestow snapshot`: the entry point of this package.

Kubernetes derives some names from others, such as a StatefulSet's pods and claims. Those names are found
here, so that their pseudonyms are derived in the same way.
"""

from collections.abc import Iterable, Iterator, Mapping
from tempfile import TemporaryFile
from typing import Any, Final

import orjson

from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.gpu_sharing import HAMI_SCHEDULER
from ...models.kubernetes.kinds import model_of
from ...models.kubernetes.kueue_keys import GATES
from ...models.kubernetes.volcano_keys import DEFAULT_QUEUE, SCHEDULER
from ...models.kubernetes.workload_kinds import BUILT_IN_KINDS, UNKNOWN_KIND, KindTable, WorkloadKind
from ...runtime.progress import ProgressListener, ignore_progress
from ..parsing.recognition import is_stored
from .pseudonyms import Pseudonyms, ordinal
from .strings import KNOWN_DRIVERS, STANDARD_ATTRIBUTES, StringRewriter
from .walk import rewritten

# The number of examples in a note.
_SHOWN: Final = 3


class Anonymiser:
    """Replaces the names in a snapshot's objects, in two passes: collect, then rewrite.

    Attributes
    ----------
    notes : list of str
        The names that are kept, and why; available once all are collected.
    """

    def __init__(self) -> None:
        self.notes: list[str] = []
        self._pseudonyms = Pseudonyms()
        self._pseudonyms.preserve(
            (*GATES, *KNOWN_DRIVERS, STANDARD_ATTRIBUTES, DEFAULT_QUEUE, SCHEDULER, HAMI_SCHEDULER)
        )
        self._rewriter = StringRewriter(self._pseudonyms)
        self._rows: list[WorkloadKind] = []
        # By kind, apiVersion and name: the workloads and pods' owners, each with its claim templates' names.
        self._workloads: dict[tuple[str, str, str], list[str]] = {}
        self._operator_names: dict[str, tuple[str, str, str]] = {}  # each with its head, separator and tail
        self._replica_sets: dict[str, Mapping[str, str]] = {}  # each with the labels of one of its pods

    def collect(self, raw: Mapping[str, Any]) -> None:
        """Note the names in an object."""
        model = model_of(raw)
        if model is None:
            return
        rewritten(self._rewriter, model, raw)  # in this pass, rewriting only collects the strings
        self._record_composite_names(raw)
        if model is CustomWorkload:
            self._record_operator_names(raw)
        elif model is WorkloadKind:
            self._rows.append(WorkloadKind.model_validate(raw))

    def finish_collection(self) -> None:
        """End the collection pass, and assign the pseudonyms."""
        kinds = KindTable(self._rows)
        numbered, revisioned = [], set()
        for (kind, version, name), claim_templates in self._workloads.items():
            row = kinds.row(kind, version) or BUILT_IN_KINDS.get(kind, UNKNOWN_KIND)
            if row.manages == "ordinals":
                numbered.append((name, claim_templates))
            elif row.revision_label:
                revisioned.add(name)
        self._define_stateful_set_names(numbered)
        self._define_replica_set_names(kinds, revisioned)
        self._define_operator_names()
        self._note_preserved_names()
        self._pseudonyms.assign()

    def _define_stateful_set_names(self, sets: list[tuple[str, list[str]]]) -> None:
        """Derive the pseudonyms of StatefulSets' pods and claims from the sets and claim templates."""
        set_names = {name for name, _ in sets}
        # A set's pods are named <set>-<ordinal>, and its claims <claim template>-<set>-<ordinal>.
        claim_prefixes = {
            f"{template}-{set_name}": (template, set_name)
            for set_name, templates in sets
            for template in templates
        }
        for name in self._pseudonyms.strings_in("name"):
            parts = ordinal(name)
            if parts is None:
                continue
            prefix, number = parts
            if prefix in set_names or prefix in claim_prefixes:
                # Only the head and the tail get pseudonyms, so as part of the separator the ordinal is kept.
                self._pseudonyms.define_composite(name, head=prefix, separator=f"-{number}", tail="")
        for prefix, (template, set_name) in claim_prefixes.items():
            self._pseudonyms.define_composite(prefix, head=template, separator="-", tail=set_name)

    def _define_replica_set_names(self, kinds: KindTable, workloads: set[str]) -> None:
        """Derive the pseudonyms of ReplicaSets, named `<workload>-<hash>`, from their workloads'."""
        for name, labels in sorted(self._replica_sets.items()):
            owner = kinds.replica_set_owner(name, labels)
            head = owner[1] if owner else name.rpartition("-")[0]
            if owner or head in workloads:
                template_hash = name[len(head) + 1 :]
                self._pseudonyms.collect("name", head)
                self._pseudonyms.collect("suffix", template_hash)
                self._pseudonyms.define_composite(name, head=head, separator="-", tail=template_hash)

    def _define_operator_names(self) -> None:
        """Derive the pseudonyms of the Jobs and claims of operators' workloads, with up to two ordinals."""
        # A name that is composed already stays so, because one with two compositions would be kept.
        for name, (head, separator, tail) in self._operator_names.items():
            if not self._pseudonyms.is_composite(name):
                self._pseudonyms.define_composite(name, head=head, separator=separator, tail=tail)
        for name in (*self._pseudonyms.strings_in("name"), *self._pseudonyms.strings_in("value")):
            parts = (
                ordinal(name) if self._operator_names and not self._pseudonyms.is_composite(name) else None
            )
            if parts and parts[0] not in self._operator_names:
                parts = ordinal(parts[0])
            if parts and (head := parts[0]) in self._operator_names:
                self._pseudonyms.define_composite(name, head=head, separator=name[len(head) :], tail="")

    def _record_operator_names(self, raw: Mapping[str, Any]) -> None:
        meta = _map(raw, "metadata")
        if is_stored(raw) and not _map(raw, "spec").get("suspend"):  # it has its pods already
            return
        name, namespace = str(meta.get("name", "")), str(meta.get("namespace") or "default")
        for pod_set in _maps(_map(raw, "spec"), "reducedPodSets"):
            claims = (*_maps(pod_set, "sharedClaims"), *_maps(pod_set, "volumeClaimTemplates"))
            composites = [(str(_map(claim, "metadata").get("name") or ""), "-", name) for claim in claims]
            if raw.get("kind") == "JobSet":
                job = (name, "-", str(pod_set.get("name")))
                composites += [job, (namespace, "_", "".join(job))]
            self._operator_names |= {"".join(parts): parts for parts in composites}

    def _note_preserved_names(self) -> None:
        """Keep the strings whose spelling a device selector inspects, and report all names that stay."""
        if self._rewriter.string_inspecting_selectors:
            preserved = self._pseudonyms.device_strings()
            self._pseudonyms.preserve(preserved)
            shown = "; ".join(list(self._rewriter.string_inspecting_selectors)[:_SHOWN])
            self.notes.append(
                f"{len(preserved)} driver names and attribute values are not anonymised, because a device "
                f"selector inspects their contents: {shown}"
            )
        if self._pseudonyms.ambiguous:
            shown = ", ".join(sorted(self._pseudonyms.ambiguous)[:_SHOWN])
            self.notes.append(
                f"{len(self._pseudonyms.ambiguous)} claim names, and their pod and volume names, are not "
                f"anonymised, because they are ambiguous: {shown}"
            )

    def rewritten(self, raw: Mapping[str, Any]) -> dict[str, Any] | None:
        """Return an object with new names, or None if its kind does not affect scheduling."""
        model = model_of(raw)
        return None if model is None else rewritten(self._rewriter, model, raw)

    def _record_composite_names(self, raw: Mapping[str, Any]) -> None:
        """Record the names that are composed of other names."""
        meta, spec = _map(raw, "metadata"), _map(raw, "spec")
        name, kind = str(meta.get("name", "")), raw.get("kind")
        if kind == "Pod":
            for volume in _maps(spec, "volumes"):
                if isinstance(volume.get("ephemeral"), dict):
                    volume_name = str(volume.get("name", ""))
                    claim_name = f"{name}-{volume_name}"  # Kubernetes creates the claim under this name
                    self._pseudonyms.collect("name", claim_name)
                    self._pseudonyms.define_composite(claim_name, head=name, separator="-", tail=volume_name)
            for owner in _maps(meta, "ownerReferences"):
                identity = str(owner.get("kind")), str(owner.get("apiVersion")), str(owner.get("name", ""))
                self._workloads.setdefault(identity, [])
                if owner.get("kind") == "ReplicaSet":
                    self._replica_sets[identity[2]] = _map(meta, "labels")
        elif kind == "ReplicaSet":
            self._replica_sets.setdefault(name, {})
        elif kind in BUILT_IN_KINDS or "reducedPodSets" in spec:
            templates = (_map(item, "metadata") for item in _maps(spec, "volumeClaimTemplates"))
            claim_names = self._workloads.setdefault((str(kind), str(raw.get("apiVersion")), name), [])
            claim_names += (str(item.get("name", "")) for item in templates)


def anonymous(
    objects: Iterable[Mapping[str, Any]], anonymiser: Anonymiser, listener: ProgressListener = ignore_progress
) -> Iterator[dict[str, Any]]:
    """Yield the objects with new names, in order; `listener` receives progress.

    Between the two passes they are stored in an unnamed temporary file that only this user can read.
    """
    with TemporaryFile() as spool:
        total = 0
        for raw in objects:
            anonymiser.collect(raw)
            spool.write(orjson.dumps(raw) + b"\n")
            total += 1
        anonymiser.finish_collection()
        spool.seek(0)
        for number, line in enumerate(spool):
            listener("anonymising: objects", number, total)
            anonymised = anonymiser.rewritten(orjson.loads(line))
            if anonymised is not None:
                yield anonymised


def _map(raw: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    value = raw.get(name)
    return value if isinstance(value, dict) else {}


def _maps(raw: Mapping[str, Any], name: str) -> Iterator[Mapping[str, Any]]:
    value = raw.get(name)
    if isinstance(value, list):
        yield from (item for item in value if isinstance(item, dict))
