"""Pods share cached filter results exactly if their node rules are equal."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod
from support.builders.storage import bound

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.node_rules import node_rules_key
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.models.kubernetes.kube_version import KubeVersion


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


def test_pods_that_fail_on_the_same_nodes_for_different_taints_get_their_own_reasons():
    tainted = node("n").taint("first").taint("second")
    tolerant = with_spec(tolerations=[{"key": "first", "operator": "Exists"}])
    snapshot = cluster(tainted, pod("a"), tolerant(pod("b")), pod("c").req(cpu="2"))
    index = build_cluster(replace(snapshot, kube_version=KubeVersion("1.34.1")))
    state = State.initial(index)
    a, b, c = (framework_for(index, i).filter_all(state, i) for i in range(3))
    assert a.static is c.static
    assert [dict(+result.reason_counts()) for result in (a, b, c)] == [
        {f"node(s) had untolerated taint {{{key}: }}": 1} for key in ("first", "second", "first")
    ]
