"""Fragmentation: the share of free capacity that the workload cannot use."""

import pytest
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State
from kubestow.outcomes.measures.fragmentation import fragmentation


def unusable_share(*objects, resource="cpu"):
    cluster_index = build_cluster(cluster(*objects))
    return fragmentation(cluster_index, State.initial(cluster_index)).get(resource)


BIG, SMALL = pod("big").req(cpu="3", memory="1Gi"), pod("small").req(cpu="1", memory="1Gi")


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([node("a", cpu="4"), BIG], 0, id="pod that fits everywhere gives zero"),
        pytest.param([node("a", cpu="2"), BIG], 1, id="pod that fits nowhere gives one"),
        pytest.param(
            [node("a", cpu="2"), node("b", cpu="6"), BIG],
            1 / 4,
            id="only the small node's capacity is unusable",
        ),
        pytest.param(
            [node("a", cpu="2"), node("b", cpu="6"), BIG, SMALL],
            1 / 8,
            id="small node is unusable for half of the pods",
        ),
        pytest.param(
            [node("a", cpu="4"), node("b", cpu="4"), BIG.on("a")],
            1 / 5,
            id="capacity of running pods is not free",
        ),
        pytest.param([node("a", cpu="2")], None, id="undefined without pods"),
        pytest.param([node("a", cpu="3"), BIG.on("a")], None, id="undefined without free capacity"),
    ],
)
def test_fragmentation_is_unusable_share_of_free_capacity(objects, expected):
    actual = unusable_share(*objects)
    assert actual == (None if expected is None else pytest.approx(expected))


def test_resource_is_unusable_if_another_is_short():
    assert unusable_share(node("a", cpu="8", memory="512Mi"), SMALL) == 1
