"""The causes of `solve` and `compare` have amounts and holders, and follow the minimal conflict."""

from support.builders import devices
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.planners.diagnosis.suggest import conflicts
from kubestow.reports.diagnosis.details import with_details

# Preemption would free the cpu, but not the port.
PORT_BEHIND_SHORTAGE = (
    node("a"),
    pod("low").req(cpu="4").on("a"),
    pod("proxy").host_port(80).priority(9).on("a"),
    pod("web").req(cpu="1").host_port(80).priority(5),
)


def causes(*objects):
    return ks.solve(cluster(*objects), workers=1, work_limit=2).plan.pending_causes


def test_conflict_replaces_the_filters_cause_in_solve_and_compare():
    comparison = ks.compare(cluster(*PORT_BEHIND_SHORTAGE), workers=1, work_limit=2).comparison
    for [cause] in (causes(*PORT_BEHIND_SHORTAGE), comparison.greedy.pending_causes):
        assert cause.text == "no placement satisfies: hostPort 80/TCP"


def test_large_round_keeps_the_filters_cause(monkeypatch):
    monkeypatch.setattr(conflicts, "_COUNTED_PODS", 0)
    [cause] = causes(*PORT_BEHIND_SHORTAGE)
    assert (cause.fact.rule, cause.conflict) == ("shortage", ())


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
