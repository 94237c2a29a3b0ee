"""`ks.suggest` takes node groups as Node manifests."""

from types import MappingProxyType

import kubestow as ks


def test_node_manifest_may_be_any_mapping():
    cluster = ks.cluster(ks.node("small", cpu="1"), ks.pod("large").req(cpu="4"))
    node = {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": "big"},
        "status": {"allocatable": {"cpu": "8", "pods": "9"}},
    }
    from_dict, from_mapping = (
        ks.suggest(cluster, "large", node_groups=[manifest], workers=1).answer.answers[0].suggestions
        for manifest in (node, MappingProxyType(node))
    )
    assert "node group big" in [step.object for each in from_dict for step in each.steps]
    assert from_mapping == from_dict
