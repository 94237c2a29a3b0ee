"""Translate a suggestion's changes into kubectl commands, with at most two calls in each.

A pod's spec is mostly immutable, so the template of its workload is patched instead. Pods without a
controller, and Jobs, whose template is also immutable, are replaced, but only after a server-side dry run has
accepted the replacement. The list of containers is never patched as a whole, because kubestow keeps only the
containers' resources and would erase their other fields.

Sources: kubernetes pkg/apis/core/validation (ValidatePodUpdate), and kubectl patch, set resources and
replace.
"""

from __future__ import annotations

import json
import re
from hashlib import sha256
from shlex import quote
from typing import TYPE_CHECKING, Any, Final

from ...models.fix_ranking import JOB_RESTARTS
from ...models.inputs.changes import (
    COPY_OF_NODE_PREFIX,
    AddNodes,
    CordonNode,
    DeletePod,
    Patch,
    ScaleWorkload,
)
from ...models.kubernetes.controllers import Deployment
from ...models.kubernetes.kueue_keys import QUEUE
from ...models.kubernetes.volcano import VolcanoJob, VolcanoQueue
from ...models.kubernetes.volcano_keys import TASK
from ...models.kubernetes.workload_kinds import BUILT_IN_KINDS, KindTable
from ...models.lifecycle.node_states import faults_of, is_down
from ...models.lifecycle.owners import Owners, is_built_in
from .change_sets import difference
from .destruction import may_still_run, template_edit_loss
from .gang_fields import resized_source, volcano_job
from .managers import Managers
from .templates import (
    NO_PARTITION,
    after_resuming,
    changed_requests,
    is_patched_in_place,
    is_paused,
    may_keep_revision,
    new_priority_class,
    owner_of,
    submitted_patch,
    template_patch,
    without_derived_terms,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...models.inputs.changes import Change, ChangeSet
    from ...models.kubernetes.meta import KubeObject
    from ...models.kubernetes.pod import Pod
    from ...models.kubernetes.policy import PodDisruptionBudget
    from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
    from ...models.pending import Manager
    from ...models.snapshot import Snapshot

_MAX_INLINE: Final = 160  # a longer patch goes into a file
_LINE_WIDTH: Final = 100
_MAX_BACKOFF_SECONDS: Final = 10  # by default, kube-scheduler retries a pod within this time
_NO_PROMPT: Final = "--interactive=false"  # a kuberc can ask for one, which would skip the deletion
_JOB_LABELS: Final = dict.fromkeys(
    prefix + name for prefix in ("", "batch.kubernetes.io/") for name in ("controller-uid", "job-name")
)
"""A merge patch that removes the labels that the API server generates for a Job; None deletes a key."""


class _InvalidName(ValueError):
    """Raised for a name that Kubernetes would reject, and that a shell or kubectl could misread."""


def kubectl_lines(snapshot: Snapshot, change_set: ChangeSet) -> tuple[str, ...]:
    """Return the commands without duplicates. Added nodes and objects with a manager get a comment."""
    lines, managers = dict[str, None](), Managers(snapshot)
    patched = {change.target for change in change_set.changes if isinstance(change, Patch)}
    revived = {node.name for node in snapshot.nodes if f"Node/{node.name}" in patched and is_down(node)}
    ending = {
        f"pod/{pod.key}" for pod in snapshot.pods if pod.spec.node_name in revived and pod.is_terminating
    }
    for change in sorted(change_set.changes, key=lambda change: _queue_depth(managers, change)):
        if not (isinstance(change, DeletePod) and (change.evict or change.pod in ending)):
            lines.update(dict.fromkeys(_if_valid(_lines(snapshot, change, managers.of_change(change)))))
    return (*lines, *_if_valid(_move_lines(snapshot, *moves_of(snapshot, change_set))))


def _queue_depth(managers: Managers, change: Change) -> int:
    """Count a Volcano Queue's ancestors. Its webhook refuses a capability above theirs, so they go first."""
    chain = [change.target if isinstance(change, Patch) else ""]
    while isinstance(queue := managers.objects.get(chain[-1]), VolcanoQueue) and chain[-1] not in chain[:-1]:
        chain.append(f"Queue/{queue.spec.parent}")
    return len(chain)


def moves_of(snapshot: Snapshot, change_set: ChangeSet) -> tuple[list[Pod], tuple[str, ...]]:
    """Return the pods that some changes evict, and the nodes to cordon so that no replacement returns."""
    changes, pods = change_set.changes, {f"pod/{pod.key}": pod for pod in snapshot.pods}
    moved = [pods[each.pod] for each in changes if isinstance(each, DeletePod) and each.evict]
    moved.sort(key=lambda pod: -pod.priority)  # the order in which a queue would hold their replacements
    hosts = {pod.spec.node_name for pod in moved}
    nodes = (node for node in snapshot.nodes if node.name in hosts)
    return moved, tuple(
        n.name for n in nodes if not n.spec.unschedulable or CordonNode(n.name, on=False) in changes
    )


def _move_lines(snapshot: Snapshot, pods: Sequence[Pod], nodes: Sequence[str]) -> Iterator[str]:
    if names := " ".join(map(_name, nodes)):
        yield f"kubectl cordon {names}"
    for k, eviction in enumerate(map(_eviction, pods)):
        may_be_refused = k and snapshot.pod_disruption_budgets  # until the earlier replacements are ready
        yield f"for _ in $(seq 120); do {eviction} && break; sleep 5; done" if may_be_refused else eviction
    if names:
        for pod in pods:  # `kubectl wait --for=delete` could hang on a replacement of the same name
            query = (
                f"kubectl get {_object(pod)} --ignore-not-found -o jsonpath={{.metadata.deletionTimestamp}}"
            )
            yield f'while [ -n "$({query})" ]; do sleep 1; done'
        yield from (f"sleep {_MAX_BACKOFF_SECONDS}", f"kubectl uncordon {names}")


def budget_deletions(keys: Iterable[str]) -> tuple[str, ...]:
    """Return the commands that delete some PodDisruptionBudgets that have no manager."""
    return _if_valid(f"kubectl delete poddisruptionbudget {_name_arguments(f'/{key}')}" for key in keys)


def _if_valid(lines: Iterator[str]) -> tuple[str, ...]:
    try:
        return tuple(lines)
    except _InvalidName as error:
        return (f"# no command: {_escape(str(error))} is not a valid name",)


def _name(name: str) -> str:
    """Return a name for use in a command; raise `_InvalidName` if that is not safe."""
    if not re.fullmatch(r"\w[\w.:-]*", name, re.ASCII):
        raise _InvalidName(name)
    return name


def _escape(text: str) -> str:
    """Format a string for a comment: on one line, and quoted for shells that disable comments."""
    return quote(json.dumps(text)[1:-1])


def _manager_name(manager: Manager) -> str:
    kind, _, key = manager.object.partition(" ")
    return _escape(f"{kind}/{key.rpartition('/')[2]}")


def _lines(snapshot: Snapshot, change: Change, manager: Manager | None) -> Iterator[str]:
    match change:
        case Patch(target, merge) if target.startswith("Pod/"):
            pod = next(item for item in snapshot.pods if f"Pod/{item.key}" == target)
            yield from _pod_lines(snapshot, pod, merge["spec"], manager)
        case Patch(target, merge) if manager and target.startswith(("PodGroup/", "CompositePodGroup/")):
            yield from _gang_lines(_manager_name(manager), merge["spec"])
        case Patch(target, merge) if manager:
            yield from _with_patch(f"# change {_manager_name(manager)}, so that {_escape(target)} has", merge)
        case ScaleWorkload(target, replicas) if manager:
            yield f"# change {_manager_name(manager)}, so that {_escape(target)} has {replicas} replicas"
        case CordonNode(node, on):
            yield f"kubectl {'cordon' if on else 'uncordon'} {_name(node)}"
        case DeletePod(target) if pending := [
            p for p in snapshot.pods if f"pod/{p.key}" == target and not p.spec.node_name
        ]:
            yield _pending_deletion(pending[0])
        case DeletePod(target):
            deletion = f"kubectl delete pod {_name_arguments(target)} --grace-period=0 --force {_NO_PROMPT}"
            if any(f"pod/{p.key}" == target and may_still_run(Owners(snapshot), p) for p in snapshot.pods):
                yield f"# only once its containers have stopped, or its node is powered off: {deletion}"
            else:
                yield deletion
        case AddNodes(source, count):
            plural = "" if count == 1 else "s"
            kind = "like" if source.startswith(COPY_OF_NODE_PREFIX) else "of group"
            yield f"# add {count} node{plural} {kind} {_escape(source.removeprefix(COPY_OF_NODE_PREFIX))}"
        case ScaleWorkload(target, replicas):
            kind, _, key = target.partition("/")
            if autoscaler := snapshot.autoscalers.get(f"{kind} {key}"):  # it would undo `kubectl scale`
                yield from _patch(_object(autoscaler), {"spec": autoscaler.limits_for(replicas)})
            else:
                yield f"kubectl scale {_name(kind.lower())} {_name_arguments(target)} --replicas={replicas}"
        case Patch(target, merge):
            yield from _patch_lines(snapshot, target, merge)


def _pending_deletion(pod: Pod) -> str:
    """Return the command that deletes a pod, unless it has been bound meanwhile."""
    selection = f"-n {_name(pod.namespace)} --field-selector metadata.name={_name(pod.name)},spec.nodeName="
    return f"kubectl delete pod {selection} --ignore-not-found --wait=false {_NO_PROMPT}"


def _eviction(pod: Pod) -> str:
    """Return a call of the Eviction API, which respects PDBs and which Jobs can tell from a failure."""
    body: dict[str, Any] = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}}
    if pod.metadata.uid:
        body["deleteOptions"] = {"preconditions": {"uid": pod.metadata.uid}}
    path = f"/api/v1/namespaces/{_name(pod.namespace)}/pods/{_name(pod.name)}/eviction"
    return f"printf %s {_json(body)} | kubectl create --raw {path} -f -"


