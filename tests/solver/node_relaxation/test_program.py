"""The node relaxation's program, on rounds whose optimum can be counted."""

import pytest
from support.builders.core import cluster, group, node, pod
from support.runners.kernels import ensure_compiled, model_of

from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import Deadline
from kubestow.runtime.work import metering
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation

WEB = pod("web").label(app="x").req(cpu="100m")


def bound(*objects):
    """Return the bound on the first tier's placements."""
    model = model_of(cluster(*objects))
    relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
    costs_above = ()  # the first tier has none
    unreachable_cost = 1_000  # `improve` would stop early if the bound reached it
    with metering():
        relaxation.improve(costs_above, unreachable_cost, assignment_of(model, Outcome()), Deadline.after(1))
    return model.costs.value_of_cost(tier=1, cost=relaxation.bound(costs_above))


def test_spare_memory_does_not_offset_spare_cpu_on_other_nodes():
    wide = [node(f"w{k}", cpu="16", memory="2Gi") for k in range(2)]
    deep = [node(f"d{k}", cpu="2", memory="16Gi") for k in range(2)]
    pods = [pod(f"p{k}").req(cpu=f"{1000 - k}m", memory=f"{1024 - k}Mi").times(2) for k in range(12)]
    assert bound(*wide, *deep, *pods) == 4 * 2  # each node runs out of one resource after two pods


def test_hostname_and_zone_spread_limit_each_other():
    nodes = [node(f"n{k}", zone="a" if k < 10 else "b") for k in range(60)]
    web = WEB.spread("zone", select={"app": "x"}).spread("hostname", select={"app": "x"})
    # While a node is empty, none gets a second pod. So zone a takes 10, and zone b one more than that.
    assert bound(*nodes, web.times(50)) == 10 + 11


@pytest.mark.parametrize("pods, expected", [(60, 60), (61, 61), (130, 130)])
def test_the_minimum_rises_once_every_node_has_a_pod(pods, expected):
    nodes = [node(f"n{k}") for k in range(60)]
    assert bound(*nodes, WEB.spread("hostname", select={"app": "x"}).times(pods)) == expected


def test_a_higher_minimum_opens_no_domain_that_stays_above_the_skew():
    nodes = [node("a", zone="a"), node("b", zone="b", cpu="100m"), node("c", zone="c")]
    running = [WEB.named(f"{zone}{k}").on(zone) for zone in "ac" for k in range(2)]
    web = WEB.spread("zone", select={"app": "x"})
    # Only one pod fits in zone b. Zones a and c already have 2, which is that minimum plus the skew.
    assert bound(*nodes, *running, web.times(2)) == 1


def test_half_a_gang_in_each_rack_cannot_take_only_the_small_nodes():
    nodes = [node(f"n{k}", cpu="2" if k % 3 else "1").label(rack=f"r{k // 3}") for k in range(6)]
    gangs = [
        (group(name, "rack", gang=2), pod(name).req(cpu=cpu).member(name).times(2))
        for name, cpu in zip("abc", "122", strict=True)
    ]
    # A rack has nodes of 1, 2 and 2 CPUs. Gangs b and c each fill both large nodes, and leave room for only
    # one member of gang a. So two gangs start.
    assert bound(*nodes, *gangs) == 2 * 2


@pytest.mark.parametrize(
    "cpu, variables, dimensions",
    [
        pytest.param("8", 1, 1, id="four pods never lack CPU, so only memory counts and the classes merge"),
        pytest.param("6", 2, 2, id="either resource may run out first"),
        pytest.param("4", 2, 1, id="CPU runs out no later than memory, so only CPU counts"),
    ],
)
def test_classes_merge_if_only_slack_resource_differs(cpu, variables, dimensions):
    """The pods request 1 or 2 CPUs, and the node's memory holds four of them."""
    pods = [pod(f"p{k}").req(cpu=str(k), memory="1Gi").times(4) for k in (1, 2)]
    program = build_program(model_of(cluster(node("a", cpu=cpu, memory="4Gi"), *pods)))
    assert (len(program.classes), len(program.dimensions)) == (variables, dimensions)


def test_pods_with_affinity_to_a_pending_pod_share_its_node():
    nodes = [node(name, cpu="4") for name in "abc"]
    cache = pod("cache").label(app="cache").req(cpu="2")
    api = pod("api").req(cpu="1").affinity("hostname", {"app": "cache"})
    assert bound(*nodes, cache, api.times(6)) == 1 + 2  # the cache leaves 2 CPUs on its node


@pytest.mark.parametrize(
    "running, expected", [(False, 1), (True, 1 + 3 * 2)], ids=["deadlock", "one match runs"]
)
def test_affinity_cycle_binds_only_with_a_running_match(running, expected):
    """Three apps of two pods each need one another in a circle. The pod `other` is always placed."""

    def app(name, needs):
        return pod(name).label(app=name).req(cpu="100m").affinity("zone", {"app": needs})

    cycle = [app(name, needs).times(2) for name, needs in ("ab", "bc", "ca")]
    first = [pod("first").label(app="a").on("n")] if running else []
    assert bound(node("n", zone="z"), pod("other"), *cycle, *first) == expected
