"""The replay of moves accepts bindings of pending pods only with `admit`."""

import pytest
from support.builders.core import group, node, pod
from support.builders.movable_pods import move_cluster_of, parse_steps

from kubestow.outcomes.replay import ReplayFailure
from kubestow.planners.moves.replay import replay

ROUND = (
    node("a", cpu="2"),
    node("b", cpu="2"),
    node("c", cpu="1"),
    pod("v").owned().req(cpu="1").on("a"),
    pod("p").req(cpu="2"),
    *(pod(name).req(cpu="1").member("g") for name in ("m", "n")),
    group("g", gang=2),
)


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("bind p b", id="pending pod without any move"),
        pytest.param("mark v, leave v, bind v' c, bind p a", id="after a move frees capacity"),
        pytest.param("bind m b, bind n b", id="gang is complete at the end"),
    ],
)
def test_pending_pods_are_bound_with_admit(text):
    replay(move_cluster_of(*ROUND), parse_steps(text), admit=True)


@pytest.mark.parametrize(
    "text, admit, error",
    [
        pytest.param(
            "bind p b",
            False,
            "step 0 binds default/p to b, which replaces no evicted pod",
            id="without admit",
        ),
        pytest.param("bind p a", True, "NodeResourcesFit: Insufficient cpu", id="no room"),
        pytest.param("bind p b, bind p a", True, "step 1 binds default/p to a, which replaces", id="twice"),
        pytest.param("cordon b, bind p b", True, "which is not accepting pods", id="a cordoned node"),
        pytest.param("bind m b", True, "gang default/g has only 1 of 2 members", id="a part of a gang"),
    ],
)
def test_invalid_binding_fails_replay(text, admit, error):
    with pytest.raises(ReplayFailure) as caught:
        replay(move_cluster_of(*ROUND), parse_steps(text), admit=admit)
    assert error in str(caught.value)
