"""InterPodAffinity: filtering by required terms and scoring by preferred terms."""

import pytest
from support.builders.core import namespace, node, pod
from support.runners.filters import PodProbe, profile, run_pass

AFFINITY = "UAU InterPodAffinity: node(s) didn't match pod affinity rules"
ANTI = "U InterPodAffinity: node(s) didn't match pod anti-affinity rules"
EXISTING = "U InterPodAffinity: node(s) didn't satisfy existing pods anti-affinity rules"

NODES = [node("a", zone="z1"), node("b", zone="z1"), node("c", zone="z2"), node("d")]
WEB = {"app": "web"}
P = pod("p").label(WEB)


def web_pod(name="v", *, ns="default"):
    return pod(name, namespace=ns).label(WEB)


def rejected_except(nodes, text):
    return {name: text for name in "abcd" if name not in nodes}


@pytest.mark.parametrize(
    "others, p, rejected",
    [
        pytest.param(
            [],
            P.affinity("zone"),
            rejected_except("abc", AFFINITY),
            id="first self-matching pod fits any node with the key",
        ),
        pytest.param(
            [web_pod().on("a")],
            P.affinity("zone"),
            rejected_except("ab", AFFINITY),
            id="second pod must join the first pod's domain",
        ),
        pytest.param(
            [],
            pod("p").affinity("zone", WEB),
            rejected_except("", AFFINITY),
            id="a pod that does not match its own term is rejected",
        ),
        pytest.param(
            [web_pod().on("d")],
            P.affinity("zone"),
            rejected_except("abc", AFFINITY),
            id="match on a node without the key is ignored",
        ),
        pytest.param(
            [web_pod().on("a").terminating()],
            P.affinity("zone"),
            rejected_except("ab", AFFINITY),
            id="a terminating pod counts",
        ),
        pytest.param(
            [web_pod().on("a"), pod("w").label(app="db").on("c")],
            pod("p").affinity("zone", WEB).affinity("zone", {"app": "db"}),
            rejected_except("", AFFINITY),
            id="a pod that matches one of two terms counts for neither",
        ),
        pytest.param(
            [web_pod().label(tier="x").on("a")],
            pod("p").affinity("zone", WEB).affinity("hostname", {"tier": "x"}),
            rejected_except("a", AFFINITY),
            id="pod matching both terms counts for both keys",
        ),
        pytest.param(
            [web_pod(ns="other").on("a")],
            P.affinity("zone"),
            rejected_except("abc", AFFINITY),
            id="other namespaces do not count",
        ),
        pytest.param(
            [web_pod(ns="other").on("a")],
            P.affinity("zone", namespaces=("other",)),
            rejected_except("ab", AFFINITY),
            id="listed namespaces count",
        ),
        pytest.param(
            [namespace("other", team="t"), web_pod(ns="other").on("a")],
            P.affinity("zone", namespace_selector={"team": "t"}),
            rejected_except("ab", AFFINITY),
            id="selected namespaces count",
        ),
        pytest.param(
            [web_pod(ns="other").on("a")],
            P.affinity("zone", namespace_selector={"matchLabels": {}}),
            rejected_except("ab", AFFINITY),
            id="empty namespace selector matches all namespaces",
        ),
        pytest.param(
            [web_pod(ns="other").on("a")],
            P.affinity("zone", namespace_selector={"kubernetes.io/metadata.name": "other"}),
            rejected_except("ab", AFFINITY),
            id="a namespace that is not in the input still has its name as a label",
        ),
        pytest.param(
            [namespace("other", team="t"), web_pod(ns="other").on("a")],
            P.anti(
                "zone", namespace_selector={"matchExpressions": [{"key": "team", "operator": "DoesNotExist"}]}
            ),
            rejected_except("cd", ANTI),
            id="incoming namespace selector matching no labels matches all namespaces",
        ),
        pytest.param(
            [web_pod().on("a")],
            P.anti("zone"),
            rejected_except("cd", ANTI),
            id="anti-affinity excludes the domain",
        ),
        pytest.param(
            [web_pod().on("a")],
            P.anti("hostname"),
            rejected_except("bcd", ANTI),
            id="anti-affinity by hostname excludes the node",
        ),
        pytest.param(
            [web_pod().on("d")], P.anti("zone"), {}, id="anti-affinity allows a node without the key"
        ),
        pytest.param(
            [pod("v").anti("zone", WEB).on("a")],
            P,
            rejected_except("cd", EXISTING),
            id="existing pod's anti-affinity excludes its domain",
        ),
        pytest.param(
            [pod("v").anti("zone", WEB).on("a")],
            pod("p").label(app="db"),
            {},
            id="an existing pod's term applies only to matching labels",
        ),
        pytest.param(
            [pod("v", namespace="other").anti("zone", WEB).on("a")],
            P,
            {},
            id="an existing pod's term applies only to its namespaces",
        ),
        pytest.param(
            [
                namespace("default", team="t"),
                pod("v", namespace="other")
                .anti(
                    "zone",
                    WEB,
                    namespace_selector={"matchExpressions": [{"key": "team", "operator": "DoesNotExist"}]},
                )
                .on("a"),
            ],
            P,
            {},
            id="existing pod's namespace selector uses the incoming namespace's labels",
        ),
        pytest.param(
            [web_pod().anti("zone").on("a")],
            P.anti("zone"),
            rejected_except("cd", ANTI),
            id="own anti-affinity is reported before that of existing pods",
        ),
        pytest.param(
            [web_pod().anti("zone").on("a")],
            P.affinity("zone", {"app": "none"}),
            rejected_except("", AFFINITY),
            id="affinity is reported before anti-affinity",
        ),
    ],
)
def test_filter_enforces_required_terms(others, p, rejected):
    assert PodProbe(*NODES, others, p).rejected == rejected


