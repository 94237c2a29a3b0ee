"""The inputs of the `features` benchmark, which grow with the number of nodes."""

import json
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any, Final

import kubestow as ks
from kubestow.runtime.output_file import write_file

SMALL_NODES: Final = 6
_PODS_PER_NODE: Final = 10


@cache
def generate(folder: Path, shape: str, nodes: int) -> dict[str, object]:
    """Write the inputs of one size; return the fields of a `Feature`'s templates, for use in a subfolder."""
    file = folder / f"{shape}-{nodes}.json"
    arguments = "generate", "fleet", f"--nodes={nodes}", f"--set=shape={shape}", "-q", "-o", str(file)
    subprocess.run([sys.executable, "-P", "-m", ks.__name__, *arguments], check=True, capture_output=True)
    snapshot = ks.load(file).snapshot
    pods = [_pod(f"web-{k}") for k in range(_PODS_PER_NODE * nodes)]
    write_file(folder / f"cases-{nodes}.jsonl", "\n".join(json.dumps(_hint_case(pod)) for pod in pods))
    write_file(folder / f"script-{nodes}.json", json.dumps([_queue_script(pods[:nodes])]))
    write_file(folder / f"study-{nodes}.json", json.dumps(_study(nodes)))
    return {
        "file": f"../{file.name}",
        "nodes": nodes,
        "pod": next(pod.key for pod in snapshot.pods if not pod.spec.node_name),
        "node": snapshot.nodes[0].name,
        "scenario": "rolling-update" if nodes == SMALL_NODES else "zone-outage",
    }


def _pod(name: str) -> dict[str, Any]:
    container = {"name": "main", "resources": {"requests": {"cpu": "1"}}}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name},
        "spec": {"containers": [container]},
    }


def _node(name: str) -> dict[str, Any]:
    status = {"allocatable": {"cpu": "4", "pods": "110"}}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status}


def _hint_case(pod: dict[str, Any]) -> dict[str, Any]:
    event: dict[str, Any] = {"old": None, "new": _node("new"), "objects": []}
    return {"id": pod["metadata"]["name"], "plugin": "NodeResourcesFit", "pod": pod, **event}


def _queue_script(pods: list[dict[str, Any]]) -> dict[str, Any]:
    """Return a script in which each pod arrives and is rejected, and a new node then requeues them all."""
    trace: list[dict[str, Any]] = []
    for pod in pods:
        key = f"default/{pod['metadata']['name']}"
        trace += [
            {"at": 0, "op": "event", "new": pod},
            {"at": 0, "op": "pop"},
            {"at": 0, "op": "fail", "pod": key, "plugins": ["NodeResourcesFit"]},
        ]
    trace += [{"at": 1, "op": "event", "new": _node("new")}, {"at": 20, "op": "wait"}]
    return {"name": "a node arrives", "objects": [], "trace": trace}


def _study(nodes: int) -> dict[str, Any]:
    """Return a study of tiny rounds, one for every three nodes."""
    instances = [{"generate": "packing", "seeds": nodes // 3, "with": {"nodes": 2, "pods_per_node": 2}}]
    return {"name": "tiny rounds", "instances": instances, "timeLimit": 1}
