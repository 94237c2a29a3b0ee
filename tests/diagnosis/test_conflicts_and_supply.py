"""`explain` takes its cause from the minimal conflict, and supplies what a rule lacks before relaxing it."""

import pytest
from support.builders import devices, dumps
from support.builders.core import budget, cluster, group, node, pod

import kubestow as ks
from kubestow.instances.manifests import snapshot_of

pytestmark = pytest.mark.slow
ZONE = "topology.kubernetes.io/zone"
WEB = pod("web").label(app="web").req(cpu="1")


def explained(*objects, time_limit=600):
    snapshot = snapshot_of(objects) if isinstance(objects[0], dict) else cluster(*objects)
    result = ks.pending(snapshot, workers=1, time_limit=time_limit)
    return result.summary, " ".join(str(result).split())


# Preemption would free the cpu, but the members cannot share the port.
FULL_NODE = node("a"), pod("low").req(cpu="4").on("a")
EDGE = group("g", gang=2), pod("edge").req(cpu="1").host_port(80).priority(5).member("g").times(2)


def test_conflict_replaces_a_shortage_that_preemption_would_lift():
    summary, text = explained(*FULL_NODE, *EDGE)
    assert [each.fact.rule for each in summary.causes] == ["conflict"]
    assert "2 pods: no placement satisfies: " in text
    assert "hostPort" in summary.causes[0].text
    assert "held by default/low" not in text


def conflict_kinds(*objects):
    [cause] = explained(*objects)[0].causes
    return sorted(each.kind for each in cause.conflict)


def test_conflict_omits_a_rule_that_concerns_only_unselected_nodes():
    nodes = node("a").label(pool="x"), node("b")
    running = pod("full").req(cpu="4").on("a"), pod("agent").host_port(9100).on("b")
    assert conflict_kinds(*nodes, *running, WEB.host_port(9100).select(pool="x")) == [
        "nodeSelector",
        "request",
    ]


def test_conflict_omits_the_size_of_a_gang_of_which_no_member_fits():
    members = pod("worker").req(cpu="5").member("g").times(2)
    assert conflict_kinds(node("a"), node("b"), group("g", gang=2), members) == ["request"]


def test_conflict_omits_the_rules_on_evictions_that_it_does_not_need():
    running = (
        pod(name).label(app=name).req(cpu=cpu).guard(9).on("a") for name, cpu in [("db", "3"), ("x", "0")]
    )
    budgets = (budget(name, {"app": name}, allowed=0) for name in ("db", "x"))
    [cause] = explained(node("a"), *running, *budgets, WEB.req(cpu="2").priority(5))[0].causes
    assert [each.object for each in cause.conflict if each.kind == "budget"] == [
        "PodDisruptionBudget default/db"
    ]


def test_request_that_no_step_lowers_gets_advice():
    _, text = explained(node("a").offer({"example.com/gpu": "1"}), pod("p").req({"example.com/gpu": "2"}))
    assert "check (unconfirmed): lower the request, or add a larger node" in text


def test_classes_with_one_filter_cause_are_divided_by_their_conflicts():
    summary, _ = explained(*FULL_NODE, WEB.never().times(3), *EDGE)
    assert [(len(each.pods), each.fact.rule) for each in summary.causes] == [(3, "shortage"), (2, "conflict")]
    assert summary.causes[1].details.pod == "default/edge-0"


def test_classes_with_equal_conflicts_share_a_cause():
    summary, _ = explained(node("a"), pod("old").req(cpu="4").on("a"), WEB, WEB.named("api").host_port(80))
    assert [len(each.pods) for each in summary.causes] == [2]


def test_idle_devices_that_are_too_few_on_each_node_are_counted():
    slices = [devices.slice_on(host, devices.gpu("g0"), devices.gpu("g1")) for host in "ab"]
    claim = devices.claim("three", devices.request("r", count=3))
    objects = [node("a"), node("b"), devices.device_class(), *slices, claim]
    _, text = explained(*objects, devices.pod_with_claims("w", "three"))
    assert "too few usable devices" in text
    assert "unallocated on a (2), b (2)" in text


def test_pod_that_loses_its_place_to_a_replica_has_a_conflict():
    _, text = explained(node("a").label(pool="x"), node("b"), WEB.req(cpu="3").select(pool="x").times(2))
    assert "minimal conflict: nodeSelector pool=x + request of 3 cpu" in text


def test_cause_without_time_for_a_conflict_says_so():
    assert "no minimal conflict was proven" in explained(node("a"), WEB.req(cpu="5"), time_limit=1e-6)[1]