def test_preemption_evicts_pod_with_conflicting_anti_affinity():
    cycle = run_pass(node("a", zone="z1"), pod("v").anti("zone", WEB).on("a"), P.priority(10))["p"]
    assert (cycle["result"], cycle["victims"]) == ("nominated", ["default/v"])


def prefer(builder, kind, *terms):
    """Add preferred terms: (weight, key, labels)."""
    preferences = [
        {"weight": weight, "podAffinityTerm": {"topologyKey": key, "labelSelector": {"matchLabels": labels}}}
        for weight, key, labels in terms
    ]
    return builder.changed(
        lambda d: (
            d["spec"]
            .setdefault("affinity", {})
            .update({kind: {"preferredDuringSchedulingIgnoredDuringExecution": preferences}})
        )
    )


HOST = "kubernetes.io/hostname"
THREE_NODES = [node("a"), node("b"), node("c")]


def with_hard_weight(weight, *, ignore_preferred=False):
    """Return a configuration; `ignore_preferred` ignores the preferred terms of existing pods."""
    args = {"hardPodAffinityWeight": weight, "ignorePreferredTermsOfExistingPods": ignore_preferred}
    return profile(args={"InterPodAffinity": args})


@pytest.mark.parametrize(
    "others, p, configuration, scores",
    [
        pytest.param([web_pod().on("a")], P, None, None, id="pod without terms is skipped"),
        pytest.param(
            [], prefer(P, "podAffinity", (5, HOST, WEB)), None, None, id="term without matches is skipped"
        ),
        pytest.param(
            [web_pod().on("a"), web_pod("w").on("a"), web_pod("x").on("b")],
            prefer(P, "podAffinity", (5, HOST, WEB)),
            None,
            [200, 100, 0],
            id="each match adds the term's weight",
        ),
        pytest.param(
            [web_pod().on("a")],
            prefer(P, "podAntiAffinity", (5, HOST, WEB)),
            None,
            [0, 200, 200],
            id="anti-affinity subtracts the weight",
        ),
        pytest.param(
            [web_pod().on("a"), web_pod("w").on("b"), web_pod("x").on("c")],
            prefer(P, "podAffinity", (5, HOST, WEB)),
            None,
            [0, 0, 0],
            id="equal nodes get no points",
        ),
        pytest.param(
            [prefer(pod("v"), "podAffinity", (5, HOST, WEB)).on("b")],
            P,
            None,
            [0, 200, 0],
            id="existing pods' preferred terms count",
        ),
        pytest.param(
            [prefer(pod("v"), "podAffinity", (5, HOST, WEB)).on("b")],
            P,
            with_hard_weight(1, ignore_preferred=True),
            None,
            id="the profile can ignore existing pods' preferred terms",
        ),
        pytest.param(
            [web_pod().affinity("hostname").on("a"), prefer(pod("w"), "podAffinity", (2, HOST, WEB)).on("b")],
            P,
            None,
            [100, 200, 0],
            id="an existing pod's required affinity weighs 1",
        ),
        pytest.param(
            [web_pod().affinity("hostname").on("a"), prefer(pod("w"), "podAffinity", (2, HOST, WEB)).on("b")],
            P,
            with_hard_weight(4),
            [200, 100, 0],
            id="the profile sets the weight of required affinity",
        ),
        pytest.param(
            [web_pod().affinity("hostname").on("a")],
            P,
            with_hard_weight(0),
            None,
            id="the weight of required affinity can be 0",
        ),
        pytest.param(
            [web_pod().on("a"), web_pod("w").on("b").label(tier="x")],
            prefer(P, "podAffinity", (3, HOST, WEB), (1, HOST, {"tier": "x"})),
            None,
            [150, 200, 0],
            id="terms of one key add up",
        ),
    ],
)
def test_score_sums_weights_of_matching_terms(others, p, configuration, scores):
    actual = PodProbe(*THREE_NODES, others, p, configuration=configuration).scores("InterPodAffinity")
    assert (None if actual is None else list(actual.values())) == scores
