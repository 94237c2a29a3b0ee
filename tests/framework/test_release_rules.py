"""Pod-level resize and image volumes, by release."""

from dataclasses import replace

import numpy as np
import pytest

from kubestow.framework.build import build_cluster
from kubestow.framework.plugins.image_locality import ImageLocality
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.config import PluginArgs
from kubestow.models.kubernetes.kube_version import KubeVersion


def pod(name, status=None, **spec):
    spec["containers"] = [{"name": "c", "image": "app"}]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec, "status": status}


def cluster(version, *pods):
    status = {"allocatable": {"cpu": 16}, "images": [{"names": ["model:latest"], "sizeBytes": 1000 << 20}]}
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}, "status": status}
    return build_cluster(replace(snapshot_of([node, *pods]), kube_version=KubeVersion(version)))


@pytest.mark.parametrize(
    "version, actual, allocated, reason, cpu",
    [
        ("1.36", 12, 4, "", 12),
        ("1.36", 2, 6, "", 6),
        ("1.36", 2, 2, "Deferred", 4),
        ("1.36", 2, 2, "Infeasible", 2),
        ("1.34", 12, 4, "", 4),
    ],
)
def test_pod_level_resize_counts_since_1_36(version, actual, allocated, reason, cpu):
    status = {"resources": {"requests": {"cpu": actual}}, "allocatedResources": {"cpu": allocated}}
    status["conditions"] = [{"type": "PodResizePending", "status": "True", "reason": reason}]
    [info] = cluster(version, pod("p", status, nodeName="a", resources={"requests": {"cpu": 4}})).pods
    assert info.usage[0] == info.nonzero[0] == 1000 * cpu


@pytest.mark.parametrize("version, score", [("1.34", 0), ("1.36", 100), ("1.37", 49)])
def test_image_volume_score_depends_on_release(version, score):
    pods = [pod(name, volumes=[{"name": "v", "image": {"reference": name}}]) for name in ("model", "other")]
    cluster_index = cluster(version, *pods)
    plugin = ImageLocality(cluster_index, PluginArgs())
    assert [plugin.score(None, None, i, np.array([0]))[0] for i in (0, 1)] == [score, 0]
    assert cluster_index.pods[0].cls != cluster_index.pods[1].cls
