"""Rebalancing: which pods move, in how many batches, and what prevents a move."""

import pytest
from support.builders.core import budget, cluster, group, node, pod
from support.builders.movable_pods import parse_steps
from support.generators.devices import tiny_devices

from kubestow.encoders.build import build_problem
from kubestow.models.errors import KubestowError
from kubestow.models.eviction_limits import PodSelector
from kubestow.models.moves import MoveOptions
from kubestow.planners.moves.replay import changes_of
from kubestow.planners.rebalance import front
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.decoding import outcome_of, passes_replay
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.solver.options import SolveOptions

WEB = pod("web").label(app="web").owned().req(cpu="1", memory="2Gi")
BIG = pod("big").req(cpu="4")
NODES = (node("a", cpu="4"), node("b", cpu="4"), node("c", cpu="4"))


def run_rebalance(
    *objects, goal="admit", max_moves=None, memory=False, price="", frontier=False, seconds=60, **options
):
    request = MoveRequest(
        goal=goal, max_moves=max_moves, memory=memory, price=price, options=MoveOptions(**options)
    )
    search = SolveOptions(time_limit=seconds, workers=1)
    return rebalance(cluster(*objects), request, search, frontier=frontier)


def nonzero_tiers(plan):
    return {tier.name: tier.value for tier in plan.tiers if tier.value}


def routes(answer):
    return {move.pod.partition("/")[2]: f"{move.source}-{move.target}" for move in answer.optimal.moves}


HALF = (*NODES, WEB.on("a"), WEB.named("api").on("b"), WEB.named("db").req(cpu="2").on("c"))


@pytest.mark.parametrize(
    "objects, gain, batches",
    [
        pytest.param([*HALF, BIG], {"scheduled[priority=0]": 1, "moves": 1}, 1, id="one move lets a pod in"),
        pytest.param(
            [*HALF, BIG, BIG.named("two")],
            {"scheduled[priority=0]": 2, "moves": 2},
            1,
            id="two pods get in by two moves, all at once",
        ),
        pytest.param(
            [*HALF, BIG, BIG.named("two"), budget("web", app="web", allowed=1)],
            {"scheduled[priority=0]": 2, "moves": 2},
            2,
            id="a budget of one takes them one after the other",
        ),
        pytest.param(
            [*HALF, BIG, budget("web", app="web", allowed=0)],
            {},
            0,
            id="a budget that allows no disruption keeps its pods",
        ),
        pytest.param(
            [*HALF, *(BIG.member("g").named(f"m{k}") for k in (0, 1)), group("g", gang=2)],
            {"scheduled[priority=0]": 2, "moves": 2},
            1,
            id="a gang gets in whole",
        ),
        pytest.param(
            [*HALF, *(BIG.member("g").named(f"m{k}") for k in (0, 1, 2)), group("g", gang=3)],
            {},
            0,
            id="nobody moves for a gang that does not get in",
        ),
        pytest.param(
            [
                *(node(name, cpu="2") for name in "abc"),
                *(WEB.named(f"w{k}").req(cpu="1").on(n) for k, n in enumerate("abc")),
                pod("one").req(cpu="2").priority(9),
                pod("two").req(cpu="1"),
            ],
            {"scheduled[priority=9]": 1, "scheduled[priority=0]": 1, "moves": 1},
            1,
            id="the higher priority first, then the lower one",
        ),
    ],
)
def test_moves_admit_pending_pods(objects, gain, batches):
    answer = run_rebalance(*objects)
    assert answer.optimal.proven
    assert nonzero_tiers(answer.optimal) == gain
    assert answer.optimal.batches == batches


FULL = (
    node("a", cpu="2", zone="x"),
    node("b", cpu="2", zone="y"),
    pod("p").owned().req(cpu="2").label(app="p").on("a"),
    pod("q").owned().req(cpu="2").label(app="q").on("b"),
)


