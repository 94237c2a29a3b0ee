"""A move answer as a shell script for kubectl. It is a dry run unless APPLY=1."""

from __future__ import annotations

import json
from shlex import join
from typing import TYPE_CHECKING, Any, Final

from .operations import gated_workloads, operations_of
from .ordering import by_step_name, workload_of
from .shell import assignment, library, node_facts

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .operations import Moves

_ADD_GATE: Final = (
    "has(object.spec.schedulingGates)"
    ' ? [JSONPatch{op: "add", path: "/spec/schedulingGates/-", value: {"name": "kubestow/steering"}}]'
    ' : [JSONPatch{op: "add", path: "/spec/schedulingGates", value: [{"name": "kubestow/steering"}]}]'
)


def move_script(moves: Moves) -> str:
    """Return the script that applies moves."""
    return "\n".join(_lines(moves)) + "\n"


def _lines(moves: Moves) -> Iterator[str]:
    execution, workloads = moves.execution, gated_workloads(moves)
    named = by_step_name(execution.pods)
    admitted = {pod: s.node for s in moves.steps if s.bind and s.node and not (pod := named[s.bind]).node}
    facts = [*node_facts(execution.nodes), *(("pod", node, pod.uid) for pod, node in admitted.items())]
    yield library("common", "guard", "moves")
    yield assignment("EXPECTED", *map("|".join, facts))
    if workloads:
        yield assignment("POLICY_SPEC", json.dumps(_policy(workloads)))
        yield assignment("PROBE", json.dumps(_probe(workloads[0])))
        yield assignment("PROBE_NAMESPACE", workloads[0].partition("/")[0])
    yield join(["begin", f"plan of {moves.instance}"])
    yield join(["check_cluster", *(node.node for node in execution.nodes)])
    evictable = {}
    for slot, pod in enumerate(execution.pods):
        role = "moving" if pod.replacement else "terminating" if pod.node else "pending"
        yield join(["check_pod", str(slot), *pod.pod.split("/"), pod.uid, role, admitted.get(pod, pod.node)])
        if pod.replacement and not pod.blocked:
            evictable[workload_of(pod)] = slot
    yield from (f"check_eviction {slot}" for slot in evictable.values())
    for namespace in sorted({key.partition("/")[0] for step in moves.steps if (key := step.bind)}):
        yield join(["check_permission", "patch", "pods", f"--namespace={namespace}"])
        yield join(["check_permission", "patch", "pods", "--subresource=status", f"--namespace={namespace}"])
    yield "check_permission patch nodes"
    if workloads:
        yield f"check_policy {int(execution.cordons_suffice)}"
    for operation in operations_of(moves):
        yield join(["step", operation.about, operation.action, *operation.arguments])
    yield "finish"


def _policy(workloads: Sequence[str]) -> dict[str, Any]:
    """Return the spec of a MutatingAdmissionPolicy that gates the new pods of these controllers only."""
    namespaces = sorted({workload.partition("/")[0] for workload in workloads})
    owned = (
        "has(object.metadata.ownerReferences) && object.metadata.ownerReferences.exists(owner, "
        f'request.namespace + "/" + owner.kind + "/" + owner.name in {json.dumps(workloads)})'
    )
    unbound = '!has(object.spec.nodeName) || object.spec.nodeName == "kubestow-probe"'
    return {
        "failurePolicy": "Ignore",
        "reinvocationPolicy": "Never",
        "matchConstraints": {
            "namespaceSelector": {
                "matchExpressions": [
                    {"key": "kubernetes.io/metadata.name", "operator": "In", "values": namespaces}
                ]
            },
            "resourceRules": [
                {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
            ],
        },
        "matchConditions": [
            {"name": "moved", "expression": owned},
            {"name": "unbound", "expression": unbound},
        ],
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": _ADD_GATE}}],
    }


def _probe(workload: str) -> dict[str, Any]:
    """Return a pod whose dry run shows whether the policy is in effect.

    A gate makes a pod with a nodeName invalid. Validation precedes quotas and Pod Security admission, so that
    error appears even if they would reject the pod.
    """
    _, kind, name = workload.split("/", 2)
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": "kubestow-probe"}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "kubestow-probe", "ownerReferences": [owner]},
        "spec": {"nodeName": "kubestow-probe", "containers": [{"name": "probe", "image": "probe"}]},
    }
