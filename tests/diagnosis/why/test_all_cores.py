"""Enumeration of all minimal cores, validated against trying every subset of rules."""

from itertools import combinations

import pytest
from support.builders.core import cluster, node, pod
from support.generators.why import OPTIONS, round_with_queried_pod
from support.oracle.placing import places_any

from kubestow.diagnosis.why.question import why
from kubestow.diagnosis.why.reasons import lifted, reasons_of
from kubestow.diagnosis.why.subjects import find_subject
from kubestow.framework.build import build_cluster
from kubestow.planners.check.documents import check_document

P = pod("p").req(cpu="2").priority(10)
MANY = 9
"""More cores than these rounds have."""


def kinds(core):
    return sorted(row["kind"] for row in core["core"])


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([node("n", cpu="1"), P], [["request"]], id="one"),
        pytest.param(
            [node("n", cpu="1"), P.select(disk="ssd")],
            [["nodeSelector"], ["request"]],
            id="two disjoint cores",
        ),
        pytest.param(
            [node("n", cpu="1").cordoned(), P.select(disk="ssd").gated("example.com/quota")],
            [["nodeSelector"], ["request"], ["schedulingGate"], ["unschedulable"]],
            id="four cores of one rule each",
        ),
        pytest.param(
            [node("a", cpu="8").taint("x"), node("b", cpu="1").label(disk="ssd"), P.select(disk="ssd")],
            [["nodeSelector", "request"], ["request", "taint"]],
            id="two cores share a rule",
        ),
    ],
)
def test_all_cores_are_found(objects, expected):
    document = why(cluster(*objects), "p", OPTIONS, cores=MANY)
    assert sorted(map(kinds, [document, *document["otherCores"]])) == expected
    assert document["allCores"]
    assert [item for item in check_document(cluster(*objects), document) if item.holds is False] == []


def test_core_count_respects_limit():
    objects = [node("n", cpu="1").cordoned(), P.select(disk="ssd")]
    document = why(cluster(*objects), "p", OPTIONS, cores=2)
    assert (len(document["otherCores"]), document["allCores"]) == (1, False)


def minimal_sets(snapshot, reasons):
    """Return all minimal sets of reasons that block the pods, by exhaustive search."""
    cores = []
    for size in range(len(reasons) + 1):
        for names in combinations(range(len(reasons)), size):
            if any(core <= set(names) for core in cores):
                continue
            removed = [reason for k, reason in enumerate(reasons) if k not in names]
            if not places_any(build_cluster(lifted(snapshot, removed))):
                cores.append(set(names))
    return cores


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1003, 1043, 1074])
def test_cores_match_subset_enumeration(seed):
    snapshot = round_with_queried_pod(seed)
    subject = find_subject(build_cluster(snapshot), snapshot.asked[0])
    reasons = reasons_of(subject)
    document = why(snapshot, snapshot.asked[0], OPTIONS, cores=MANY)
    names = [reason.identity for reason in reasons]
    cores = [
        {names.index((row["kind"], row["object"], row["field"], row["text"])) for row in core["core"]}
        for core in (document, *document["otherCores"])
    ]
    assert sorted(map(sorted, cores)) == sorted(map(sorted, minimal_sets(snapshot, reasons)))
    assert document["allCores"]
