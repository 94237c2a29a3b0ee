"""Selecting pods by label class finds the same pods as testing each one."""

import pytest
from support.builders.core import cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models.kubernetes.label_selectors import CompiledSelector


@pytest.mark.parametrize("terminating", [False, True])
@pytest.mark.parametrize("namespaces", ["x", "y", "xy"])
def test_select_by_labels_agrees_with_select(namespaces, terminating):
    pods = [
        each
        for namespace in "yx"
        for each in (
            pod("leaving", namespace=namespace).on("a").terminating(),
            pod("victim-1", namespace=namespace).on("a"),
            pod("victim-2", namespace=namespace).on("a"),
            pod("fixed", namespace=namespace).priority(9).on("b"),
            pod("pending", namespace=namespace).priority(5),
        )
    ]
    problem = build_problem(build_cluster(cluster(node("a"), node("b"), *pods)))
    assert problem.fixed_pods == (3, 8)

    def matches(i):
        return problem.cluster.pods[i].namespace in namespaces

    expected = problem.select(matches, terminating=terminating)
    selector = {"among": CompiledSelector(), "namespaces": frozenset(namespaces)}
    for actual in (
        problem.select_by_labels(matches, terminating=terminating),
        problem.select_by_labels(None, terminating=terminating, **selector),
    ):
        assert (actual.victims, actual.classes) == (expected.victims, expected.classes)
        assert actual.fixed.tolist() == [0, len(namespaces)]
