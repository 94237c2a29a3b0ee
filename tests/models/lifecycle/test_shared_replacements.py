"""The shortcuts for large clusters give the same pods and budgets as the general code."""

from dataclasses import replace
from uuid import NAMESPACE_URL, uuid5

import pytest
from support.builders import core
from support.builders.lifecycle import cluster, replicas
from support.builders.what_if import node

from kubestow.models.lifecycle import budget_status
from kubestow.models.lifecycle.owners import renamed_pod, stable_uid, with_spec
from kubestow.models.lifecycle.pod_factory import PodFactory
from kubestow.models.lifecycle.replacements import with_replacements


def test_stable_uid_is_a_version_5_uuid():
    for name in map(str, range(50)):
        assert stable_uid("Pod", "shop", name) == str(uuid5(NAMESPACE_URL, f"kubestow:Pod/shop/{name}"))


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
def test_renamed_replacement_equals_the_replacement_of_each_pod(kind):
    snapshot = cluster(*(node(name) for name in "abc"), *replicas("abc", kind))
    factory = PodFactory(snapshot)
    for pod in (*snapshot.pods, with_spec(snapshot.pods[0], priority=7)):
        expected = renamed_pod(PodFactory(snapshot).replacement(pod), "new")
        assert factory.renamed_replacement(pod, "new").to_manifest() == expected.to_manifest()


def test_replicas_share_their_replacements_spec_if_the_input_lacks_their_workload():
    snapshot = replace(cluster(node("a"), node("b"), *replicas("ab")), replica_sets=(), deployments=())
    factory = PodFactory(snapshot)
    first, second = (factory.renamed_replacement(pod, "new") for pod in snapshot.pods)
    assert factory.template(snapshot.pods[1]) is None
    assert first.spec is second.spec
    assert second == renamed_pod(factory.replacement(snapshot.pods[1]), "new")


def test_replacements_are_reused_only_for_the_same_pods_and_workloads():
    snapshot = cluster(node("a"), node("b"), *replicas("ab"))
    keys = [pod.key for pod in snapshot.pods]
    first = with_replacements(snapshot, keys)

    def reused(other):
        again = with_replacements(other, keys, like=first)
        return [again.created[key][1] is first.created[key][1] for key in keys]

    assert reused(replace(snapshot, pods=(snapshot.pods[0], snapshot.pods[1].model_copy()))) == [True, False]
    assert reused(replace(snapshot, replica_sets=())) == [False, False]


@pytest.mark.parametrize("app, n_recounts", [("web", 2), ("other", 0)])
def test_added_pod_has_budgets_recounted_only_if_one_selects_it(app, n_recounts, monkeypatch):
    pods = core.pod("p").label(app="web").on("a"), core.pod("q").label(app=app).on("a")
    after = core.cluster(core.node("a"), core.budget("web", {"app": "web"}, allowed=1), *pods)
    calls, recomputed = [], budget_status._recomputed  # noqa: SLF001
    monkeypatch.setattr(
        budget_status, "_recomputed", lambda snapshot: calls.append(1) or recomputed(snapshot)
    )
    budget_status.with_recounted_budgets(replace(after, pods=after.pods[:1]), after)
    assert len(calls) == n_recounts
