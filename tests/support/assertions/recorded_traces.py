"""Read recorded traces, and normalise traces for comparison."""

import gzip
import json
from dataclasses import replace

from kubestow.framework.runs.trace import trace
from kubestow.instances.manifests import load_snapshot
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kube_version import KubeVersion
from support.paths import DATA

SAMPLES = {
    KubeVersion.parse("1.34.1"): DATA / "conformance",
    KubeVersion.parse("1.36.2"): DATA / "conformance-1.36",
}
DEVICE_FIELDS = ("request", "driver", "pool", "device", "consumedCapacity")

GATES = {
    "n-podwise": FeatureGates.parse(
        "TopologyAwareWorkloadScheduling=false,WorkloadAwarePreemption=false",
    )
}
"""The feature gates of the families that were not recorded with the defaults."""


def traces(version):
    """Return the files of a release's recorded traces, sorted."""
    return sorted(SAMPLES[version].glob("*/*.trace.json.gz"))


def trace_id(path):
    """Return the test id of a trace: its family and its number."""
    return f"{path.parent.name}/{path.name[:3]}"


def recorded(path):
    """Load a recorded trace."""
    return json.loads(gzip.decompress(path.read_bytes()))


def computed_trace(version, path):
    """Compute the trace of a recorded instance; fall back to an earlier sample's instance file."""
    name = path.name.replace("trace", "instance")
    candidates = [path.with_name(name), *(folder / path.parent.name / name for folder in SAMPLES.values())]
    gates = GATES.get(path.parent.name, FeatureGates())
    snapshot = load_snapshot(next(file for file in candidates if file.exists()))
    return trace(replace(snapshot, kube_version=version, feature_gates=gates))


def normalised_cycle(entry):
    """Return a pod's cycle without the parts that vary between runs or were not recorded.

    Error texts, device fields that are not in `DEVICE_FIELDS`, and scores of zero are dropped.
    """
    normalised = {
        name: value for name, value in entry.items() if not (name == "message" and entry.get("error"))
    }
    normalised["feasible"] = sorted(entry["feasible"])
    if "scores" in entry:
        normalised["scores"] = {
            node: {plugin: score for plugin, score in scores.items() if score}
            for node, scores in entry["scores"].items()
        }
    if "allocations" in entry:
        normalised["allocations"] = [
            {
                "claim": claim["claim"],
                "devices": [tuple(map(device.get, DEVICE_FIELDS)) for device in claim["devices"]],
            }
            for claim in entry["allocations"]
        ]
    return normalised


def normalised_group(entry):
    """Return a group's cycle without error texts, and with each placement's nodes sorted."""
    normalised = {
        name: value for name, value in entry.items() if name != "message" or entry["result"] != "error"
    }
    normalised["placements"] = [
        {**placement, "nodes": sorted(placement["nodes"])} for placement in entry["placements"]
    ]
    return normalised
