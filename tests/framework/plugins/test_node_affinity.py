"""NodeAffinity: node selectors, required and preferred terms, and the profile's added affinity.

In expected statuses, "UAU" is the code UnschedulableAndUnresolvable: preemption cannot help.
"""

import pytest
from support.builders.core import cluster, node, pod
from support.runners.filters import PodProbe, profile, run_pass

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for

NO_MATCH = "UAU NodeAffinity: node(s) didn't match Pod's node affinity/selector"
ADDED = "UAU NodeAffinity: node(s) didn't match scheduler-enforced node affinity"
NOT_NAMED = "UAU NodeAffinity: node(s) didn't satisfy plugin(s) [NodeAffinity]"
CONFLICT = "UAU NodeAffinity: pod affinity terms conflict"

NODES = [node("a").label(disk="ssd", gen="3"), node("b").label(disk="hdd", gen="10"), node("c")]


def required(*terms):
    selector = {"nodeSelectorTerms": list(terms)}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": selector}}
    return pod("p").changed(lambda d: d["spec"].update(affinity=affinity))


def preferred(*terms):
    preferences = [{"weight": weight, "preference": term} for weight, term in terms]
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferences}}
    return pod("p").changed(lambda d: d["spec"].update(affinity=affinity))


def label(key, operator, *values):
    return {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}


def named(*names, operator="In"):
    return {"matchFields": [{"key": "metadata.name", "operator": operator, "values": list(names)}]}


@pytest.mark.parametrize(
    "p, fits",
    [
        pytest.param(pod("p"), "abc", id="pod without constraints fits every node"),
        pytest.param(pod("p").select(disk="ssd"), "a", id="the node selector names a value"),
        pytest.param(pod("p").select(disk="ssd", gen="4"), "", id="all pairs of the node selector must hold"),
        pytest.param(required(label("disk", "In", "ssd", "nvme")), "a", id="In takes any of its values"),
        pytest.param(
            required(label("disk", "NotIn", "ssd")), "bc", id="NotIn takes a node without the label"
        ),
        pytest.param(required(label("disk", "Exists")), "ab", id="Exists requires the label"),
        pytest.param(required(label("disk", "DoesNotExist")), "c", id="DoesNotExist requires its absence"),
        pytest.param(
            required(label("gen", "Gt", "3")), "b", id="Gt compares numbers and fails without the label"
        ),
        pytest.param(required(label("gen", "Lt", "10")), "a", id="Lt compares numbers, not text"),
        pytest.param(
            required(label("disk", "Gt", "3")), "", id="a label that is not a number is never greater"
        ),
        pytest.param(
            required(label("gen", "Gt", "-1")),
            "",
            id="a negative number cannot be parsed and matches nothing",
        ),
        pytest.param(
            required(label("disk", "In", "ssd"), label("gen", "Exists")), "ab", id="any of the terms may hold"
        ),
        pytest.param(
            required(
                {
                    "matchExpressions": label("disk", "Exists")["matchExpressions"]
                    + label("gen", "In", "10")["matchExpressions"]
                }
            ),
            "b",
            id="all conditions of a term must hold",
        ),
        pytest.param(required({}), "", id="a term without conditions matches nothing"),
        pytest.param(required(), "", id="an empty list of terms matches nothing"),
        pytest.param(required(named("a", operator="NotIn")), "bc", id="a field may be excluded"),
        pytest.param(
            required(label("disk", "Exists")).select(disk="hdd"),
            "b",
            id="node selector and affinity both hold",
        ),
    ],
)
def test_filter_enforces_selector_and_required_terms(p, fits):
    rejected = PodProbe(*NODES, p).rejected
    assert rejected == {name: NO_MATCH for name in "abc" if name not in fits}