def _name_arguments(target: str) -> str:
    """Convert `KIND/NAMESPACE/NAME` into the kubectl arguments `NAME -n NAMESPACE`."""
    _, namespace, name = target.split("/", 2)
    return f"{_name(name)} -n {_name(namespace)}"


def _patch_lines(snapshot: Snapshot, target: str, merge: Mapping[str, Any]) -> Iterator[str]:
    kind, _, key = target.partition("/")
    if kind == "Node" and all(node.name != key for node in snapshot.nodes):
        yield f"# the new node must be in another {' and '.join(map(_escape, merge['metadata']['labels']))}"
    elif kind == "Node":  # its controllers remove the taints once it is repaired
        for fault in faults_of(next(item for item in snapshot.nodes if item.name == key)):
            yield f"# {_name(key)} is {fault.text}: {fault.remedy}"
        yield f"kubectl describe node {_name(key)}"
    elif kind == "PodDisruptionBudget" and "status" in merge:
        budget = next(item for item in snapshot.pod_disruption_budgets if item.key == key)
        allowed = merge["status"]["disruptionsAllowed"]
        yield from _patch(f"poddisruptionbudget {_name_arguments(target)}", budget_patch(budget, allowed))
    elif kind in ("ClusterQueue", "Cohort", "Queue"):
        queue = next(item for item in snapshot.custom_resources if (item.kind, item.key) == (kind, key))
        group, _, version = queue.api_version.partition("/")
        yield from _patch(f"{kind.lower()}s.{_name(version)}.{group} {_name(key)}", merge)
    elif kind in ("PodGroup", "CompositePodGroup", "Workload"):
        yield from _group_lines(snapshot, kind, key, merge)
    elif kind == "Job" and (job := volcano_job(snapshot, key)):
        yield from _volcano_job_lines(job, merge["spec"])
    elif kind == "StatefulSet":  # its pods are deleted next
        yield from _patch(statefulset := f"statefulset {_name_arguments(target)}", merge)
        yield _await_controller(statefulset)
    elif kind == "ResourceClaim":
        yield from _patch(f"resourceclaim {_name_arguments(target)} --subresource=status", merge)
    else:
        yield from _patch(f"{kind.lower()} {_name_arguments(target)}", merge)


