"""Pods share cached filter results exactly if their node rules are equal."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.storage import bound

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.node_rules import node_rules_key


def with_spec(**fields):
    return lambda base: base.changed(lambda document: document["spec"].update(fields))


IN_ZONE = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "zone", "operator": "Exists"}]}]}


@pytest.mark.parametrize(
    "change, is_shared",
    [
        pytest.param(lambda base: base.req(cpu="2").priority(5), True, id="requests and priority"),
        pytest.param(lambda base: base.label(app="x").spread("zone"), True, id="topology spread"),
        pytest.param(lambda base: base.anti("hostname", {"app": "x"}), True, id="pod anti-affinity"),
        pytest.param(lambda base: base.host_port(80), False, id="host port"),
        pytest.param(lambda base: base.claim("data"), False, id="volume"),
        pytest.param(with_spec(nodeSelector={"a": "b"}), False, id="node selector"),
        pytest.param(with_spec(tolerations=[{"operator": "Exists"}]), False, id="toleration"),
        pytest.param(with_spec(nodeName="n"), False, id="node name"),
        pytest.param(with_spec(hostNetwork=True, hostUsers=False), False, id="declared feature"),
        pytest.param(
            with_spec(affinity={"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": IN_ZONE}}),
            False,
            id="node affinity",
        ),
    ],
)
def test_key_depends_only_on_what_the_sharing_filters_read(change, is_shared):
    index = build_cluster(cluster(node("n"), bound("data"), pod("a"), change(pod("b"))))
    assert (node_rules_key(index, 0) == node_rules_key(index, 1)) == is_shared
