"""A note names the behaviour that an earlier patch of the release lacks."""

import json

import pytest
from support.builders.ecosystem import nodes, obj, template

import kubestow as ks


@pytest.mark.parametrize(
    "chosen, kubelet, host_port, is_noted",
    [
        ("1.33", "", 80, True),
        ("1.33", "", 0, False),
        ("1.33.4", "", 80, False),
        ("1.34", "", 80, False),
        (None, "v1.33.7", 80, False),
    ],
)
def test_sidecar_port_is_noted_if_the_patch_is_assumed(tmp_path, chosen, kubelet, host_port, is_noted):
    ports = [{"containerPort": 80, "hostPort": host_port}]
    sidecar = {"name": "proxy", "image": "a", "restartPolicy": "Always", "ports": ports}
    [node] = nodes(a1x=4)
    node["status"]["nodeInfo"] = {"kubeletVersion": kubelet}
    items = [node, obj("v1", "Pod", "edge", **template(initContainers=[sidecar])["spec"])]
    path = tmp_path / "cluster.json"
    path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    assert (
        any("sidecars since 1.33.6" in note for note in ks.load(path, kube_version=chosen).notes) == is_noted
    )