def _volcano_job_lines(job: VolcanoJob, spec: Mapping[str, Any]) -> Iterator[str]:
    """Patch the minimums of a Job and its tasks. A merge patch of the tasks would erase their templates."""
    values = {"/spec/minAvailable": spec["minAvailable"]}
    for k, task in enumerate(spec.get("tasks", ())):
        if task.get("minAvailable") != job.spec.tasks[k].min_available:
            values[f"/spec/tasks/{k}/minAvailable"] = task["minAvailable"]
    operations = [{"op": "add", "path": path, "value": value} for path, value in values.items()]
    yield from _patch(f"jobs.batch.volcano.sh {_name_arguments(f'Job/{job.key}')}", operations, "json")


def _group_lines(snapshot: Snapshot, kind: str, key: str, merge: Mapping[str, Any]) -> Iterator[str]:
    """Patch a group's minCount, its only mutable field after v1alpha2; describe any other change.

    `kubectl replace --force` would hang, because a finalizer keeps a PodGroup while it has pods.
    """
    groups: tuple[PodGroup | CompositePodGroup, ...] = (*snapshot.pod_groups, *snapshot.composite_pod_groups)
    group = next((item for item in groups if (item.kind, item.key) == (kind, key)), None)
    is_mutable = group and kind == "PodGroup" and not group.api_version.endswith("v1alpha2")
    if field := resized_source(snapshot, Patch(f"{kind}/{key}", merge)):
        item = field.item
        resource = _name(f"{item.kind.lower()}s.{item.api_version.partition('/')[0]}")
        yield from _patch(
            f"{resource} {_name_arguments(f'/{item.key}')}", {"spec": {field.name: field.value}}
        )
    elif is_mutable and merge["spec"].keys() == {"schedulingPolicy"}:
        yield from _patch(f"podgroups.scheduling.k8s.io {_name_arguments(f'{kind}/{key}')}", merge)
    else:
        text = f"# {kind} {_escape(key)} is immutable: delete it and its pods, and create them again with:"
        yield from _with_patch(text, merge)


