"""Read an external scheduler's placements: a later dump, Binding objects, a plan, or `pod,node` CSV."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from pydantic import ValidationError

from ...models.errors import InputError
from ...models.inputs.placements import Placements
from ...models.kubernetes.annotations import NEEDS_ADMISSION
from ...models.kubernetes.kueue import KueueWorkload
from ...models.lifecycle.owners import is_made_up, owner_key
from ...models.plan import Plan
from ...models.round_snapshot import RoundSnapshot
from ...models.validation.reading import first_error
from ..manifests import parse_snapshot
from ..other_schedulers.kueue_evictions import is_evicted, statuses
from ..other_schedulers.kueue_flavors import HOSTNAME
from ..other_schedulers.kueue_workloads import is_active
from ..other_schedulers.translation import group_pods_by
from ..parsing.documents import as_utf8, read_documents
from ..parsing.objects import unroll
from ..parsing.rows import rows_of
from .later_pods import has_made_up_name, later_pods

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...models.kubernetes.pod import Pod
    from ...models.managed_jobs import ManagedJob
    from ...models.snapshot import Snapshot

# The signs of each format: a CSV header with `pod` and `node`, a Binding or Eviction, and a kubestow plan.
_HEADER: Final = re.compile(rb'^(?=[\w ",;\t]*\bpod\b)(?=[\w ",;\t]*\bnode\b)[\w ",;\t]+\r?$', re.I | re.M)
_BINDING: Final = re.compile(rb"""\bkind["']?\s*:\s*["']?(?:Binding|Eviction)(?:List)?\b""")
_PLAN: Final = re.compile(rb'"scheduler"\s*:\s*"(?:greedy|optimal|given)"|^scheduler:', re.M)


def parse_placements(
    snapshot: Snapshot, source: str, files: Iterable[tuple[str, bytes]]
) -> Placements | Plan:
    """Recognise the format of files by their content, and read them.

    Raises
    ------
    InputError
        If they are malformed, or name a pod or node that the snapshot lacks.
    """
    contents = [(file, as_utf8(file, content)) for file, content in files]
    if len(contents) == 1:
        [(file, content)] = contents
        start = content[:4096].replace(b"\r", b"\n")
        if file.lower().endswith((".csv", ".tsv")) or (_HEADER.search(start) and b"apiVersion" not in start):
            return named_placements(snapshot, source, _rows(file, content))
        if _PLAN.search(content) and (plan := _plan(file, content)) is not None:
            return plan
    if any(_BINDING.search(content) for _, content in contents) and (pairs := list(_bindings(contents))):
        return named_placements(snapshot, source, pairs)
    return observed_placements(snapshot, parse_snapshot(contents, name=source))


def returned_placements(snapshot: Snapshot, source: str, result: object) -> Placements | Plan:
    """Read the result of a Python scheduler: a mapping from pod to node, a `Solution` or its plan."""
    plan = getattr(result, "plan", result)
    if isinstance(plan, Plan):
        return plan
    if not isinstance(result, Mapping):
        problem = f"must return a mapping of pods to nodes or a Solution, not {type(result).__name__}"
        raise InputError(source, "", "", problem)
    pairs = ((str(pod), None if node is None else str(node)) for pod, node in result.items())
    return replace(named_placements(snapshot, source, pairs), wake_after=getattr(result, "wake_after", None))


def named_placements(snapshot: Snapshot, source: str, pairs: Iterable[tuple[str, str | None]]) -> Placements:
    """Resolve pairs of pod and node. A running pod without a node is evicted."""
    pairs = list(pairs)
    if isinstance(snapshot, RoundSnapshot):  # spare it the copies of its pods
        known = {
            k: n
            for k, n in pairs
            if k in snapshot.pending_keys and isinstance(n, str) and n in snapshot.node_names
        }
        if len(known) == len(pairs):
            return Placements(source, known)
    pods = {pod.key: pod for pod in snapshot.pods}
    keys_by_name: dict[str, list[str]] = {key: [key] for key in pods}
    for pod in snapshot.pods:
        keys_by_name.setdefault(pod.name, []).append(pod.key)
    node_names = {node.name for node in snapshot.nodes}
    assignments: dict[str, str] = {}
    for name, node in pairs:
        if len(keys_by_name.get(name, ())) != 1:
            problem = "is ambiguous" if name in keys_by_name else f"is not in {snapshot.name}"
            raise InputError(source, f"pod {name!r}", "", f"{problem}; name a pod as NAMESPACE/NAME")
        [key] = keys_by_name[name]
        initial_node = pods[key].spec.node_name
        if node and node != initial_node and (not isinstance(node, str) or node not in node_names):
            raise InputError(source, f"pod {key}", "node", f"{node!r} is not a node of {snapshot.name}")
        if node and initial_node and node != initial_node:
            raise InputError(
                source, f"pod {key}", "node", f"already runs on {initial_node}; place pending pods only"
            )
        if assignments.setdefault(key, node or "") != (node or ""):
            raise InputError(source, f"pod {key}", "node", "has two different values; keep one")
    running = {key for key in assignments if pods[key].spec.node_name}
    nodes = {key: node for key, node in assignments.items() if node and key not in running}
    evicted = frozenset(key for key in running if not assignments[key])
    # A source that lists no eviction may just not report them. None means unknown, not "no evictions".
    return Placements(source, nodes, evicted=evicted or None)


def observed_placements(before: Snapshot, after: Snapshot) -> Placements:
    """Return the placements and evictions that turn a snapshot into a later one.

    A new nomination counts as a placement, and so does the host that Kueue has assigned to a pod that is not
    yet created or ungated. A running pod counts as evicted if it is gone, finished, terminating or on another
    node, or if Kueue evicts its Workload.
    """
    later, node_names = later_pods(before, after), {node.name for node in before.nodes}
    pods = [pod for pod in before.pods if not pod.is_terminal]
    awaits_pods = (before.managed_jobs or before.name_patterns or any(map(is_made_up, pods))) and any(
        node.name in node_names for node in after.nodes
    )
    if (after.pods or after.nodes) and not (awaits_pods or any(pod.key in later for pod in pods)):
        raise InputError(
            after.name, "", "", f"has no pod of {before.name}; give a later dump of that cluster"
        )
    running = [pod for pod in pods if pod.spec.node_name]
    pending = [pod for pod in pods if not pod.spec.node_name]
    # A dump with neither nodes nor earlier running pods may list only the new pods, so it shows no evictions.
    shows_evictions = bool(after.nodes) or any(pod.key in later for pod in running)
    gone = {pod.key for pod in running if shows_evictions and _has_left(pod, later.get(pod.key))}
    evicted_jobs = dict(_evicted_jobs(before, after, pods, gone))
    requeued = {pod.key for members in evicted_jobs.values() for pod in members if pod.spec.node_name}
    withdrawn = {pod.key for members in evicted_jobs.values() for pod in members} - requeued
    hosts = {node.metadata.labels.get(HOSTNAME, node.name): node.name for node in before.nodes}
    nodes = {}  # by pending pod, its new node
    n_unbound = 0
    for pod, later_pod in ((pod, later[pod.key]) for pod in pending if pod.key in later):
        if pod.key in withdrawn:
            continue
        nominated = later_pod.status.nominated_node_name
        node = later_pod.spec.node_name or (
            None if nominated == pod.status.nominated_node_name else nominated
        )
        if not node and (job := after.managed_jobs.get(later_pod.key)) and job.is_admitted:
            if NEEDS_ADMISSION in later_pod.metadata.annotations:
                host = later_pod.spec.node_selector.get(HOSTNAME, "")
                node = hosts.get(host, host)
            n_unbound += not node
        if node:
            nodes[pod.key] = node
    matched = {pod.key for pod in later.values()}
    counts = {
        "ignored pods that the instance lacks": sum(
            pod.key not in matched and bool(pod.spec.node_name or not is_made_up(pod)) for pod in after.pods
        ),
        "ignored placements on nodes that the instance lacks": sum(
            n not in node_names for n in nodes.values()
        ),
        "new pods of Workloads that Kueue has evicted count as pending": sum(
            bool(later[key].spec.node_name) for key in withdrawn if key in later
        ),
        "pods that are admitted but have no node count as pending": n_unbound,
        "pods for which it has no pod of the same workload count as pending": sum(
            has_made_up_name(before, pod) and pod.key not in later for pod in pending
        ),
        "it places none of the instance's pending pods": 0 if nodes else len(pending),
    }
    return Placements(
        after.name,
        {key: node for key, node in nodes.items() if node in node_names},
        evicted=frozenset(gone | requeued) if shows_evictions or requeued else None,
        requeued=frozenset(requeued),
        released_jobs=tuple(job.key for job in evicted_jobs if job.reserved),
        observed=True,
        allocations=tuple(_allocations(before, after, {later[key].key: node for key, node in nodes.items()})),
        notes=tuple(f"{after.name}: {text}: {n}" for text, n in counts.items() if n),
    )


def _has_left(pod: Pod, later: Pod | None) -> bool:
    return (
        later is None
        or later.is_terminal
        or later.is_terminating
        or later.spec.node_name != pod.spec.node_name
    )


def _evicted_jobs(
    before: Snapshot, after: Snapshot, pods: list[Pod], gone: set[str]
) -> Iterator[tuple[ManagedJob, list[Pod]]]:
    """Yield the Workloads that Kueue has evicted, with their pods. One that held quota may have it again."""
    earlier, later = _workloads(before), _workloads(after)
    for job, members in group_pods_by(pods, lambda pod: before.managed_jobs.get(pod.key)).items():
        if job is None or job.system != "Kueue":
            continue
        running = {pod.key for pod in members if pod.spec.node_name}
        has_left = bool(running) and running <= gone
        if (workload := later.get(job.key)) is None:
            if has_left and job.own_eviction and not later:  # a dump without Workloads
                yield job, members
        elif is_active(workload) and (
            has_left or is_evicted(workload) or _has_lost_admission(earlier.get(job.key), workload)
        ):
            yield job, members


def _workloads(snapshot: Snapshot) -> dict[str, KueueWorkload]:
    """Return the Workloads by key, and by their Job's, which one that is derived from the Job has."""
    workloads = [item for item in snapshot.custom_resources if isinstance(item, KueueWorkload)]
    by_job = {
        owner_key(item)[1]: item for item in sorted(workloads, key=is_active) if item.metadata.controller
    }
    return by_job | {item.key: item for item in workloads}


def _has_lost_admission(earlier: KueueWorkload | None, later: KueueWorkload) -> bool:
    if earlier is None or earlier.status.admission in (None, later.status.admission):
        return False
    return later.status.admission is None or "Evicted" in statuses(later.status.conditions)


def _allocations(before: Snapshot, after: Snapshot, nodes: Mapping[str, str]) -> Iterator[dict[str, Any]]:
    """Yield the claims whose allocation changed for a newly placed pod, as in `Plan.allocations`."""
    earlier = {claim.key: claim.status.allocation for claim in before.resource_claims}
    for claim in after.resource_claims:
        allocation = claim.status.allocation
        has_changed = claim.key in earlier and earlier[claim.key] != allocation
        user_nodes = (nodes.get(f"{claim.namespace}/{user.name}") for user in claim.status.reserved_for)
        if allocation and has_changed and (node := next(filter(None, user_nodes), None)):
            devices = [r.to_manifest() for r in allocation.devices.results]
            yield {"claim": claim.key, "node": node, "devices": devices}


def _rows(file: str, content: bytes) -> Iterator[tuple[str, str | None]]:
    for row in rows_of(file, content, ("pod", "node"), ""):
        pod, namespace, node = row.text("pod"), row.text("namespace"), row.text("node")
        yield (
            f"{namespace}/{pod}" if namespace and "/" not in pod else pod,
            None if node == "<none>" else node,
        )


def _plan(file: str, content: bytes) -> Plan | None:
    document = next(read_documents(file, content), None)
    try:
        return Plan.model_validate(document) if isinstance(document, dict) and "tiers" in document else None
    except ValidationError as error:
        raise InputError(file, "", *first_error(error)) from None


def _bindings(contents: Sequence[tuple[str, bytes]]) -> Iterator[tuple[str, str | None]]:
    for file, content in contents:
        for number, document in enumerate(read_documents(file, content), 1):
            for place, kind, _, raw in unroll(file, document, f"document {number}"):
                match kind, raw.get("metadata"), raw.get("target"):
                    case "Binding", {"name": str(name), **meta}, {"name": str(node)} if node:
                        yield f"{meta.get('namespace') or 'default'}/{name}", node
                    case "Eviction", {"name": str(name), **meta}, _:
                        yield f"{meta.get('namespace') or 'default'}/{name}", None
                    case "Binding", {"name": str()}, _:
                        raise InputError(file, place, "target.name", "required")
                    case "Binding" | "Eviction", _, _:
                        raise InputError(file, place, "metadata.name", "required")
