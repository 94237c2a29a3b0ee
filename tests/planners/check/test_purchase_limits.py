"""`check` counts the kept nodes and the new ones against the limits that an answer records."""

import pytest

import kubestow as ks
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.planners.check.documents import check_document

pytestmark = pytest.mark.quick

TYPE = "node.kubernetes.io/instance-type"
GROUPS = [
    {"name": name, "price": price, "template": {"labels": {TYPE: name}, "allocatable": {"cpu": cpus}}}
    for name, price, cpus in [("small", 1, "2"), ("large", 4, "4")]
]


@pytest.fixture(scope="module")
def consolidation():
    """A cluster and its answer, which keeps the node `small` and replaces `large` with a new small one."""
    nodes = [
        ks.node("small", cpu="2").label(**{TYPE: "small"}),
        ks.node("large", cpu="4").label(**{TYPE: "large"}),
    ]
    cluster = ks.cluster(nodes, [ks.pod(name).req(cpu="2").owned().on(name) for name in ("small", "large")])
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": GROUPS})
    answer = ks.consolidate(cluster, catalogue, time_limit=600).answer
    return cluster.snapshot, answer.model_dump(mode="json", by_alias=True)


@pytest.mark.parametrize("counted, in_use", [("small", 1), ("large", 0), ("offers", 1), ("small offers", 2)])
@pytest.mark.parametrize("excess", [0, 1])
def test_answer_is_refused_if_its_nodes_exceed_a_recorded_limit(counted, in_use, excess, consolidation):
    snapshot, answer = consolidation
    premises = answer["premises"]
    nodes = [node for name in counted.split() for node in (premises["stock"] if name == "offers" else [name])]
    limit = {"weights": dict.fromkeys(nodes, 1), "maximum": in_use - excess}
    forged = answer | {"premises": premises | {"limits": [limit]}}
    [finding] = [each for each in check_document(snapshot, forged) if "within the limits" in each.claim]
    assert finding.holds is (not excess)
