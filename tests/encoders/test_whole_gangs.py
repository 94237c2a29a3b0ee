"""Rows for all-or-nothing gangs: hand-computed bounds, and no valid plan is excluded.

If not all equivalent gangs fit, the model gets up to two rows (linear constraints), named after the first
gang. `gangs[...]` says: started gangs <= the sum, over topology domains, of the whole gangs that fit there.

`beside[...,cpu]` counts CPU in units of one member's request: members of started gangs + units of other new
pods <= the units that the nodes hold. It is added only if the gangs are the only pending pods of their
priority.
"""

from random import Random

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import cluster, group, node, pod

from kubestow.encoders import pod_groups
from kubestow.encoders.build import build_problem
from kubestow.encoders.context import Context
from kubestow.framework.build import build_cluster

# Members request 2 CPUs, so the nodes hold 2 + 1 + 3 = 6 of them. That makes 6 // 2 = 3 gangs of two, or 3 //
# 2 + 3 // 2 = 2 if each gang must stay within a rack.
RACKS = [
    node(name, cpu=cpu).label(rack=rack)
    for name, cpu, rack in (("a", "5", "r"), ("b", "3", "r"), ("c", "7", "s"))
]


def gangs(number, size, *keys, cpu="2"):
    """Return `number` equivalent gangs, each with exactly minCount members."""
    member = pod("m").req(cpu=cpu).priority(10)
    members = [member.named(f"g{k}-{i}").member(f"g{k}") for k in range(number) for i in range(size)]
    return [*members, *(group(f"g{k}", *keys, gang=size, version="v1alpha2") for k in range(number))]


def rows(*objects):
    """Return the right-hand side of each all-or-nothing row, by its name."""
    ctx = Context(build_problem(build_cluster(cluster(*objects))))
    pod_groups.encode(ctx)
    named = {row.name: row.linear.domain[1] for row in ctx.model.proto.constraints if row.name}
    return {
        name: upper_bound for name, upper_bound in named.items() if name.startswith(("gangs[", "beside["))
    }


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [*RACKS, *gangs(4, 2)],
            {"gangs[default/g0]": 3, "beside[default/g0,cpu]": 6},
            id="equivalent gangs",
        ),
        pytest.param(
            [*RACKS, *gangs(4, 2, "rack")],
            {"gangs[default/g0]": 2, "beside[default/g0,cpu]": 6},
            id="whole gangs in each rack",
        ),
        pytest.param(
            [*RACKS, *gangs(4, 2), pod("w").req(cpu="4").priority(20)],
            {"gangs[default/g0]": 3, "beside[default/g0,cpu]": 6},
            id="with a pod of another priority",
        ),
        pytest.param(
            [*RACKS, *gangs(4, 2), pod("w").req(cpu="4").priority(10)],
            {"gangs[default/g0]": 3},
            id="with a pod of the same priority",
        ),
        pytest.param([*RACKS, *gangs(3, 2)], {}, id="all gangs fit"),
        # In the last two cases g0 differs from the other gangs, so g1 is the first of the equivalent ones.
        pytest.param(
            [*RACKS, *gangs(5, 2), pod("g0-9").req(cpu="2").priority(10).member("g0")],
            {"gangs[default/g1]": 3},
            id="gang with more members than minCount",
        ),
        # The running member leaves space for 1 + 1 + 3 = 5 members, or 2 gangs.
        pytest.param(
            [*RACKS, *gangs(4, 2), pod("g0-9").req(cpu="2").priority(10).member("g0").on("a")],
            {"gangs[default/g1]": 2},
            id="gang with a running member",
        ),
    ],
)
def test_gang_rows_have_expected_bounds(objects, expected):
    assert rows(*objects) == expected


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(16))
def test_gang_rows_keep_the_optimum(seed):
    """The rounds combine the gangs with racks, evictions and other priorities."""
    rng = Random(seed)
    nodes = [node(f"n{k}", cpu=rng.choice("345")).label(rack=rng.choice("rs")) for k in range(3)]
    running = [
        pod(f"v{k}").req(cpu=rng.choice("12")).priority(rng.choice((0, 50))).on(f"n{k}")
        for k in range(3)
        if rng.random() < 0.6
    ]
    other_pods = [pod("w").req(cpu=rng.choice("123")).priority(rng.choice((5, 10, 20)))]
    keys = ["rack"] if rng.random() < 0.5 else []
    snapshot = cluster(*nodes, *running, *other_pods, *gangs(3, 2, *keys, cpu=rng.choice("12")))
    check_optimal(snapshot)
