"""The causes of `solve` and `compare` have amounts and holders, and follow the minimal conflict."""

import pytest
from support.builders import devices
from support.builders.core import cluster, group, node, pod
from support.generators.device_shares import gpu_node, pod_with_share, round_of, running_share

import kubestow as ks
from kubestow.diagnosis import conflicts
from kubestow.diagnosis.causes import summary
from kubestow.reports.diagnosis.details import with_details

# Preemption would free the cpu, but not add a zone.
ZONES_BEHIND_SHORTAGE = (
    node("a", zone="z"),
    pod("low").req(cpu="4").on("a"),
    pod("old").label(app="web").priority(9).on("a"),
    pod("web").label(app="web").req(cpu="1").spread("zone", min_domains=2).priority(5),
)


def causes(*objects):
    return ks.solve(cluster(*objects), workers=1, work_limit=2).plan.pending_causes


def test_cause_and_conflict_agree_in_solve_and_compare():
    comparison = ks.compare(cluster(*ZONES_BEHIND_SHORTAGE), workers=1, work_limit=2).comparison
    for [cause] in (causes(*ZONES_BEHIND_SHORTAGE), comparison.greedy.pending_causes):
        assert cause.fact.rule == "min-domains"
        assert [rule.kind for rule in cause.conflict] == ["topologySpread"]


def test_large_round_has_the_same_cause_without_a_conflict(monkeypatch):
    monkeypatch.setattr(conflicts, "_COUNTED_PODS", 0)
    [cause] = causes(*ZONES_BEHIND_SHORTAGE)
    assert (cause.fact.rule, cause.conflict) == ("min-domains", ())


def test_conflict_is_found_after_a_plan_that_preempts():
    web = pod("web").req(cpu="3").priority(5).select(pool="x").times(2)
    [cause] = causes(node("a").label(pool="x"), node("b"), pod("low").req(cpu="4").on("a"), web)
    assert [rule.kind for rule in cause.conflict] == ["nodeSelector", "request"]


def test_mixed_shortage_names_each_resource_with_its_holder():
    nodes = [node(name).offer({"memory": "8Gi"}) for name in "ab"]
    running = [pod("busy").req(cpu="3").on("a"), pod("large").req(memory="7Gi").on("b")]
    [cause] = causes(*nodes, *running, pod("web").req(cpu="2", memory="4Gi"))
    assert with_details(cause).splitlines() == [
        "none of the eligible nodes has enough free cpu and memory at once",
        "it needs 2 cpu; the best of 2 nodes, a, has 1 of 4 free; its cpu is held by default/busy (3); "
        "together the nodes have 5 free",
        "b has enough cpu, but: 4Gi memory requested, 1Gi of 8Gi free: 3Gi short; held by default/large",
    ]


def test_device_shortage_names_the_class_the_amounts_and_the_holder():
    cards = devices.slice_on("a", *(devices.gpu(f"g{k}") for k in range(3)))
    claims = [devices.claim(name, devices.request("r", count=2)) for name in ("one", "two")]
    pods = [devices.pod_with_claims("first", "one").priority(1), devices.pod_with_claims("second", "two")]
    [cause] = causes(node("a"), devices.device_class(), cards, *claims, *pods)
    [amount], [holder] = cause.details.amounts, cause.details.holders
    assert cause.text == f"too few usable devices on eligible nodes for 2 {amount.resource}"
    assert (amount.needed, amount.free, amount.allocatable) == (2, 1, 3)
    assert (holder.name, holder.amount) == ("default/first", 2)


def test_merged_device_cause_keeps_the_requests_of_its_pods_apart():
    counts = {"a": 1, "b": 1, "c": 3}
    claims = [devices.claim(name, devices.request("r", count=count)) for name, count in counts.items()]
    pods = [devices.pod_with_claims("pair", "a", "b"), devices.pod_with_claims("large", "c")]
    card = devices.slice_on("a", devices.gpu("g"))
    [cause] = causes(node("a"), devices.device_class(), card, *claims, *pods)
    assert sorted(each.split()[0] for each in cause.fact.objects) == ["2", "3"]
    assert cause.text.endswith(", or for ".join(cause.fact.objects))


def test_port_that_every_node_holds_comes_before_a_shortage(monkeypatch):
    monkeypatch.setattr(conflicts, "_COUNTED_PODS", 0)
    proxy = pod("proxy").req(cpu="4").host_port(80).on("a")
    [cause] = causes(node("a"), proxy, pod("web").req(cpu="1").host_port(80))
    assert cause.fact.rule == "host-port"


@pytest.mark.parametrize("priority, rule", [(-1, "gang-topology"), (0, "shortage")])
def test_full_racks_are_blamed_only_if_the_gang_could_preempt_across_them(priority, rule, monkeypatch):
    monkeypatch.setattr(conflicts, "_COUNTED_PODS", 0)
    full = [(node(n).label(rack=n), pod(f"old-{n}").req(cpu="4").priority(priority).on(n)) for n in "ab"]
    members = pod("member").req(cpu="3").member("train").times(2)
    [cause] = causes(*full[0], *full[1], group("train", "rack", gang=2), members)
    assert cause.fact.rule == rule


def test_best_node_for_a_share_has_the_most_left_and_no_claim_to_share():
    nodes = [gpu_node(name, "1000") for name in "ab"]
    holders = [running_share(f"old-{n}", n, "g0", milli) for n, milli in (("a", "900"), ("b", "700"))]
    snapshot = round_of(*nodes, *holders, pod_with_share("new", "500"))
    [cause] = ks.solve(snapshot, workers=1, work_limit=2).plan.pending_causes
    assert (cause.details.nearest.node, cause.details.amounts[0].free) == ("b", 300)
    assert [each.rule for each in cause.details.facts] == ["used-claim"]


def test_crowded_small_cluster_gets_conflicts_and_fixes_after_its_searches_end(monkeypatch):
    monkeypatch.setattr(summary, "_FEW_PODS", 0)
    monkeypatch.setattr(summary, "_CROWDED_SHARE", 0)
    result = ks.pending(cluster(node("a").taint("gpu"), pod("p").req(cpu="1")), workers=1, time_limit=600)
    [cause] = result.summary.causes
    assert not result.summary.complete
    assert [rule.kind for rule in cause.conflict] == ["taint"]
    assert [(fix.steps[0].kind, fix.places) for fix in cause.fixes] == [("toleration", 1)]