def _gang_lines(workload: str, spec: Mapping[str, Any]) -> Iterator[str]:
    """Describe the patch of a pod group as a change of the workload behind it."""
    start = f"# change {workload}, so that its gang"
    if count := spec.get("schedulingPolicy", {}).get("gang", {}).get("minCount"):
        yield f"{start} can start with {count} of its pods"
    if constraints := spec.get("schedulingConstraints"):
        keys = [_escape(c["key"]) for c in constraints.get("topology") or () if c.get("mode") != "Preferred"]
        yield f"{start} requires {'one ' + ' and '.join(keys) if keys else 'no topology'}"
    if "priority" in spec:
        yield f"{start} has priority {spec['priority']}"


def _patch(target: str, patch: Any, patch_type: str = "merge") -> list[str]:
    return _with_patch(f"kubectl patch {target} --type={patch_type}", patch, "-p ", "--patch-file ")


def _with_patch(start: str, patch: Any, inline_flag: str = "", file_flag: str = "") -> list[str]:
    """Return a line that ends in a patch. A long patch is first written to a file."""
    if len(text := _json(patch)) <= _MAX_INLINE:
        return [f"{start} {inline_flag}{text}"]
    file = f"patch-{_digest(text)}.json"
    return [f"printf %s {quote(_wrapped(_tidy(patch)))} > {file}", f"{start} {file_flag}{file}"]


def _digest(text: str) -> str:
    """Return a suffix that keeps the files of different commands apart."""
    return sha256(text.encode()).hexdigest()[:6]


def _wrapped(value: Any, indent: str = "") -> str:
    """Format JSON, with a line for each item of a value that is too long for one line."""
    text, inner = json.dumps(value), indent + "  "
    if len(indent + text) <= _LINE_WIDTH or not isinstance(value, dict | list):
        return text
    items = (
        [(f"{json.dumps(k)}: ", v) for k, v in value.items()]
        if isinstance(value, dict)
        else [("", v) for v in value]
    )
    if len(items) == 1:
        return f"{text[0]}{items[0][0]}{_wrapped(items[0][1], indent)}{text[-1]}"
    return text[0] + ",".join(f"\n{inner}{key}{_wrapped(item, inner)}" for key, item in items) + text[-1]


def _json(value: Any) -> str:
    return quote(json.dumps(_tidy(value), separators=(",", ":")))


