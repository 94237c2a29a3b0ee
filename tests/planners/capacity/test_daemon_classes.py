"""DaemonSet pods that share a label class may still differ in their anti-affinity."""

from types import SimpleNamespace

import pytest
from support.builders.core import cluster, node, pod

from kubestow.planners.capacity.provision.master import without_daemon_coupling

REPELLING = pod("agent").label(app="agent").anti("zone", {"app": "web"})
PLAIN = pod("logger").label(app="logger")


@pytest.mark.parametrize("first, second", [(REPELLING, PLAIN), (PLAIN, REPELLING)])
def test_zone_anti_affinity_of_any_daemon_on_a_new_node_is_relaxed(first, second):
    daemons = first.named("a").on("new"), second.named("b").on("new")
    snapshot = cluster(node("old", zone="a"), node("new", zone="a"), *daemons, pod("web").label(app="web"))
    relaxed = without_daemon_coupling(SimpleNamespace(snapshot=snapshot, nodes=[["new"]]))
    assert not any(info.terms.required_anti_affinity for info in relaxed.pods)
