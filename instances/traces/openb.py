"""Snapshots from the openb trace: a production GPU cluster as two CSV files, nodes and pods.

The trace was published with "Beware of Fragmentation" (USENIX ATC'23); docs/input.md says where to get it.
Nodes have `sn, cpu_milli, memory_mib, gpu, model`; pods have `name, cpu_milli, memory_mib, num_gpu,
gpu_milli` and, in most lists, `gpu_spec` (models joined by `|`) and `qos`.  With `num_gpu` 1, `gpu_milli` is
the share of one GPU in thousandths; with more it is 1000, whole GPUs.

The trace leaves some details open, which are decided here:

- The list is one batch of pending pods, in its order: the time columns are not used, nor is the phase.
- `gpus=devices`: every GPU is a device of 1000 `milli` that several allocations may share (KEP-5075), and
  every pod with GPUs has a claim of its own; a share fits on one GPU.
- `gpus=summed`: the node offers the extended resource `example.com/gpu-milli`, the sum over its GPUs, which
  is looser.
- `qos`: guaranteed and latency-sensitive pods have priority 1000, burstable and best-effort ones 0; all have
  0 without.
- Every node takes 1000 pods, so that the number of pods never matters.
"""

import random
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

from ...models.errors import InputError
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.gpu_sharing import COUNTED_CLAIM
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import pod_requests
from ...models.kubernetes.resource_api import ResourceClaimTemplate
from ...models.snapshot import Snapshot
from ...runtime.progress import ProgressListener, ignore_progress
from ..generators.objects import (
    device_claim,
    device_class,
    node_manifest,
    node_selector,
    pod_manifest,
    resource_slice,
)
from ..manifests import snapshot_of
from ..parsing.files import read_file
from ..parsing.rows import CsvRow, rows_of
from .openb_options import OpenbOptions

DRIVER = "gpu.openb.example.com"
GPU_MILLI = "example.com/gpu-milli"
MODEL_LABEL = "openb.example.com/gpu-model"
WHOLE_GPU = 1000
PRIORITY_OF_QOS: Mapping[str, int] = {"Guaranteed": 1000, "LS": 1000, "Burstable": 0, "BE": 0}

_POD_SLOTS = "1000"
_MAX_GPUS = 128
_NODE_COLUMNS = ("sn", "cpu_milli", "memory_mib", "gpu", "model")
_POD_COLUMNS = ("name", "cpu_milli", "memory_mib", "num_gpu", "gpu_milli")

OPTIONAL_POD_COLUMNS = ("gpu_spec", "qos")

Manifest = dict[str, Any]


Table = tuple[str, bytes]
"""The name of a file and its content."""


def read_openb(nodes_file: str | Path, pods_file: str | Path) -> tuple[Table, Table]:
    """Return names and contents of the trace's two files, unpacked.

    Raises
    ------
    InputError
        If one cannot be read, or is a folder of several files.
    """
    expected = "one table of the openb trace"
    return read_file(nodes_file, expected), read_file(pods_file, expected)


def load_openb(
    nodes_file: str | Path,
    pods_file: str | Path,
    options: OpenbOptions | None = None,
    *,
    now: datetime | None = None,
    feature_gates: FeatureGates | None = None,
    listener: ProgressListener = ignore_progress,
) -> Snapshot:
    """Read the trace's two files into a snapshot; `listener` receives progress in objects.

    Raises
    ------
    InputError
        If the input does not have the trace's format, naming the file, row and column.
    """
    return snapshot_of(
        openb_objects(*read_openb(nodes_file, pods_file), options or OpenbOptions()),
        name=f"{nodes_file} {pods_file}",
        now=now,
        feature_gates=feature_gates,
        listener=listener,
    )


