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

from ....models.inputs.changes import (
    COPY_OF_NODE_PREFIX,
    AddNodes,
    CordonNode,
    DeletePod,
    Patch,
    ScaleWorkload,
)
from ....models.kubernetes.annotations import NEEDS_ADMISSION
from ....models.kubernetes.controllers import Deployment, Job
from ....models.kubernetes.volcano import TASK, VolcanoJob
from ....models.kubernetes.workload_kinds import BUILT_IN_KINDS, KindTable
from ....models.lifecycle.node_states import faults_of, is_down
from ....models.lifecycle.owners import is_made_up
from .change_sets import difference
from .gang_fields import size_field, volcano_job
from .templates import (
    CONTAINERS,
    Owner,
    after_resuming,
    changed_requests,
    custom_owner_of,
    owner_of,
    submitted_patch,
    template_patch,
    without_derived_terms,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ....models.inputs.changes import Change, ChangeSet
    from ....models.kubernetes.meta import KubeObject
    from ....models.kubernetes.pod import Pod
    from ....models.kubernetes.policy import PodDisruptionBudget
    from ....models.kubernetes.scheduling import CompositePodGroup, PodGroup
    from ....models.snapshot import Snapshot

_MAX_INLINE: Final = 160  # a longer patch goes into a file
_LINE_WIDTH: Final = 100
_NO_PROMPT: Final = "--interactive=false"  # a kuberc can ask for one, which would skip the deletion
_JOB_LABELS: Final = dict.fromkeys(
    prefix + name for prefix in ("", "batch.kubernetes.io/") for name in ("controller-uid", "job-name")
)
"""A merge patch that removes the labels that the API server generates for a Job; None deletes a key."""


class _InvalidName(ValueError):
    """Raised for a name that Kubernetes would reject, and that a shell or kubectl could misread."""


def kubectl_lines(snapshot: Snapshot, change_set: ChangeSet) -> tuple[str, ...]:
    """Return the commands without duplicates; added nodes have no command and get a comment."""
    lines: dict[str, None] = {}
    if sum(isinstance(change, DeletePod) and change.evict for change in change_set.changes) > 1:
        lines["# if a PDB refuses an eviction, repeat it once the earlier replacements are ready"] = None
    patched = {change.target for change in change_set.changes if isinstance(change, Patch)}
    revived = {node.name for node in snapshot.nodes if f"Node/{node.name}" in patched and is_down(node)}
    ending = {
        f"pod/{pod.key}" for pod in snapshot.pods if pod.spec.node_name in revived and pod.is_terminating
    }
    for change in change_set.changes:
        if not (isinstance(change, DeletePod) and change.pod in ending):
            lines.update(dict.fromkeys(_if_valid(_lines(snapshot, change))))
    return tuple(lines)


def while_cordoned(nodes: Sequence[str], commands: Sequence[str], pod: str) -> tuple[str, ...]:
    """Return commands around which some nodes are cordoned, until a pending pod has a node."""

    def lines() -> Iterator[str]:
        names = " ".join(map(_name, nodes))
        yield from (f"kubectl cordon {names}", *commands)
        yield f"kubectl wait pod {_name_arguments(f'Pod/{pod}')} --for=condition=PodScheduled --timeout=10m"
        yield from ("# once the replacements have nodes too:", f"kubectl uncordon {names}")

    return _if_valid(lines())


def budget_deletions(keys: Iterable[str]) -> tuple[str, ...]:
    """Return the commands that delete some PodDisruptionBudgets."""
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


def _lines(snapshot: Snapshot, change: Change) -> Iterator[str]:
    match change:
        case CordonNode(node, on):
            yield f"kubectl {'cordon' if on else 'uncordon'} {_name(node)}"
        case DeletePod(target, evict=True):
            yield _eviction(next(pod for pod in snapshot.pods if f"pod/{pod.key}" == target))
        case DeletePod(target):
            yield f"kubectl delete pod {_name_arguments(target)} --grace-period=0 --force {_NO_PROMPT}"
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
    if kind == "Pod":
        pod = next(item for item in snapshot.pods if item.key == key)
        yield from _pod_lines(snapshot, pod, merge["spec"])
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
    elif kind == "ResourceClaim":
        yield from _patch(f"resourceclaim {_name_arguments(target)} --subresource=status", merge)
    else:
        yield from _patch(f"{kind.lower()} {_name_arguments(target)}", merge)


def _volcano_job_lines(job: VolcanoJob, spec: Mapping[str, Any]) -> Iterator[str]:
    """Patch the minimums of a Job and its tasks. A merge patch of the tasks would erase their templates."""
    if parent := job.metadata.controller:
        yield f"# also change {_escape(f'{parent.kind}/{parent.name}')}, which manages this object"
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
    if group and (system := group.spec.translated_from):
        yield from _translated_group_lines(snapshot, group, system, merge["spec"])
    elif is_mutable and merge["spec"].keys() == {"schedulingPolicy"}:
        yield from _patch(f"podgroups.scheduling.k8s.io {_name_arguments(f'{kind}/{key}')}", merge)
    else:
        text = f"# {kind} {_escape(key)} is immutable: delete it and its pods, and create them again with:"
        yield from _with_patch(text, merge)


def _translated_group_lines(
    snapshot: Snapshot, group: PodGroup | CompositePodGroup, system: str, spec: Mapping[str, Any]
) -> Iterator[str]:
    """Change the object from which a gang was translated. It has none of the fields in the patch `spec`."""
    start = f"# change the job behind the {system} gang {_escape(group.key)}"
    if count := spec.get("schedulingPolicy", {}).get("gang", {}).get("minCount"):
        if field := size_field(snapshot, group.key):
            item, old = field.item, group.spec.to_manifest()["schedulingPolicy"]["gang"]["minCount"]
            if parent := item.metadata.controller:
                yield f"# also change {_escape(f'{parent.kind}/{parent.name}')}, which manages this object"
            kind = _name(f"{item.kind.lower()}s.{item.api_version.partition('/')[0]}")
            patch = {"spec": {field.name: field.value - old + count}}
            yield from _patch(f"{kind} {_name(item.name)} -n {_name(item.namespace)}", patch)
        else:
            yield f"{start}, so that it can start with {count} of its pods"
    if constraints := spec.get("schedulingConstraints"):
        keys = [
            _escape(each["key"])
            for each in constraints.get("topology") or ()
            if each.get("mode") != "Preferred"
        ]
        yield f"{start}, so that it requires {'one ' + ' and '.join(keys) if keys else 'no topology'}"
    if "priority" in spec:
        yield f"{start}, so that it has priority {spec['priority']}"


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


def _pod_lines(snapshot: Snapshot, pod: Pod, spec_patch: Mapping[str, Any]) -> Iterator[str]:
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
    if "priority" in patch:
        if not patch.get("priorityClassName"):
            patch["priorityClassName"] = f"priority-{patch['priority']}"
            yield f"kubectl create priorityclass {patch['priorityClassName']} --value={patch['priority']}"
        # Admission derives these from the class, and rejects other values.
        patch |= {"priority": None, "preemptionPolicy": None}
    requests = [
        f"-c {_name(container)} --requests=" + quote(",".join(map("=".join, amounts.items())))
        for container, amounts in changed_requests(pod, spec_patch)
    ]
    controller = pod.metadata.controller  # a reference, whose object need not be in the input
    custom = custom_owner_of(snapshot, pod)
    owner = custom or owner_of(snapshot, pod)  # the topmost workload that is in the input
    has_mutable_template = custom or (
        owner is not None and BUILT_IN_KINDS[owner.workload.kind].template_edit != "rejected"
    )
    only_adds_tolerations = patch.keys() == {"tolerations"} and not requests
    is_queued = controller and NEEDS_ADMISSION in pod.metadata.annotations  # the pod may not exist yet
    if only_adds_tolerations and not has_mutable_template and not is_queued:  # the API allows this on a pod
        if controller:
            yield f"# later pods of {_escape(f'{controller.kind}/{controller.name}')} need the toleration too"
        yield from _toleration_lines(pod, stored_spec["tolerations"], patch["tolerations"])
    elif owner:
        # The template lacks what admission added to the pod, so its lists get only the items that change.
        of_template = template_patch(snapshot, pod, patch, owner)
        if custom:
            yield from _custom_lines(custom, pod, of_template, dict(changed_requests(pod, spec_patch)))
        else:
            yield from _workload_lines(owner.workload, pod, of_template, requests)
    elif controller:
        workload = _escape(f"{controller.kind}/{controller.name}")
        yield from _manual_lines(snapshot, pod, workload, patch, dict(changed_requests(pod, spec_patch)))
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
    if KindTable(snapshot.custom_resources).controller_row(pod).template_edit == "rejected":
        yield f"# {workload} has immutable pod templates: delete it, and create it again after this edit"
    task = pod.metadata.labels.get(TASK)
    start = f"# in {f'task {_escape(task)}' if task else 'the pod template'} of {workload},"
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
    if parent := workload.metadata.controller:
        yield f"# also change {_escape(f'{parent.kind}/{parent.name}')}, which manages {workload.name}"
    commands = _patch(target, {"spec": {"template": {"spec": patch}}}) if patch else []
    if (
        isinstance(workload, Job)
        and workload.spec.suspend
        and patch.keys() == {"tolerations"}
        and not requests
    ):
        yield from commands  # the API allows this until a Job starts
        return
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
        selector = f"metadata.name={_name(pod.name)},spec.nodeName="
        delete = f"kubectl delete pod -n {pod.namespace} --field-selector {selector} --ignore-not-found"
        generation = f"$(kubectl get {target} -o jsonpath={{.metadata.generation}})"
        commands.append(f'kubectl wait {target} "--for=jsonpath={{.status.observedGeneration}}={generation}"')
        yield from (*commands, f"{delete} --wait=false {_NO_PROMPT}")
        return
    if workload.spec.replicas > 1 and workload.spec.strategy.type == "RollingUpdate":
        yield f"# this rolls all pods of {workload.name}, which needs spare capacity or maxUnavailable"
    yield from commands
    if workload.spec.paused:
        yield f"kubectl rollout resume {target}"


def _custom_lines(
    owner: Owner, pod: Pod, patch: Mapping[str, Any], requests: Mapping[str, dict[str, str]]
) -> Iterator[str]:
    """Yield the commands that patch a custom workload's template, which `kubectl set` does not support."""
    item, path = owner.workload, (*owner.path, "spec")
    kind = _name(f"{item.kind.lower()}.{item.api_version.partition('/')[0]}")
    target = f"{kind} {_name(item.name)} -n {_name(item.namespace)}"
    if patch:
        for key in reversed(path):
            patch = {key: patch}
        yield from _patch(target, patch)
    for field in CONTAINERS:
        for k, container in enumerate(owner.spec.to_manifest().get(field, ())):
            if amounts := requests.get(container["name"]):
                start, resources = "/".join(("", *path, field, str(k))), container.get("resources", {})
                value = resources | {"requests": resources.get("requests", {}) | amounts}
                operations = [
                    {"op": "test", "path": f"{start}/name", "value": container["name"]},
                    {"op": "add", "path": f"{start}/resources/requests", "value": value["requests"]}
                    if any(resources.values())
                    else {"op": "add", "path": f"{start}/resources", "value": value},
                ]
                yield from _patch(target, operations, "json")
    if not is_made_up(pod):
        yield f"# delete pod {_name(pod.name)} if {_name(item.kind)}/{item.name} does not replace it"


def _replacement(
    item: KubeObject, patches: Sequence[Mapping[str, Any]], requests: Sequence[str]
) -> Iterator[str]:
    """Yield the commands that replace an object with a changed copy.

    The copy gets the merge `patches`, and then `kubectl set resources` with each of `requests`. It replaces
    the object only if the server first accepts it in a dry run under another name.
    """
    stem = f"{_name(item.name)[:40]}-{_digest(repr((item.key, patches, requests)))}"
    edits = [_patch("--local -f -", patch) for patch in patches]
    edits += [[f"kubectl set resources --local -f - {request}"] for request in requests]
    edits.append(_patch("--local -f -", {"metadata": {"name": "kubestow-dry-run"}}))
    # Each edit reads the file of the one before. If one fails, the later files are empty and are refused.
    files = [*(f"{stem}-{k}.json" for k in range(1, len(edits))), f"{stem}-dry-run.json"]
    for k, (*writing, edit) in enumerate(edits):
        yield from writing
        command = (
            edit.replace("-f -", f"-f {files[k - 1]}", 1)
            if k
            else f"kubectl get {_object(item)} -o json | {edit}"
        )
        yield f"{command} -o json > {files[k]}"
    yield f"kubectl create --dry-run=server -f {files[-1]} && kubectl replace --force -f {files[-2]}"
