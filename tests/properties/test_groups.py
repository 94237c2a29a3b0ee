"""Optimal plans of hand-written rounds with pod groups."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import cluster, group, node, pod, workload
from support.oracle.exhaustive import best_plan
from support.runners.groups import rack

from kubestow.framework.build import build_cluster

LOW = pod("v").req(cpu="4").priority(0)
MEMBER = pod("m").req(cpu="2").priority(10).member("g")

# name -> (objects, pods placed, evictions, other tiers that are not 0)
ROUNDS = {
    "a gang starts whole in the rack that another pod would have taken": (
        [
            rack("r1", ("a", 3)),
            rack("r2", ("b", 4)),
            group("g", "rack", gang=2),
            pod("first").req(cpu="1").priority(10).created(9),
            MEMBER.times(2),
        ],
        (3, 0, {}),
    ),
    "one whole gang starts instead of parts of two": (
        [
            rack("r1", ("a", 4), ("b", 2)),
            group("g", gang=3),
            group("h", gang=2),
            MEMBER.times(3),
            MEMBER.named("n").member("h").times(2),
        ],
        (3, 0, {}),
    ),
    "a gang that cannot start evicts no pod": (
        [rack("r1", ("a", 4)), group("g", gang=3), LOW.on("a"), MEMBER.times(3)],
        (0, 0, {}),
    ),
    "a gang that can start with evictions on two nodes evicts on both": (
        [
            rack("r1", ("a", 4), ("b", 4)),
            group("g", gang=4),
            LOW.on("a"),
            LOW.named("w").on("b"),
            MEMBER.times(4),
        ],
        (4, 2, {}),
    ),
    "new members must join the running ones, though another rack has more capacity": (
        [
            rack("r1", ("a", 4)),
            rack("r2", ("b", 9)),
            group("g", "rack", gang=3),
            MEMBER.named("old").on("a"),
            MEMBER.times(2),
        ],
        (0, 0, {}),
    ),
    "running members in two racks keep new members pending": (
        [
            rack("r1", ("a", 8)),
            rack("r2", ("b", 8)),
            group("g", "rack"),
            MEMBER.named("old").on("a"),
            MEMBER.named("older").on("b"),
            MEMBER,
        ],
        (0, 0, {}),
    ),
    "evicting the member in the second rack admits a new member": (
        [
            rack("r1", ("a", 8)),
            rack("r2", ("b", 2)),
            group("g", "rack"),
            MEMBER.named("old").on("a"),
            MEMBER.named("older").priority(0).on("b"),
            MEMBER,
            pod("p").req(cpu="2").priority(20).select(rack="r2"),
        ],
        (2, 1, {}),
    ),
    "two topology keys together confine the group to one node": (
        [node(n, cpu="4").label(rack=f"r{n[0]}", row=f"w{n[1]}") for n in ("11", "12", "21", "22")]
        + [group("g", "rack", "row", gang=2), pod("q").req(cpu="2").priority(20).on("11"), MEMBER.times(3)],
        (2, 0, {}),
    ),
    "a preferred key costs only where the group needs two domains": (
        [
            rack("r1", ("a", 4)),
            rack("r2", ("b", 4)),
            group("g", gang=3, schedulingConstraints={"topology": [{"key": "rack", "mode": "Preferred"}]}),
            MEMBER.times(3),
        ],
        (3, 0, {"preferredTopology": 1}),
    ),
    "desiredCount is soft: the group starts although that many pods would not fit": (
        [rack("r1", ("a", 4)), rack("r2", ("b", 4)), group("g", "rack", desired=4), MEMBER.times(2)],
        (2, 0, {"desiredCount": 2}),
    ),
    "each replica of a workload's group has a rack of its own": (
        [
            rack("r1", ("a", 4)),
            rack("r2", ("b", 4)),
            workload(
                "w",
                {
                    "name": "g",
                    "policy": {"gang": {"minCount": 2}},
                    "schedulingConstraints": {"topologyConstraints": [{"level": "rack"}]},
                },
            ),
            pod("x").req(cpu="2").replica("w", "g", "0").times(2),
            pod("y").req(cpu="2").replica("w", "g", "1").times(2),
        ],
        (4, 0, {}),
    ),
    "a gated member does not count, and its gang waits": (
        [rack("r1", ("a", 8)), group("g", gang=2), MEMBER, MEMBER.named("later").gated()],
        (0, 0, {}),
    ),
}


@pytest.mark.parametrize("name", ROUNDS)
def test_group_round_has_expected_optimum(name):
    objects, (placed, evicted, others) = ROUNDS[name]
    plan, _ = check_optimal(cluster(objects, name=name))
    assert len(plan.placed()) == placed
    assert len(plan.evictions) == evicted
    other_tiers = {t.name: t.value for t in plan.tiers if t.value and "[" not in t.name}
    assert other_tiers == others


def test_greedy_outcome_with_incomplete_gang_is_inadmissible():
    """Greedy counts the member that p evicts and binds a second one, so the gang ends below minCount."""
    snapshot = cluster(
        rack("r1", ("a", 2), ("b", 2)),
        group("g", gang=2),
        MEMBER.named("old").on("a"),
        MEMBER,
        pod("p").req(cpu="2").priority(20).select(hostname="a"),
    )
    plan, greedy = check_optimal(snapshot)
    assert len(greedy.placed()) == 2
    assert not greedy.stats.admissible
    # no admissible plan places both pods, so greedy's outcome is returned and flagged
    assert plan.vector() == greedy.vector()
    assert not plan.stats.admissible
    assert best_plan(build_cluster(snapshot)).tiers["scheduled[priority=10]"] == ("max", 0)
