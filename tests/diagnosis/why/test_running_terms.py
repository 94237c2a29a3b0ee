"""Equivalent anti-affinity terms of running pods form one rule."""

from support.builders.core import cluster, node, pod
from support.generators.why import OPTIONS

from kubestow.diagnosis.why.question import why


def test_equivalent_terms_with_different_spellings_are_lifted_together():
    running = pod("v").on("n").priority(10)
    snapshot = cluster(
        node("n"),
        running.anti("hostname", {"app": "p"}),
        running.named("w").anti("hostname", {"app": "p"}, namespaces=["default"]),
        pod("p").label(app="p"),
    )
    [rule] = why(snapshot, "p", OPTIONS)["core"]
    assert rule["without"]["placed"] == {"default/p": "n"}