def test_holder_outside_the_gang_and_idle_slices_are_named():
    whole, part = {"example.com/gpu": "1"}, "example.com/slice"
    nodes = [node("a").offer(whole), node("b").offer(whole), node("c").offer({part: "7"})]
    member = pod("w").req(whole).member("g")
    running = [member.named("w0").on("a"), pod("other").req(whole).on("b"), pod("s").req({part: "2"}).on("c")]
    _, text = explained(*nodes, group("g", gang=2), *running, member)
    assert "held by default/other" in text
    assert f"5 {part} idle on c" in text


@pytest.mark.parametrize("zones, place", [("", f"a new {ZONE}"), ("ac", f"{ZONE}=c"), ("a", None)])
def test_min_domains_first_gets_a_zone_that_the_pod_may_use(zones, place):
    web = (WEB.nodes(ZONE, "In", *zones) if zones else WEB).spread("zone", min_domains=2)
    _, text = explained(node("a", zone="a"), web.named("old").on("a"), web)
    assert (f"fix: add a node like a in {place}" in text) if place else ("add a node like" not in text)


def test_anti_affinity_that_has_used_all_zones_gets_a_new_one():
    web = WEB.anti("zone")
    _, text = explained(node("a", zone="east"), web.named("old").on("a"), web)
    assert f"fix: add a node like a in a new {ZONE}" in text


def test_fix_is_found_although_a_best_plan_would_place_other_pods():
    small = pod("small").req(cpu="1500m").times(2)
    spread = WEB.req(cpu="1100m").spread("zone", min_domains=3).times(3)
    objects = [node("a", zone="a"), node("b", zone="b"), small, spread, pod("wide").req(cpu="2800m")]
    summary, _ = explained(*objects)
    assert all(cause.fixes for cause in summary.causes if cause.kind != "order")


def test_fix_does_not_take_the_node_of_a_nominated_pod():
    ending = pod("old").req(cpu="3").on("a").terminating()
    urgent = pod("urgent").req(cpu="3").priority(1000).nominated("a")
    summary, _ = explained(node("a"), ending, urgent, WEB.req(cpu="3"))
    [cause] = (each for each in summary.causes if each.pods == ("default/web",))
    assert [[step.kind for step in fix.steps] for fix in cause.fixes] == [["addNode"]]


@pytest.mark.parametrize(
    "owner, priority, preempts", [("DaemonSet", 0, True), ("DaemonSet", 5, False), ("ReplicaSet", 0, False)]
)
def test_only_a_less_important_pod_is_displaced(owner, priority, preempts):
    work = pod("work").label(app="work").req(cpu="4").priority(priority).on("a")
    _, text = explained(node("a"), work, budget("keep", app="work", allowed=0), WEB.owned(f"{owner}/web"))
    assert (
        ("fix: priority 1" in text)
        == ("preempts default/work; violates PDB default/keep" in text)
        == preempts
    )


@pytest.mark.parametrize("kind, is_outdated", [("StatefulSet", True), ("Job", False)])
def test_pod_is_recreated_only_if_its_template_can_have_changed(kind, is_outdated):
    owner, pending = dumps.workload(kind, "ml/web", reports=1), dumps.pod("ml/web-0", cpu="500")
    owner["apiVersion"] = "batch/v1" if kind == "Job" else "apps/v1"
    pending["metadata"]["ownerReferences"][0] |= {
        "apiVersion": owner["apiVersion"],
        "kind": kind,
        "uid": f"uid-{kind}-web",
    }
    _, text = explained(dumps.node("a"), owner, pending)
    assert ("fix: delete the outdated pending pods" in text) == is_outdated
    assert ("ml/web-0 is outdated" in text) == ("check the request's unit" not in text) == is_outdated


@pytest.mark.parametrize(
    "web, plugin, valid",
    [
        (WEB.spread("zone"), "PodTopologySpread", "ab"),
        (WEB.anti("zone"), "InterPodAffinity", "ab"),
        (WEB.select({ZONE: "b"}), "NodeAffinity", "bb"),
    ],
)
def test_running_pods_that_break_their_rule_are_reported(web, plugin, valid):
    def broken(hosts):
        pods = (web.owned().named(f"web-{k}").on(host) for k, host in enumerate(hosts))
        return explained(node("a", zone="a"), node("b", zone="b"), *pods)[0].broken_rules

    assert [(rule.plugin, len(rule.pods)) for rule in broken("aa")] == [(plugin, 2)]
    assert not broken(valid)