@pytest.mark.parametrize(
    "extra, moves",
    [
        pytest.param([], 2, id="two pods trade places if both may be away"),
        pytest.param([node("c", cpu="2", zone="z")], 2, id="the same with a third node for the time being"),
        pytest.param(
            [budget("both", {"matchExpressions": [{"key": "app", "operator": "Exists"}]}, allowed=1)],
            0,
            id="not if one of them has to be in place: a solution without an order is no plan",
        ),
    ],
)
def test_swap_needs_feasible_order(extra, moves):
    """The pending pod needs p in its own zone, so p and q must swap nodes."""
    pending = (
        pod("w").req(cpu="0").affinity("zone", {"app": "p"}).select({"topology.kubernetes.io/zone": "y"})
    )
    answer = run_rebalance(*FULL, pending, *extra)
    assert answer.optimal.proven
    assert len(answer.optimal.moves) == moves
    assert len(answer.optimal.bindings) == (moves > 0)


@pytest.mark.parametrize(
    "objects, options, freed",
    [
        pytest.param([WEB.on("a"), WEB.named("api").on("b")], {}, 1, id="one node holds both"),
        pytest.param(
            [WEB.on("a"), pod("own").req(cpu="1").on("b")], {}, 1, id="a pod without controller stays"
        ),
        pytest.param(
            [
                WEB.on("a"),
                pod("agent").owned("DaemonSet/agent").req(cpu="1").on("a"),
                WEB.named("api").on("b"),
            ],
            {},
            1,
            id="a DaemonSet's pod goes with its node",
        ),
        pytest.param(
            [WEB.on("a"), WEB.named("api").on("b")],
            {"never_move": (PodSelector.parse("app=web"),)},
            0,
            id="a never-move pod stays",
        ),
        pytest.param([WEB.on("a"), WEB.named("api").on("b")], {"max_moves": 0}, 0, id="no move, no gain"),
        pytest.param(
            [WEB.on("a"), WEB.named("api").on("b"), pod("waits").req(cpu="4")],
            {},
            1,
            id="pending pods are ignored",
        ),
    ],
)
def test_nodes_are_emptied(objects, options, freed):
    answer = run_rebalance(*NODES, *objects, goal="free-nodes", **options)
    assert answer.optimal.proven
    assert len(answer.optimal.freed) == freed


def test_heuristic_frees_fewer_nodes_than_optimum():
    """The first pod goes to the first node that takes it, which then cannot be emptied any more."""
    answer = run_rebalance(
        *NODES, WEB.on("a"), WEB.named("api").on("b"), pod("own").req(cpu="1").on("c"), goal="free-nodes"
    )
    assert (len(answer.optimal.freed), len(answer.heuristic.freed)) == (2, 1)


def priced_node(name, price):
    return node(name, cpu="4").label({"example.com/price": price})


def test_most_expensive_node_is_freed_first():
    nodes = priced_node("a", "0.10"), priced_node("b", "0.40"), priced_node("c", "0.125")
    running = WEB.on("a"), WEB.named("api").req(cpu="3").on("b")
    answer = run_rebalance(*nodes, *running, goal="cheapest", price="example.com/price")
    assert (answer.price_unit, nonzero_tiers(answer.optimal)) == ("0.001", {"price": 100, "moves": 1})
    assert routes(answer) == {"api": "b-a"}


@pytest.mark.parametrize(
    "price, message",
    [
        pytest.param(None, "no label or annotation example.com/price", id="a node without a price"),
        pytest.param("cheap", "'cheap' is not a price", id="a word"),
        pytest.param("-1", "'-1' is not a price", id="a negative number"),
        pytest.param("NaN", "'NaN' is not a price", id="no number"),
        pytest.param("1e9999999", "cannot be summed exactly", id="a huge exponent"),
    ],
)
def test_missing_or_invalid_price_raises(price, message):
    labelled = node("a") if price is None else node("a").label({"example.com/price": price})
    with pytest.raises(KubestowError, match=message):
        run_rebalance(labelled, WEB.on("a"), goal="cheapest", price="example.com/price")


def test_least_memory_breaks_ties():
    """Either pod may make room; the smaller one does, whichever stands first."""
    nodes = node("a", cpu="2"), node("b", cpu="2"), node("c", cpu="1")
    heavy, light = WEB.req(memory="8Gi"), WEB.named("light").req(memory="1Gi")
    answer = run_rebalance(*nodes, heavy.on("a"), light.on("b"), pod("w").req(cpu="2"), memory=True)
    assert routes(answer) == {"light": "b-c"}
    assert nonzero_tiers(answer.optimal)["movedMemory"] == 2**30


