"""ImageLocality scores, and the normalisation of image names."""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe

from kubestow.framework.plugins.image_locality import normalized

MIB = 2**20


def four_nodes(image, size, *, on=("a",)):
    return [node(name).image(image, size=size) if name in on else node(name) for name in "abcd"]


@pytest.mark.parametrize(
    "nodes, p, score",
    [
        pytest.param(
            four_nodes("app:1", 300 * MIB), pod("p").image("app:1"), 5, id="300 MiB on one of four nodes"
        ),
        pytest.param(four_nodes("app:1", 90 * MIB), pod("p").image("app:1"), 0, id="no points below 23 MiB"),
        pytest.param(
            four_nodes("app:1", 4000 * MIB),
            pod("p").image("app:1"),
            100,
            id="1000 MiB per container gives the maximum",
        ),
        pytest.param(
            four_nodes("app:1", 300 * MIB, on="abcd"),
            pod("p").image("app:1"),
            28,
            id="image on all nodes counts in full",
        ),
        pytest.param(four_nodes("app:latest", 300 * MIB), pod("p").image("app"), 5, id="no tag means latest"),
        pytest.param(
            four_nodes("app:2", 300 * MIB), pod("p").image("app:1"), 0, id="another tag is another image"
        ),
        pytest.param(
            four_nodes("app:1", 600 * MIB),
            pod("p")
            .image("app:1")
            .changed(lambda d: d["spec"].update(initContainers=[{"name": "i", "image": "x"}])),
            6,
            id="each container raises the maximum size",
        ),
    ],
)
def test_score_depends_on_image_size_and_spread(nodes, p, score):
    assert PodProbe(*nodes, p).scores("ImageLocality")["a"] == score


def test_image_size_comes_from_first_node():
    nodes = [node("a").image("app:1", size=600 * MIB), node("b").image("app:1", size=60 * MIB)]
    scores = PodProbe(*nodes, pod("p").image("app:1")).scores("ImageLocality")
    assert scores["a"] == scores["b"] == 100 * (600 - 23) // (1000 - 23)


@pytest.mark.parametrize(
    "image, name",
    [
        pytest.param("app", "app:latest", id="no tag"),
        pytest.param("host:5000/app", "host:5000/app:latest", id="registry port is not a tag"),
        pytest.param("host:5000/app:1", "host:5000/app:1", id="a tag"),
        pytest.param("app@sha256:ab", "app@sha256:ab", id="a digest"),
    ],
)
def test_image_name_without_tag_gets_latest(image, name):
    assert normalized(image) == name
