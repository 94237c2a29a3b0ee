"""TaintToleration: filtering by hard taints and scoring by soft taints."""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe

GPU_NODE = node("a").taint("dedicated", "gpu")


UNTOLERATED = {"a": "UAU TaintToleration: node(s) had untolerated taint(s)"}


@pytest.mark.parametrize(
    "tainted, p, rejected",
    [
        pytest.param(GPU_NODE, pod("p"), UNTOLERATED, id="a taint keeps pods away"),
        pytest.param(node("a").taint("x"), pod("p"), UNTOLERATED, id="taint with an empty value"),
        pytest.param(GPU_NODE, pod("p").tolerate("dedicated", "gpu"), {}, id="an equal value tolerates"),
        pytest.param(
            GPU_NODE,
            pod("p").tolerate("dedicated", "cpu"),
            UNTOLERATED,
            id="different value does not tolerate",
        ),
        pytest.param(GPU_NODE, pod("p").tolerate("dedicated"), {}, id="Exists tolerates any value"),
        pytest.param(GPU_NODE, pod("p").tolerate(), {}, id="Exists without a key tolerates everything"),
        pytest.param(
            GPU_NODE,
            pod("p").tolerate("dedicated", effect="NoExecute"),
            UNTOLERATED,
            id="the effect must be the taint's",
        ),
        pytest.param(
            node("a").taint("out", effect="NoExecute"),
            pod("p"),
            UNTOLERATED,
            id="NoExecute keeps pods away",
        ),
        pytest.param(
            node("a").taint("soft", effect="PreferNoSchedule"),
            pod("p"),
            {},
            id="PreferNoSchedule only scores",
        ),
        pytest.param(
            node("a").taint("soft", effect="PreferNoSchedule").taint("one").taint("two"),
            pod("p"),
            UNTOLERATED,
            id="first untolerated taint is reported",
        ),
        pytest.param(
            node("a").taint("one").taint("two"),
            pod("p").tolerate("one"),
            UNTOLERATED,
            id="tolerated taints are skipped",
        ),
        pytest.param(
            GPU_NODE,
            pod("p").tolerate("dedicated", "9", operator="Lt"),
            UNTOLERATED,
            id="a value that is not a number is not compared",
        ),
    ],
)
def test_filter_rejects_untolerated_taint(tainted, p, rejected):
    assert PodProbe(tainted, node("b"), p).rejected == rejected


NUMERIC_TAINT_NODE = node("a").taint("age", "7")


@pytest.mark.parametrize(
    "operator, value, tolerated",
    [
        pytest.param("Lt", "8", True, id="Lt tolerates a smaller value"),
        pytest.param("Lt", "7", False, id="Lt does not tolerate an equal value"),
        pytest.param("Lt", "6", False, id="Lt does not tolerate a larger value"),
        pytest.param("Gt", "6", True, id="Gt tolerates a larger value"),
        pytest.param("Gt", "7", False, id="Gt does not tolerate an equal value"),
        pytest.param("Gt", "-9223372036854775808", True, id="smallest 64-bit integer"),
    ],
)
def test_lt_and_gt_tolerations_compare_numbers(operator, value, tolerated):
    p = pod("p").tolerate("age", value, operator=operator)
    assert PodProbe(NUMERIC_TAINT_NODE, p).rejected == ({} if tolerated else UNTOLERATED)
    assert (
        PodProbe(NUMERIC_TAINT_NODE, p, gates="TaintTolerationComparisonOperators=false").rejected
        == UNTOLERATED
    )
    text = "UAU TaintToleration: node(s) had untolerated taint {age: 7}"
    assert PodProbe(NUMERIC_TAINT_NODE, p, release="1.34.1").rejected == {"a": text}


def test_comparison_tolerations_apply_to_soft_taints():
    soft = node("a").taint("age", "7", effect="PreferNoSchedule")
    p = pod("p").tolerate("age", "8", operator="Lt")
    assert PodProbe(soft, node("b"), p).scores("TaintToleration") == {"a": 300, "b": 300}
    without_gate = PodProbe(soft, node("b"), p, gates="TaintTolerationComparisonOperators=false")
    assert without_gate.scores("TaintToleration") == {"a": 0, "b": 300}


@pytest.mark.parametrize(
    "taints, text",
    [
        pytest.param([("dedicated", "gpu")], "dedicated: gpu", id="by key and value"),
        pytest.param([("x", "")], "x: ", id="taint with an empty value"),
        pytest.param([("soft", ""), ("one", ""), ("two", "")], "one: ", id="first hard taint is named"),
        pytest.param([("tolerated", ""), ("two", "")], "two: ", id="tolerated taints are not named"),
    ],
)
def test_1_34_names_the_taint(taints, text):
    tainted = node("a")
    for key, value in taints:
        tainted = tainted.taint(key, value, effect="PreferNoSchedule" if key == "soft" else "NoSchedule")
    probe = PodProbe(tainted, pod("p").tolerate("tolerated"), release="1.34.1")
    assert probe.rejected == {"a": f"UAU TaintToleration: node(s) had untolerated taint {{{text}}}"}


SOFT = {"effect": "PreferNoSchedule"}


@pytest.mark.parametrize(
    "nodes, p, scores",
    [
        pytest.param([node("a"), node("b")], pod("p"), [300, 300], id="nodes without taints get all points"),
        pytest.param(
            [node("a").taint("x", **SOFT), node("b").taint("x", **SOFT).taint("y", **SOFT), node("c")],
            pod("p"),
            [150, 0, 300],
            id="score falls with the share of untolerated taints",
        ),
        pytest.param(
            [node("a").taint("x", **SOFT), node("b")],
            pod("p").tolerate("x"),
            [300, 300],
            id="a tolerated taint costs nothing",
        ),
        pytest.param(
            [node("a").taint("x", **SOFT), node("b")],
            pod("p").tolerate("x", effect="NoSchedule"),
            [0, 300],
            id="a toleration of another effect does not help",
        ),
    ],
)
def test_score_penalises_untolerated_soft_taints(nodes, p, scores):
    assert list(PodProbe(*nodes, p).scores("TaintToleration").values()) == scores
