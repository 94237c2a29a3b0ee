"""Which pods share a class although they use different volumes."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.storage import NOW, PROVISIONING_CLASS, WAIT, attachment, bound, claim, csi_node, volume

from kubestow.framework.build import build_cluster

TWO_PODS = (pod("p").claim("x"), pod("q").claim("y"))


@pytest.mark.parametrize(
    "objects, equivalent",
    [
        pytest.param([claim("x"), claim("y"), TWO_PODS], True, id="equal claims"),
        pytest.param([claim("x"), claim("y", 2), TWO_PODS], False, id="different sizes"),
        pytest.param([claim("x"), claim("y", storage="make"), TWO_PODS], False, id="different classes"),
        pytest.param(
            [claim("x"), claim("y", modes=("ReadWriteMany",)), TWO_PODS],
            False,
            id="with different access modes",
        ),
        pytest.param(
            [claim("x"), claim("y", select={"a": "b"}), TWO_PODS], False, id="with different selectors"
        ),
        pytest.param(
            [claim("x"), claim("y"), TWO_PODS, pod("r").claim("y")], False, id="one claim is shared"
        ),
        pytest.param(
            [claim("x"), pod("p").claim("x"), pod("q").claim("x")], True, id="a claim that both use"
        ),
        pytest.param(
            [claim("x"), claim("y"), volume("v", to="default/y"), TWO_PODS],
            False,
            id="one claim has a reserved volume",
        ),
        pytest.param(
            [claim("x"), claim("y", selected="a"), TWO_PODS], False, id="one claim is being provisioned"
        ),
        pytest.param([claim("x"), TWO_PODS], False, id="one claim is missing"),
        pytest.param(
            [claim(name, modes=("ReadWriteOncePod",)) for name in "xy"] + [TWO_PODS],
            False,
            id="ReadWriteOncePod claims, which hooks compare by name",
        ),
        pytest.param(
            [bound("x", on="a"), bound("y", on="a"), TWO_PODS], True, id="bound volumes on the same node"
        ),
        pytest.param(
            [bound("x", on="a"), bound("y", on="b"), TWO_PODS], False, id="bound volumes on different nodes"
        ),
        pytest.param(
            [bound("x", labels={"topology.kubernetes.io/zone": "z"}), bound("y"), TWO_PODS],
            False,
            id="bound to a volume with another zone",
        ),
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), bound("y", handle="x"), TWO_PODS],
            False,
            id="two volumes with one handle",
        ),
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), bound("y"), attachment("a", "y"), TWO_PODS],
            False,
            id="one volume is already attached",
        ),
        pytest.param(
            [claim("x", storage="now"), claim("y", storage="now"), TWO_PODS],
            False,
            id="unbound claims with immediate binding",
        ),
        pytest.param([pod("p").disk("d"), pod("q").disk("d")], True, id="the same disk"),
        pytest.param([pod("p").disk("d"), pod("q").disk("e")], False, id="different disks"),
        pytest.param(
            [
                pod("p").volume(name="token-abc12", projected={"sources": []}),
                pod("q").volume(name="token-xyz89", projected={"sources": []}),
            ],
            True,
            id="volumes that no plugin reads",
        ),
        pytest.param(
            [
                claim("p-data", storage="make", owner=""),
                claim("q-data", storage="make", owner=""),
                pod("p").ephemeral("data"),
                pod("q").ephemeral("data"),
            ],
            True,
            id="ephemeral volumes",
        ),
    ],
)
def test_pods_with_equivalent_volumes_share_class(objects, equivalent):
    cluster_index = build_cluster(cluster(node("a"), node("b"), WAIT, PROVISIONING_CLASS, NOW, objects))
    p, q = (cluster_index.pods[cluster_index.pod_index[f"default/{name}"]].cls for name in "pq")
    assert (p == q) == equivalent
