"""The master problem relaxes the constraints that depend on the DaemonSet pods of new nodes."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, key, node, pod
from support.runners.filters import profile

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.spread import hard_constraints
from kubestow.models.kubernetes.controllers import Service
from kubestow.planners.provision.master import relax_daemon_pod_rules

REPELLING = pod("agent").label(app="agent").anti("zone", {"app": "web"})
PLAIN = pod("logger").label(app="logger")


@pytest.mark.parametrize("first, second", [(REPELLING, PLAIN), (PLAIN, REPELLING)])
def test_zone_anti_affinity_of_any_daemon_on_a_new_node_is_relaxed(first, second):
    daemons = first.named("a").on("new"), second.named("b").on("new")
    snapshot = cluster(node("old", zone="a"), node("new", zone="a"), *daemons, pod("web").label(app="web"))
    relaxed = relax_daemon_pod_rules(build_cluster(snapshot), ["new"])
    assert not any(info.terms.required_anti_affinity for info in relaxed.pods)


WEB = pod("web").label(app="web")


@pytest.mark.parametrize(
    "pending, daemon",
    [
        pytest.param(WEB, PLAIN.label(app="web"), id="a default constraint counts the daemon"),
        pytest.param(
            WEB.spread("zone", select={"app": "logger"}), PLAIN, id="its own constraint counts the daemon"
        ),
    ],
)
def test_a_relaxed_pod_has_no_hard_default_spread(pending, daemon):
    default = {"maxSkew": 1, "topologyKey": key("zone"), "whenUnsatisfiable": "DoNotSchedule"}
    arguments = {"PodTopologySpread": {"defaultingType": "List", "defaultConstraints": [default]}}
    service = Service.model_validate(
        {"metadata": {"name": "web", "namespace": "default"}, "spec": {"selector": {"app": "web"}}}
    )
    nodes = node("old", zone="a"), node("new", zone="a")
    snapshot = cluster(*nodes, daemon.on("new"), pending, configuration=profile(args=arguments))
    snapshot = replace(snapshot, services=(service,))
    relaxed = relax_daemon_pod_rules(build_cluster(snapshot), ["new"])
    assert [hard_constraints(relaxed, i) for i in relaxed.pending] == [()]