@pytest.mark.parametrize(
    "goal, gain",
    [
        pytest.param("spread", {"spread": 3, "moves": 2}, id="one pod a node"),
        pytest.param("pack", {"pack": 1}, id="all on one node, as they are"),
    ],
)
def test_spread_and_pack_goals_are_optimised(goal, gain):
    pods = (WEB.named(f"w{k}").on("a") for k in range(3))
    answer = run_rebalance(*NODES, *pods, goal=goal)
    assert answer.optimal.proven
    assert nonzero_tiers(answer.optimal) == gain


@pytest.mark.parametrize("seed", [19, 34])
def test_heuristic_deallocations_are_replayed(seed):
    """In these rounds kube-scheduler lets a pod in by deallocating a claim."""
    answer = rebalance(tiny_devices(seed), MoveRequest(goal="admit"), SolveOptions(time_limit=60, workers=1))
    assert any(step.deallocate for step in answer.heuristic.steps)
    assert answer.optimal.tiers[0].value >= answer.heuristic.tiers[0].value


def test_timeout_is_no_worse_than_heuristic_with_valid_bounds():
    objects = [*NODES, WEB.on("a"), WEB.named("api").on("b")]
    timed_out = run_rebalance(*objects, goal="free-nodes", seconds=1e-9)
    free_nodes = timed_out.optimal.tiers[0]
    max_free_nodes = run_rebalance(*objects, goal="free-nodes").optimal.tiers[0].value
    assert free_nodes.value >= timed_out.heuristic.tiers[0].value
    assert free_nodes.bound is None or free_nodes.bound >= max_free_nodes


def test_the_front_is_monotone_and_ends_in_the_optimum():
    answer = run_rebalance(*HALF, BIG, BIG.named("two"), frontier=True)
    gains = [point.tiers[0].value for point in answer.front]
    assert gains == [0, 1, 2]
    assert [point.moves for point in answer.front] == [0, 1, 2]
    assert all(point.proven for point in answer.front)
    assert answer.front[-1].tiers[0] == answer.optimal.tiers[0]


def test_empty_cluster_gives_proven_empty_plan():
    answer = run_rebalance(node("a"), goal="admit")
    assert answer.optimal.proven
    assert not answer.optimal.steps


def test_a_budget_with_an_empty_selector_covers_its_namespace():
    pods = [WEB.named(name).on(name) for name in "abc"]
    best = run_rebalance(*NODES, *pods, budget("all", allowed=1), goal="free-nodes").optimal
    assert (nonzero_tiers(best), best.batches, best.proven) == ({"freeNodes": 2, "moves": 2}, 2, True)


@pytest.mark.parametrize("raises", [False, True])
def test_interrupt_in_the_front_keeps_the_optimum_and_is_reported(monkeypatch, raises):
    class Interrupted(front.MoveSearch):
        def run(self, candidates=()):
            if raises:
                raise KeyboardInterrupt
            self.state.interrupted = True

    monkeypatch.setattr(front, "MoveSearch", Interrupted)
    answer = run_rebalance(*HALF, BIG, BIG.named("two"), frontier=True)
    assert answer.stats.interrupted
    assert answer.front[-1].tiers[0] == answer.optimal.tiers[0]


def test_prefix_of_a_plan_leaves_no_pod_terminating():
    """web is still terminating when api's replacement (api') is bound, so no prefix has just one move."""
    round_ = move_round(cluster(*HALF), MoveRequest(goal="pack"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    order = parse_steps("mark web, mark api, leave api, bind api' c, leave web, bind web' c")
    plan, _ = outcome_of(problem, changes_of(round_.move_cluster, order))
    assert passes_replay(problem, plan.moves)
    steps_by_max_moves = {n: len(front.longest_prefix(problem, plan, n)) for n in (1, 2)}
    assert steps_by_max_moves == {1: 0, 2: len(order)}
