"""A cordon and its taint are one rule, because one toleration lifts both."""

import json
from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod
from support.generators.why import OPTIONS

from kubestow.diagnosis.why.question import why
from kubestow.diagnosis.why.reasons.nodes import UNSCHEDULABLE
from kubestow.planners.check.documents import check_document

PLAIN = node("a", cpu="2")
TAINTED = PLAIN.taint(UNSCHEDULABLE, "")


def with_first_cordoned(*nodes):
    snapshot = cluster(*nodes, pod("p"))
    first, *others = snapshot.nodes
    spec = first.spec.model_copy(update={"unschedulable": True})
    return replace(snapshot, nodes=(first.model_copy(update={"spec": spec}), *others))


def answer_for(snapshot):
    return json.loads(json.dumps(why(snapshot, "p", OPTIONS)))


def failures(snapshot, answer):
    return [finding for finding in check_document(snapshot, answer) if finding.holds is False]


@pytest.mark.parametrize(
    "nodes",
    [[TAINTED], [PLAIN.taint(UNSCHEDULABLE, "true")], [PLAIN, node("b", cpu="2").taint(UNSCHEDULABLE, "")]],
    ids=["both on one node", "taint with a value", "on different nodes"],
)
def test_core_holds_until_the_node_is_uncordoned(nodes):
    snapshot = with_first_cordoned(*nodes)
    answer = answer_for(snapshot)
    assert len(answer["core"]) == 1
    assert not failures(snapshot, answer)
    assert failures(cluster(PLAIN, pod("p")), answer)


def test_stored_core_may_name_only_the_taint():
    assert not failures(with_first_cordoned(TAINTED), answer_for(cluster(TAINTED, pod("p"))))
