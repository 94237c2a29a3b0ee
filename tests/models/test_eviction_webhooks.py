"""Webhooks and admission policies that match evictions make moves conditional."""

import pytest
from support.builders.ecosystem import with_saved_copies
from support.builders.lifecycle import cluster, replicas
from support.builders.what_if import node, pod

import kubestow as ks
from kubestow.instances.live.client import Response
from kubestow.instances.live.fetch import ClusterReader
from kubestow.models.conditions import conditions_of, webhook_conditions
from kubestow.models.inputs.scenario import SECOND, Drain, Scenario, TimedEvent
from kubestow.planners.simulate.scenarios import scenario_conditions

NODES = [node("a"), node("b")]
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods/eviction"]}
CAUSE = "not modelled: whether validatingwebhookconfiguration.guard refuses an eviction"
NAMESPACE_NAME = "kubernetes.io/metadata.name"


def admission(kind, **fields):
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind}
    return {**head, "metadata": {"name": "guard"}, **fields}


def webhook(rule=None, kind="ValidatingWebhookConfiguration", **fields):
    return admission(kind, webhooks=[{"name": "guard.example.com", "rules": [RULE | (rule or {})], **fields}])


def namespace(**labels):
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "labels": labels}}


def is_conditional(*objects, labels=None):
    """Whether a pod's eviction is conditional; the saved copies must agree."""
    copies = with_saved_copies([*NODES, pod("web", "a", "ReplicaSet/web", labels=labels or {}), *objects])
    [answer] = {bool(webhook_conditions(snapshot := cluster(*copy), snapshot.pods)) for copy in copies}
    return answer


@pytest.mark.parametrize(
    "item, expected",
    [
        (webhook(), True),
        (webhook({"resources": ["*"]}), False),
        (webhook({"resources": ["*/*"], "apiGroups": ["*"], "operations": ["*"]}), True),
        (webhook({"resources": ["pods/*"]}, "MutatingWebhookConfiguration"), True),
        (webhook({"operations": ["DELETE"]}), False),
        (webhook({"scope": "Cluster"}), False),
        (webhook(objectSelector={"matchLabels": {"app": "web"}}), False),
        (webhook(objectSelector={"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]}), True),
        (webhook(namespaceSelector={"matchLabels": {NAMESPACE_NAME: "shop"}}), True),
        (webhook(namespaceSelector={"matchLabels": {NAMESPACE_NAME: "other"}}), False),
        (webhook(namespaceSelector="invalid"), True),
        (webhook(name="virt-launcher-eviction-interceptor.kubevirt.io"), False),
        (admission("ValidatingWebhookConfiguration", webhooks=[None, {"rules": 3}]), False),
        (admission("ValidatingAdmissionPolicy", spec={"matchConstraints": {"resourceRules": [RULE]}}), True),
    ],
)
def test_only_a_matching_webhook_is_a_condition(item, expected):
    assert is_conditional(item) == expected


def test_namespace_that_the_input_lacks_may_have_the_selected_label():
    guard = webhook(namespaceSelector={"matchLabels": {"guarded": "yes"}})
    assert is_conditional(guard)
    assert is_conditional(guard, namespace(guarded="yes"))
    assert not is_conditional(guard, namespace(guarded="no"))


def test_strimzis_drain_cleaner_affects_only_its_own_pods():
    cleaner = webhook(name="strimzi-drain-cleaner.strimzi.io")
    assert is_conditional(cleaner, labels={"strimzi.io/kind": "Kafka"})
    assert not is_conditional(cleaner)


def test_webhook_affects_a_drain_but_no_preemption():
    snapshot = cluster(*NODES, *replicas("ab"), webhook())
    assert [item.cause for item in ks.drain(snapshot, ["a"], workers=1).answer.conditions] == [CAUSE]
    assert conditions_of(snapshot, (), snapshot.pods) == ()


@pytest.mark.parametrize("events, causes", [((), []), ((TimedEvent(0, Drain("a")),), [CAUSE])])
def test_webhook_affects_a_simulation_only_if_it_drains_a_node(events, causes):
    scenario = Scenario("shop", cluster(*NODES, *replicas("ab"), webhook()), SECOND, events=events)
    assert [item.cause for item in scenario_conditions(scenario)] == causes


@pytest.mark.parametrize("name", ["EvictionWebhook", "validatingwebhookconfiguration.guard", "*.guard"])
def test_webhook_can_be_declared_harmless(name):
    snapshot = ks.Cluster(cluster(*NODES, *replicas("ab"), webhook())).assuming_harmless(name).snapshot
    assert webhook_conditions(snapshot, snapshot.pods) == ()


class GuardedCluster:
    """A client whose cluster has an irrelevant policy, followed by one that matches evictions."""

    def get(self, path, query=None, retry=True):
        version, plural = "admissionregistration.k8s.io/v1", "validatingadmissionpolicies"
        lists = {
            "/api/v1": [("nodes", "Node"), ("pods", "Pod")],
            f"/apis/{version}": [(plural, "ValidatingAdmissionPolicy")],
        }
        policies = [
            admission("", spec={"matchConstraints": {"resourceRules": [rule]}}) for rule in ({}, RULE)
        ]
        document = {
            "groups": [{"name": version.partition("/")[0], "versions": [{"groupVersion": version}]}],
            "resources": [{"name": n, "kind": kind, "verbs": ["list"]} for n, kind in lists.get(path, ())],
            "items": policies if path.endswith(plural) else [],
        }
        return Response(document, None)


def test_live_cluster_yields_only_the_records_of_matching_objects():
    *records, _ = ClusterReader(GuardedCluster()).objects()
    assert [item["metadata"]["name"] for item in records] == ["validatingadmissionpolicy.guard"]
