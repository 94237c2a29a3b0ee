"""NodeName: a pod that names a node fits only there."""

from support.builders.core import cluster, node, pod
from support.runners.filters import PodProbe

from kubestow.framework.build import build_cluster
from kubestow.framework.plugins.node_name import REASON, NodeName
from kubestow.models.kubernetes.config import PluginArgs


def test_a_pod_that_names_no_node_may_go_anywhere():
    assert PodProbe(node("a"), node("b"), pod("p")).rejected == {}


def test_a_pod_that_names_its_node_fits_on_no_other():
    plugin = NodeName(build_cluster(cluster(node("a"), node("b"), pod("p").on("b"))), PluginArgs())
    assert plugin.verdicts(0).tolist() == [1, 0]
    assert plugin.explain(0, 0, 1) == (REASON,)
