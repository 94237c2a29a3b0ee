"""NodePorts: conflicts between host ports."""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe

import kubestow as ks
from kubestow.models.kubernetes.pod import Pod

TAKEN = {"a": "U NodePorts: node(s) didn't have free ports for the requested pod ports"}


def with_init(builder, *, sidecar):
    """Add an init container with host port 80, which keeps running if `sidecar` is true."""
    port = {"containerPort": 80, "hostPort": 80, "protocol": "TCP"}
    init = {"name": "init", "ports": [port]} | ({"restartPolicy": "Always"} if sidecar else {})
    return builder.changed(lambda d: d["spec"].update(initContainers=[init]))


@pytest.mark.parametrize(
    "holder, p, rejected",
    [
        pytest.param(pod("v").host_port(80), pod("p").host_port(80), TAKEN, id="same port conflicts"),
        pytest.param(pod("v").host_port(80), pod("p"), {}, id="pod without host ports is skipped"),
        pytest.param(pod("v").host_port(80), pod("p").host_port(81), {}, id="another port is free"),
        pytest.param(
            pod("v").host_port(53, protocol="UDP"), pod("p").host_port(53), {}, id="another protocol is free"
        ),
        pytest.param(
            pod("v").host_port(80, ip="10.0.0.1"),
            pod("p").host_port(80, ip="10.0.0.2"),
            {},
            id="another address is free",
        ),
        pytest.param(
            pod("v").host_port(80, ip="10.0.0.1"),
            pod("p").host_port(80),
            TAKEN,
            id="wildcard address conflicts with a specific one",
        ),
        pytest.param(
            pod("v").host_port(80),
            pod("p").host_port(80, ip="10.0.0.1"),
            TAKEN,
            id="specific address conflicts with the wildcard",
        ),
        pytest.param(
            with_init(pod("v"), sidecar=True), pod("p").host_port(80), TAKEN, id="a sidecar holds its port"
        ),
        pytest.param(
            with_init(pod("v"), sidecar=False),
            pod("p").host_port(80),
            {},
            id="a regular init container holds no port",
        ),
        pytest.param(
            pod("v").host_port(80).terminating(),
            pod("p").host_port(80),
            TAKEN,
            id="a terminating pod still holds its port",
        ),
    ],
)
def test_filter_rejects_conflicting_host_port(holder, p, rejected):
    assert PodProbe(node("a"), node("b"), holder.on("a"), p).rejected == rejected


def test_sidecar_port_is_ignored_without_gate():
    holder = with_init(pod("v"), sidecar=True).on("a")
    assert PodProbe(node("a"), holder, pod("p").host_port(80), gates="SidecarContainers=false").rejected == {}


@pytest.mark.parametrize("release, n_placed", [("1.33.5", 2), ("1.33", 1), ("1.34", 1)])
def test_host_ports_of_sidecars_count_from_1_34(release, n_placed):
    sidecar = {"name": "proxy", "restartPolicy": "Always", "ports": [{"containerPort": 80, "hostPort": 80}]}
    spec = {"initContainers": [sidecar], "containers": [{"name": "main"}]}
    pods = [
        Pod.model_validate({"metadata": {"name": name, "namespace": "default"}, "spec": spec})
        for name in "pq"
    ]
    compared = ks.compare(ks.cluster(ks.node("n"), *pods, kube_version=release), work_limit=1)
    assert (len(compared.optimal.placed), len(compared.greedy.placed)) == (n_placed, n_placed)
