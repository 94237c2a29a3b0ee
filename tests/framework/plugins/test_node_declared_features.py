"""NodeDeclaredFeatures: a node must declare the features that a pod needs."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.changes import hint
from support.builders.core import cluster, node, pod
from support.runners.filters import PodProbe

from kubestow.framework.build import build_cluster
from kubestow.models.errors import KubestowError

LACKING = "UAU NodeDeclaredFeatures: node(s) didn't match Pod's required features"
RESTART = "RestartAllContainersOnContainerExits"
USER_NAMESPACES = "UserNamespacesHostNetworkSupport"
RULE = {
    "restartPolicyRules": [{"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [1]}}]
}


def with_spec(**fields):
    return pod("p").changed(lambda d: d["spec"].update(fields))


RESTARTING = pod("p").changed(lambda d: d["spec"]["containers"][0].update(RULE))
HOST_NETWORK_WITH_USER_NAMESPACE = with_spec(hostNetwork=True, hostUsers=False)


@pytest.mark.parametrize(
    "p, needed",
    [
        pytest.param(pod("p"), [], id="an ordinary pod needs no feature"),
        pytest.param(RESTARTING, [RESTART], id="a rule that restarts all containers"),
        pytest.param(
            with_spec(initContainers=[{"name": "i", **RULE}]),
            [RESTART],
            id="restart rule in an init container",
        ),
        pytest.param(
            pod("p").changed(
                lambda d: d["spec"]["containers"][0].update(restartPolicyRules=[{"action": "Restart"}])
            ),
            [],
            id="a rule that restarts the container alone needs nothing",
        ),
        pytest.param(
            HOST_NETWORK_WITH_USER_NAMESPACE, [USER_NAMESPACES], id="host network with a user namespace"
        ),
        pytest.param(with_spec(hostNetwork=True), [], id="host network without a user namespace"),
        pytest.param(with_spec(hostUsers=False), [], id="user namespace without host network"),
    ],
)
def test_node_must_declare_required_features(p, needed):
    nodes = [node("a"), node("b").declare(RESTART), node("c").declare(RESTART, USER_NAMESPACES)]
    declared = {"a": set(), "b": {RESTART}, "c": {RESTART, USER_NAMESPACES}}
    rejected = {name: LACKING for name, features in declared.items() if not set(needed) <= features}
    assert PodProbe(*nodes, p).rejected == rejected
    assert PodProbe(*nodes, p, gates="NodeDeclaredFeatures=false").rejected == {}
    assert PodProbe(*nodes, p, release="1.34").rejected == {}


def test_1_34_does_not_know_the_plugin():
    configuration = {"profiles": [{"plugins": {"filter": {"enabled": [{"name": "NodeDeclaredFeatures"}]}}}]}
    build_cluster(cluster(node("a"), configuration=configuration))
    with pytest.raises(KubestowError, match="NodeDeclaredFeatures"):
        build_cluster(cluster(node("a"), configuration=configuration, release="1.34"))


def test_different_required_features_give_different_classes():
    infos = build_cluster(cluster(node("a"), RESTARTING, pod("q"))).pods
    assert infos[0].cls != infos[1].cls


def test_optimal_plan_respects_declared_features():
    """The flexible pod leaves the one node that declares the feature to the pod that needs it."""
    check_optimal(
        cluster(
            node("a", cpu="1").declare(RESTART),
            node("b", cpu="1"),
            pod("q").req(cpu="1").priority(1),
            RESTARTING.req(cpu="1"),
        )
    )


@pytest.mark.parametrize(
    "pending_pod, old, new, answer",
    [
        pytest.param(RESTARTING, None, node("n"), "Queue", id="node added"),
        pytest.param(
            RESTARTING, node("n"), node("n").declare(RESTART), "Queue", id="node declares more features"
        ),
        pytest.param(
            RESTARTING, node("n"), node("n").label(a="b"), "QueueSkip", id="another change of a node"
        ),
        pytest.param(
            RESTARTING,
            RESTARTING,
            RESTARTING.label(a="b"),
            "QueueSkip",
            id="pod update with the same required features",
        ),
        pytest.param(RESTARTING, pod("q"), pod("q").label(a="b"), "QueueSkip", id="an update of another pod"),
    ],
)
def test_hint_requeues_when_node_features_change(pending_pod, old, new, answer):
    assert hint("NodeDeclaredFeatures", pending_pod, old, new) == answer