@pytest.mark.parametrize(
    "p, rejected",
    [
        pytest.param(
            required(named("b")),
            {"a": NOT_NAMED, "c": NOT_NAMED},
            id="only the named node is considered",
        ),
        pytest.param(
            required(named("b"), named("c")),
            {"a": NOT_NAMED},
            id="names of all terms are united",
        ),
        pytest.param(
            required({**named("a"), **label("disk", "In", "hdd")}),
            {"a": NO_MATCH, "b": NOT_NAMED, "c": NOT_NAMED},
            id="a named node must still match the rest of the term",
        ),
        pytest.param(
            required(named("b"), label("disk", "Exists")),
            {"c": NO_MATCH},
            id="term without a name keeps all nodes",
        ),
        pytest.param(
            required({"matchFields": named("a")["matchFields"] + named("b")["matchFields"]}),
            dict.fromkeys("abc", CONFLICT),
            id="conflicting names reject the pod",
        ),
        pytest.param(
            required(named("gone")), dict.fromkeys("abc", NOT_NAMED), id="named node does not exist"
        ),
    ],
)
def test_pre_filter_restricts_to_named_nodes(p, rejected):
    probe = PodProbe(*NODES, p)
    assert probe.rejected == rejected
    assert probe.framework.static_mask(probe.pod).tolist() == [name not in rejected for name in "abc"]


def test_conflicting_names_end_before_preemption():
    p = required({"matchFields": named("a")["matchFields"] + named("b")["matchFields"]})
    cycle = run_pass(*NODES, p)["p"]
    assert cycle["message"] == "0/3 nodes are available: pod affinity terms conflict. not found"
    assert cycle["preFilter"]["plugin"] == "NodeAffinity"


ENFORCED = profile(
    args={
        "NodeAffinity": {
            "addedAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {
                    "nodeSelectorTerms": [label("disk", "Exists")]
                },
                "preferredDuringSchedulingIgnoredDuringExecution": [
                    {"weight": 40, "preference": label("gen", "In", "10")}
                ],
            }
        }
    }
)


def test_added_affinity_is_checked_first():
    assert PodProbe(*NODES, pod("p").select(disk="ssd"), configuration=ENFORCED).rejected == {
        "b": NO_MATCH,
        "c": ADDED,
    }


@pytest.mark.parametrize(
    "p, configuration, scores",
    [
        pytest.param(pod("p"), None, None, id="a pod without preferred terms is skipped"),
        # a matches 10 + 30 and b 30, which scale to 100 and 75.
        pytest.param(
            preferred((10, label("disk", "In", "ssd")), (30, label("gen", "Exists"))),
            None,
            [200, 150, 0],
            id="the weights of matching terms add up",
        ),
        pytest.param(preferred((10, {})), None, [0, 0, 0], id="empty term scores nothing"),
        # a matches the pod's 60 and b the profile's 40, which scale to 100 and 66.
        pytest.param(
            preferred((60, label("disk", "In", "ssd"))),
            ENFORCED,
            [200, 132, 0],
            id="the profile's preferred terms count",
        ),
    ],
)
def test_score_sums_weights_of_preferred_terms(p, configuration, scores):
    """The sums of a, b and c are scaled so that the best is 100, then doubled by the plugin's weight of 2."""
    actual = PodProbe(*NODES, p, configuration=configuration).scores("NodeAffinity")
    assert (None if actual is None else list(actual.values())) == scores


def test_invalid_preferred_term_is_an_error_when_nominated_node_is_gone():
    """Without its nominated node, the pod goes through scoring, which cannot parse a negative number."""
    cycle = run_pass(*NODES, preferred((5, label("gen", "Gt", "-1"))).nominated("gone"))["p"]
    assert cycle["error"]
    assert cycle["result"] == "unschedulable"
    assert "NodeAffinity" in cycle["message"]


def test_equal_selectors_share_one_mask():
    cluster_index = build_cluster(cluster(*NODES, pod("p").select(disk="ssd"), pod("q").select(disk="ssd")))
    p, q = cluster_index.pods
    assert p.cls == q.cls
    framework = framework_for(cluster_index, p.index)
    assert framework.static_mask(p.index) is framework.static_mask(q.index)