def _tidy(value: Any) -> Any:
    """Shorten a patch by omitting the empty fields of its list items.

    A merge patch repeats a changed list in full, with every default: a toleration `{"key": "a", "value": ""}`
    becomes `{"key": "a"}`. Outside lists, an empty value is itself a change, and stays.
    """
    if isinstance(value, dict):
        return {key: _tidy(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_without_empty(item) for item in value]
    return value


def _without_empty(item: Any) -> Any:
    """Return a list item without its empty fields, at any depth, unless being empty has a meaning."""
    if not isinstance(item, dict):
        return item
    result = {}
    for key, value in item.items():
        selects_everything = key.endswith("Selector") and value == {}  # unlike an absent selector
        if (value in ("", [], {}) and not selects_everything) or (key, value) == ("mode", "Required"):
            continue
        if key == "matchLabels":  # "" is a valid label value
            result[key] = value
        elif isinstance(value, list):
            result[key] = [_without_empty(entry) for entry in value]
        else:
            result[key] = _without_empty(value)
    return result


def budget_patch(budget: PodDisruptionBudget, allowed: int) -> dict[str, Any]:
    """Return the spec with which a budget allows this many disruptions, given its status."""
    status = budget.status
    healthy = max(status.current_healthy - allowed, 0)
    if budget.spec.min_available is not None:
        return {"spec": {"minAvailable": healthy}}
    return {"spec": {"maxUnavailable": max(status.expected_pods - healthy, 0)}}


# -- pods --


def _pod_lines(
    snapshot: Snapshot, pod: Pod, spec_patch: Mapping[str, Any], manager: Manager | None
) -> Iterator[str]:
    """Yield the commands that apply a patch of a pod's spec: to the pod, its template or a new copy.

    The API server derives selector terms from `matchLabelKeys` and rejects a new pod that already has them,
    so they are removed from everything that creates a pod (`without_derived_terms`).
    """
    stored_spec = pod.spec.to_manifest()  # as the API server stores it, after admission
    resumed = after_resuming(snapshot, pod).get(pod.key)
    if resumed and spec_patch == difference(stored_spec, resumed.spec.to_manifest()):
        spec_patch = {}  # the paused template has the change already
    # Containers are changed by `kubectl set resources`, and all other fields by `patch`.
    patch = submitted_patch(snapshot, pod, spec_patch)
    if name := new_priority_class(spec_patch):
        yield f"kubectl create priorityclass {name} --value={spec_patch['priority']}"
    amounts = dict(changed_requests(pod, spec_patch))
    requests = [
        f"-c {_name(container)} --requests=" + quote(",".join(map("=".join, each.items())))
        for container, each in amounts.items()
    ]
    controller = pod.metadata.controller  # a reference, whose object need not be in the input
    owner = owner_of(snapshot, pod)
    # The template lacks what admission added to the pod, so its lists get only the items that change.
    of_template = template_patch(snapshot, pod, patch, owner) if owner else patch
    if manager:
        yield from _manual_lines(snapshot, pod, _manager_name(manager), of_template, amounts)
        if owner and is_paused(owner.workload):
            yield f"# Deployment/{_name(owner.workload.name)} is paused: its pods change only once it resumes"
    elif is_patched_in_place(owner, spec_patch):
        if controller:
            yield f"# later pods of {_escape(f'{controller.kind}/{controller.name}')} need the toleration too"
        yield from _toleration_lines(pod, stored_spec["tolerations"], patch["tolerations"])
    elif owner:
        lines = _workload_lines(owner.workload, pod, of_template, requests)
        if template_edit_loss(snapshot, pod)[0] == JOB_RESTARTS:  # pasting the commands must not lose work
            lines = (line if line[0] == "#" else "# " + line.replace("\n", "\n# ") for line in lines)
        yield from lines
    elif controller:
        workload = _escape(f"{controller.kind}/{controller.name}")
        yield from _manual_lines(snapshot, pod, workload, patch, amounts)
    else:
        removal_of_derived_terms = difference(stored_spec, without_derived_terms(stored_spec))
        patches = [{"spec": each} for each in (removal_of_derived_terms, patch) if each]
        yield from _replacement(pod, patches, requests)


def _manual_lines(
    snapshot: Snapshot,
    pod: Pod,
    workload: str,
    patch: Mapping[str, Any],
    requests: Mapping[str, dict[str, str]],
) -> Iterator[str]:
    """Describe the change of a pod template for which there is no command."""
    row, kind = KindTable(snapshot.custom_resources).controller_row(pod), workload.partition("/")[0]
    if row.template_edit == "rejected" and kind in (row.kind, "JobSet"):
        yield f"# {workload} has immutable pod templates: delete it, and create it again after this edit"
    elif row.template_edit == "rejected" or kind == "CronJob":  # deleting that owner could delete far more
        yield f"# only the Jobs that {workload} creates later get this edit"
    elif QUEUE in pod.metadata.labels:
        yield f"# if Kueue refuses this edit, delete {workload} and create it again"
    task = pod.metadata.labels.get(TASK)
    # An operator may build its pods from any fields.
    owner, controller = owner_of(snapshot, pod), pod.metadata.controller
    known = owner.workload if owner else controller if controller and is_built_in(controller) else None
    part = "template" if known and workload == _escape(f"{known.kind}/{known.name}") else "settings"
    start = f"# in {f'task {_escape(task)}' if task else f'the pod {part}'} of {workload},"
    for container, amounts in requests.items():
        values = " and ".join(f"{_escape(amount)} {_escape(name)}" for name, amount in amounts.items())
        yield f"{start} let container {_name(container)} request {values}"
    if patch:
        yield from _with_patch(f"{start} apply the patch", {"spec": patch})


def _object(item: KubeObject) -> str:
    """Return the kubectl arguments that identify an object."""
    return f"{item.kind.lower()} {_name(item.name)} -n {_name(item.namespace)}"


def _toleration_lines(pod: Pod, before: list[Any], after: list[Any]) -> list[str]:
    """Add tolerations in place. Existing ones must stay exactly as stored, so they are not rewritten."""
    if not before:
        return _patch(_object(pod), {"spec": {"tolerations": after}})
    added = [{"op": "add", "path": "/spec/tolerations/-", "value": t} for t in after if t not in before]
    return _patch(_object(pod), added, "json")


def _workload_lines(
    workload: KubeObject, pod: Pod, patch: Mapping[str, Any], requests: Sequence[str]
) -> Iterator[str]:
    """Yield the commands that patch a workload's pod template, and have the pending pod recreated.

    `patch` is a merge patch of the template's spec. `requests` has the arguments of one
    `kubectl set resources` for each container whose requests change.
    """
    target = _object(workload)
    commands = _patch(target, {"spec": {"template": {"spec": patch}}}) if patch else []
    if BUILT_IN_KINDS[workload.kind].template_edit == "rejected":
        template = {"metadata": {"labels": _JOB_LABELS}, "spec": patch}
        spec = {"selector": None, "manualSelector": None, "template": template}
        yield f"# the template of a Job is immutable: this restarts {workload.name} from the beginning"
        yield from _replacement(workload, [{"metadata": {"labels": _JOB_LABELS}, "spec": spec}], requests)
        return
    commands += [f"kubectl set resources {target} {request}" for request in requests]
    if not isinstance(workload, Deployment):
        # A ReplicaSet, ReplicationController, StatefulSet or DaemonSet may keep the old pending pod. Wait
        # until it has seen the new template, then delete the pod, unless that has been bound meanwhile.
        commands += _patch(target, NO_PARTITION) if may_keep_revision(workload) else []
        yield from (*commands, _await_controller(target), _pending_deletion(pod))
        return
    if workload.spec.replicas > 1 and workload.spec.strategy.type == "RollingUpdate":
        yield f"# this rolls all pods of {workload.name}, which needs spare capacity or maxUnavailable"
    yield from commands


def _await_controller(target: str) -> str:
    generation = f"$(kubectl get {target} -o jsonpath={{.metadata.generation}})"
    return f'kubectl wait {target} "--for=jsonpath={{.status.observedGeneration}}={generation}"'


def _replacement(
    item: KubeObject, patches: Sequence[Mapping[str, Any]], requests: Sequence[str]
) -> Iterator[str]:
    """Yield the commands that replace an object with a changed copy.

    The copy gets the merge `patches`, and then `kubectl set resources` with each of `requests`. It replaces
    the object only if the server first accepts it in a dry run under another name.

    Copies hold the pod's environment, so they are kept in a private folder. That is removed, unless the
    replacement itself fails: the copy may then be all that is left of the object.
    """
    stem = f"{_name(item.name)[:40]}-{_digest(repr((item.key, patches, requests)))}"
    edits = [_patch("--local -f -", patch) for patch in patches]
    edits += [[f"kubectl set resources --local -f - {request}"] for request in requests]
    edits.append(_patch("--local -f -", {"metadata": {"name": "kubestow-dry-run"}}))
    # Each edit reads the file of the one before. If one fails, the later files are empty and are refused.
    files = [*(f"{stem}/{k}.json" for k in range(1, len(edits))), f"{stem}/dry-run.json"]
    for k, (*writing, edit) in enumerate(edits):
        yield from writing
        command = (
            edit.replace("-f -", f"-f {files[k - 1]}", 1)
            if k
            else f"mkdir -p -m 700 {stem} && kubectl get {_object(item)} -o json | {edit}"
        )
        yield f"{command} -o json > {files[k]}"
    replacing = f"kubectl replace --force -f {files[-2]} && rm -r {stem}"
    yield f"if kubectl create --dry-run=server -f {files[-1]}; then {replacing}; else rm -r {stem}; false; fi"
