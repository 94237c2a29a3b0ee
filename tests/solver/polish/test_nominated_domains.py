"""Among equal plans, a pod group stays in the rack to which it is nominated."""

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, group, node, pod

from kubestow.solver.api import solve

NODES = [node(f"{rack}{k}", cpu="4").label(rack=rack) for rack in "ab" for k in range(2)]


def gang(name, *nominated):
    members = [pod(f"{name}-{k}").req(cpu="4").priority(10).member(name) for k in range(2)]
    return group(name, "rack", gang=2, priority=10), [
        member.nominated(nominated[k]) if k < len(nominated) else member for k, member in enumerate(members)
    ]


def racks_of(name, *objects):
    plan = solve(cluster(NODES, *objects, release="1.36"), OPTIONS)
    assert plan.status == "OPTIMAL"
    return {node[0] for pod, node in plan.placed().items() if pod.startswith(f"default/{name}")}


@pytest.mark.parametrize("rack", "ab")
@pytest.mark.parametrize("n_nominated", [1, 2])
def test_gang_keeps_its_nominated_rack(rack, n_nominated):
    assert racks_of("train", *gang("train", *(f"{rack}{k}" for k in range(n_nominated)))) == {rack}


@pytest.mark.parametrize("rack", "ab")
def test_another_gang_gives_way(rack):
    assert racks_of("train", *gang("other"), *gang("train", f"{rack}0", f"{rack}1")) == {rack}


def test_gang_leaves_its_nominated_rack_to_save_a_victim():
    assert racks_of("train", pod("old").req(cpu="4").on("b0"), *gang("train", "b0", "b1")) == {"a"}
