"""The VolumeBinding filter and the model's volume flow allow the same placements."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.storage import (
    PROVISIONING_CLASS,
    WAIT,
    bound,
    claim,
    csi_driver,
    storage_capacity,
    storage_class,
    volume,
)
from support.oracle.feasibility import Case, admits, both_engines, by_filter

from kubestow.framework.build import build_cluster

TWO_PODS, THREE_PODS = ("p", "q"), ("p", "q", "r")
A, B = node("a", zone="z1"), node("b", zone="z2")
P, Q, R = (pod(name).claim(claimed) for name, claimed in zip("pqr", "xyz", strict=True))


def round_(*objects):
    return cluster(A, B, WAIT, PROVISIONING_CLASS, objects)


# WAIT is the storage class of existing volumes. Each case lists the feasible placements, with one letter for
# the node of each pod: "ab" is p on a and q on b.
CASES = [
    Case("bound volume restricts the nodes", round_(bound("x", on="a"), P), {"a"}),
    Case("a volume to bind", round_(claim("x"), volume("v", on="b"), P), {"b"}),
    Case("no volume to bind or provision", round_(claim("x"), P), set()),
    Case("volume is provisioned", round_(claim("x", storage="make"), P), {"a", "b"}),
    Case(
        "volume is provisioned in the class's topology",
        round_(storage_class("zoned", zones=["z2"]), claim("x", storage="zoned"), P),
        {"b"},
    ),
    Case(
        "volume is provisioned where capacity suffices",
        round_(csi_driver(capacity=True), storage_capacity(1, zone="z1"), claim("x", storage="make"), P),
        {"a"},
    ),
    Case(
        "provisioning does not consume storage capacity",
        round_(
            csi_driver(capacity=True),
            storage_capacity(1, zone="z1"),
            [claim(name, storage="make") for name in "xy"],
            P,
            Q,
        ),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "a volume is taken once, by pods of one class",
        round_(claim("x"), claim("y"), volume("v", on="a"), volume("w", on="b"), P, Q),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "a volume is taken once, by pods of two classes",
        round_(claim("x", 1), claim("y", 2), volume("v", 2, on="a"), volume("w", 1, on="b"), P, Q),
        {"ba"},
        TWO_PODS,
    ),
    Case(
        "volumes accessible from all nodes",
        round_([claim(name) for name in "xyz"], volume("v"), volume("w"), P, Q, R),
        set(),
        THREE_PODS,
    ),
    Case(
        "two local volumes and one accessible from both nodes",
        round_(
            [claim(name) for name in "xyz"], volume("u", on="a"), volume("v", on="b"), volume("w"), P, Q, R
        ),
        {"aab", "aba", "baa", "bba", "bab", "abb"},
        THREE_PODS,
    ),
    Case(
        "two claims of one pod",
        round_(
            claim("x"),
            claim("y", 5),
            volume("v", 5, on="a"),
            volume("w", 5, on="a"),
            pod("p").claim("x", "y"),
        ),
        {"a"},
    ),
    Case(
        "two claims of one pod need two volumes",
        round_(claim("x"), claim("y"), volume("v", on="a"), volume("w", on="b"), pod("p").claim("x", "y")),
        set(),
    ),
    Case(
        "a claim that both use has one volume",
        round_(claim("x"), volume("v", on="a"), volume("w", on="b"), P, pod("q").claim("x").req(cpu="1")),
        {"aa", "bb"},
        TWO_PODS,
    ),
    Case(
        "shared claim is provisioned once",
        round_(claim("x", storage="make"), P, pod("q").claim("x")),
        {"aa", "bb"},
        TWO_PODS,
    ),
    Case(
        "shared claim may bind a volume accessible from both nodes",
        round_(claim("x"), volume("v"), P, pod("q").claim("x")),
        {"aa", "ab", "ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "volume reserved for one claim is unavailable to another",
        round_(claim("x"), claim("y"), volume("v", on="a", to="default/y"), volume("w", on="b"), P, Q),
        {"ba"},
        TWO_PODS,
    ),
    Case(
        "provisioning has selected a node",
        round_(claim("x", storage="make", selected="b"), P),
        {"b"},
    ),
    Case(
        "a provisionable claim leaves the static volume to the other",
        round_(
            storage_class("both"),
            claim("x", storage="both"),
            volume("v", storage="both", on="a"),
            claim("y"),
            volume("w", on="a"),
            P,
            Q,
        ),
        {"aa", "ba"},
        TWO_PODS,
    ),
    Case(
        "the small claim may come second",
        round_(claim("x", 1), claim("y", 5), volume("v", 1, on="a"), volume("w", 5, on="a"), P, Q),
        {"aa"},
        TWO_PODS,
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed


# Claim x fits both volumes, and y fits only v. The filter gives each claim the smallest volume that fits, so
# x takes v unless y is bound first.
COMPETING_CLAIMS = [
    claim("x", 1, modes=("ReadWriteMany",)),
    claim("y", 1, select={"media": "ssd"}),
    volume("v", 1, labels={"media": "ssd"}, modes=("ReadWriteOnce", "ReadWriteMany")),
    volume("w", 2, modes=("ReadWriteMany",)),
]


def test_filter_binds_competing_claims_of_two_pods_in_the_right_order():
    snapshot = cluster(node("a"), WAIT, COMPETING_CLAIMS, P, Q)
    case = Case("q takes v, then p takes w", snapshot, allowed={"aa"}, pods=TWO_PODS)
    assert by_filter(case) == case.allowed


def test_model_admits_competing_claims_of_one_pod_that_the_filter_rejects():
    snapshot = cluster(node("a"), WAIT, COMPETING_CLAIMS, pod("p").claim("x", "y"))
    case = Case("x is matched first and takes v", snapshot, allowed=set())
    assert by_filter(case) == case.allowed
    cluster_index = build_cluster(snapshot)
    assert admits(cluster_index, {cluster_index.pod_index["default/p"]: 0})