def openb_objects(node_table: Table, pod_table: Table, options: OpenbOptions) -> list[Manifest]:
    """Return the Kubernetes objects for the trace's two files, as JSON values.

    Raises
    ------
    InputError
        If the input does not have the trace's format, naming the file, row and column.
    """
    nodes = [_Node.read(row) for row in rows_of(*node_table, _NODE_COLUMNS, "sn")]
    pods = [_Pod.read(row) for row in rows_of(*pod_table, _POD_COLUMNS, "name")]
    if options.shuffle is not None:
        random.Random(f"openb/nodes/{options.shuffle}").shuffle(nodes)
        random.Random(f"openb/pods/{options.shuffle}").shuffle(pods)
    if options.nodes is not None and options.nodes > len(nodes):
        raise InputError(node_table[0], "", "", f"has {len(nodes)} nodes, not the {options.nodes} requested")
    if options.pods and not pods:
        raise InputError(pod_table[0], "", "", "has no pods to repeat")
    selected = [pods[k % len(pods)].repeated(k // len(pods)) for k in range(options.pods or len(pods))]
    objects: list[Manifest] = [device_class(DRIVER, DRIVER)] if options.gpus == "devices" else []
    for node in nodes[: options.nodes]:
        objects += node.objects(options)
    if options.gpus == "devices" and not any(node.gpus for node in nodes[: options.nodes]):
        # An empty slice distinguishes a cluster without GPUs from a dump that omits ResourceSlices.
        objects += [resource_slice("no-gpus", node.name, DRIVER, devices=[]) for node in nodes[:1]]
    for pod in selected:
        objects += pod.objects(options)
    return objects


def replay_nodes(path: str | Path, *, has_cards: bool) -> list[Manifest]:
    """Return the nodes of a scenario. Even with cards they offer the sum, which measures and scores read."""
    rows = rows_of(*read_file(path, "the node list of the openb trace"), _NODE_COLUMNS, "sn")
    objects = [device_class(DRIVER, DRIVER)] if has_cards else []
    for node in map(_Node.read, rows):
        objects += node.objects(OpenbOptions(gpus="summed"))
        objects += list(node.objects(OpenbOptions(gpus="devices")))[1:] if has_cards else ()
    return objects


def replay_pod_spec(row: CsvRow) -> Manifest:
    """Return the spec of a row's pod in a job table, which requests its GPUs as a sum and as cards."""
    job = _Pod.read(row)
    [pod] = job.objects(OpenbOptions(gpus="summed"))
    claim = {"name": COUNTED_CLAIM, "resourceClaimTemplateName": f"openb-{job.gpus * job.gpu_milli}"}
    return {**pod["spec"], **({"resourceClaims": [claim]} if job.gpus else {})}


def claim_templates(pods: Iterable[Pod]) -> list[ResourceClaimTemplate]:
    """Return the templates that the pods of `replay_pod_spec` name."""
    shares = {
        (pod.namespace, entry.resource_claim_template_name): milli
        for pod in pods
        for entry in pod.spec.resource_claims
        if entry.name == COUNTED_CLAIM and (milli := pod_requests(pod).get(GPU_MILLI))
    }
    return [
        ResourceClaimTemplate.model_validate(
            {
                "metadata": {"name": name, "namespace": namespace},
                "spec": {"spec": device_claim("", "gpu", _request(milli))["spec"]},
            }
        )
        for (namespace, name), milli in shares.items()
    ]


def _request(milli: int) -> Manifest:
    """Return the request for a share of one card, or for whole cards."""
    return {
        "deviceClassName": DRIVER,
        "count": max(1, milli // WHOLE_GPU),
        "capacity": {"requests": {"milli": str(min(milli, WHOLE_GPU))}},
    }


@dataclass(frozen=True)
class _Node:
    """A node of the trace."""

    name: str
    cpu_milli: int
    memory_mib: int
    gpus: int
    model: str

    @classmethod
    def read(cls, row: CsvRow) -> _Node:
        gpus = row.count("gpu")
        # the most devices in a ResourceSlice; a node's GPUs are one slice
        if gpus > _MAX_GPUS:
            row.fail("gpu", f"must be at most {_MAX_GPUS}, not {gpus}")
        return cls(row.text("sn"), row.count("cpu_milli"), row.count("memory_mib"), gpus, row.text("model"))

    def objects(self, options: OpenbOptions) -> Iterator[Manifest]:
        allocatable = {"cpu": f"{self.cpu_milli}m", "memory": f"{self.memory_mib}Mi", "pods": _POD_SLOTS}
        if self.gpus and options.gpus == "summed":
            allocatable[GPU_MILLI] = str(WHOLE_GPU * self.gpus)
        yield node_manifest(self.name, {MODEL_LABEL: self.model} if self.model else {}, allocatable)
        if self.gpus and options.gpus == "devices":
            cards = [self._device(k) for k in range(self.gpus)]
            yield resource_slice(f"{self.name}-gpus", self.name, DRIVER, devices=cards)

    def _device(self, number: int) -> Manifest:
        return {
            "name": f"gpu-{number}",
            "attributes": {"model": {"string": self.model}},
            "capacity": {"milli": {"value": str(WHOLE_GPU)}},
            "allowMultipleAllocations": True,
        }


@dataclass(frozen=True)
class _Pod:
    """A pod of the trace; `models` are the GPU models that it accepts, none for any."""

    name: str
    cpu_milli: int
    memory_mib: int
    gpus: int
    gpu_milli: int
    models: tuple[str, ...]
    qos: str

    @classmethod
    def read(cls, row: CsvRow) -> _Pod:
        gpus, milli = row.count("num_gpu"), row.count("gpu_milli")
        if gpus == 0 and milli:
            row.fail("gpu_milli", f"must be 0 if num_gpu is 0, not {milli}")
        if gpus == 1 and not 1 <= milli <= WHOLE_GPU:
            row.fail("gpu_milli", f"must be from 1 to {WHOLE_GPU}, a share of one GPU, not {milli}")
        if gpus > 1 and milli != WHOLE_GPU:
            row.fail("gpu_milli", f"must be {WHOLE_GPU} if num_gpu is more than 1, not {milli}")
        qos = row.text("qos")
        if qos and qos not in PRIORITY_OF_QOS:
            row.fail("qos", f"must be one of {', '.join(PRIORITY_OF_QOS)}, not {qos!r}")
        models = tuple(dict.fromkeys(filter(None, row.text("gpu_spec").split("|"))))
        cpu, memory = row.count("cpu_milli"), row.count("memory_mib")
        return cls(row.text("name"), cpu, memory, gpus, milli, models, qos)

    def repeated(self, time: int) -> _Pod:
        """Return the pod for the list's first copy (0), its second (1), and so on."""
        return replace(self, name=f"{self.name}-{time + 1}") if time else self

    def objects(self, options: OpenbOptions) -> Iterator[Manifest]:
        resources: Manifest = {"requests": {"cpu": f"{self.cpu_milli}m", "memory": f"{self.memory_mib}Mi"}}
        priority = PRIORITY_OF_QOS.get(self.qos, 0) if options.qos else 0
        metadata = {"annotations": {"openb.example.com/qos": self.qos}}
        pod = pod_manifest(self.name, metadata, resources, "openb", priority=priority)
        if self.gpus and options.gpus == "summed":
            resources["limits"] = {GPU_MILLI: str(self.gpus * self.gpu_milli)}
            resources["requests"] |= resources["limits"]
            if self.models:
                nodes = node_selector(MODEL_LABEL, *self.models)
                pod["spec"]["affinity"] = {
                    "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": nodes}
                }
        elif self.gpus:
            claim = f"{self.name}-gpu"
            resources["claims"] = [{"name": "gpu"}]
            pod["spec"]["resourceClaims"] = [{"name": "gpu", "resourceClaimName": claim}]
            yield self._claim(claim)
        yield pod

    def _claim(self, name: str) -> Manifest:
        request = _request(self.gpus * self.gpu_milli)
        if self.models:
            listed = ", ".join(f'"{_cel_text(model)}"' for model in self.models)
            expression = f'device.attributes["{DRIVER}"].model in [{listed}]'
            request["selectors"] = [{"cel": {"expression": expression}}]
        return device_claim(name, "gpu", request)


def _cel_text(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"')
