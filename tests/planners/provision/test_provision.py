"""Provisioning is optimal, compared with hand calculations and exhaustive search.

An *offer* is a node group in one zone, and `counts` holds the nodes that a purchase buys of each offer.
`placed_by_level` holds the number of placed pods for each priority, highest first. An `objective` is (the
negated `placed_by_level`, price, nodes), so the lower one is better. The search counts prices in units of 1 /
`PRICE_SCALE`.
"""

import sys
from dataclasses import replace
from itertools import count, product
from operator import le, mul
from random import Random
from typing import NamedTuple

import pytest
from support.assertions.plans import OPTIONS
from support.builders import lifecycle
from support.builders.core import cluster, group, key, node, pod
from support.generators.purchases import best_objective, tiny_purchase
from support.oracle.filter_estimator import Filters
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models import tiers
from kubestow.models.errors import KubestowError
from kubestow.models.inputs.purchases import PRICE_SCALE
from kubestow.outcomes.bound import Source
from kubestow.outcomes.replay import replay
from kubestow.planners.packing.aggregate import relaxation as relaxation_module
from kubestow.planners.packing.lexicographic import LexicographicResult
from kubestow.planners.provision import estimate as estimate_module
from kubestow.planners.provision import joint_search
from kubestow.planners.provision import search as search_module
from kubestow.planners.provision.answer import provision
from kubestow.planners.provision.count_limits import CountLimits
from kubestow.planners.provision.limits import PurchaseLimits
from kubestow.planners.provision.relaxation import PurchaseRelaxation
from kubestow.planners.provision.sample import sample_offers
from kubestow.planners.provision.search import search
from kubestow.planners.provision.supply import Supply
from kubestow.planners.provision.trial import ProvisioningProblem
from kubestow.planners.provision.unsteered import UnsteeredSearch
from kubestow.runtime.deadline import NEVER, Deadline, OutOfTime
from kubestow.runtime.work import metering
from kubestow.solver import spare_core
from kubestow.solver.kernel.compiler import compile_all

# Pods of one CPU and of half a CPU.
ONE = pod("p").label(app="x").req(cpu="1")
HALF = ONE.req(cpu="500m")


def groups(*items):
    return read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": list(items)})


def node_group(name, cpu, price, **more):
    zone = {} if "zones" in more else {"zone": more.pop("zone", "a")}
    return {"name": name, "price": price, "template": {**zone, "allocatable": {"cpu": cpu}}, **more}


SMALL, LARGE = node_group("small", cpu="2", price=1), node_group("large", cpu="4", price=1.7)
ZONES = node_group("small", "2", 1, zones=["a", "b", "c"])


def spread(**more):
    return ONE.spread("zone", select={"app": "x"}, **more)


def run_provision(snapshot, catalogue, price=None):
    return provision(snapshot, catalogue, apply_changes, price, OPTIONS)


class Relaxed(NamedTuple):
    """The aggregate relaxation's bound for each tier, given the bounds above it, and its purchase."""

    bounds: dict[str, int]
    counts: tuple[int, ...]


def solve_relaxation(snapshot, catalogue):
    """Solve the aggregate relaxation tier by tier, with at most 100 nodes of each offer."""
    model = PurchaseRelaxation(supply_of(snapshot, catalogue), max_nodes=(100,) * len(catalogue.offers))
    bounds = {}
    for name in model.goals:
        optimum = model.solve(name, bounds.items(), OPTIONS, NEVER)
        bounds[name] = optimum.bound
    return Relaxed(bounds, model.purchase(optimum.copies_in_use))


def purchased_counts(answer):
    return {f"{item.group}/{item.zone}": item.count for item in answer.purchase.bought}


@pytest.mark.parametrize(
    "objects, node_groups, expected, price",
    [
        pytest.param([ONE.times(4)], [SMALL, LARGE], {"large/a": 1}, 1.7, id="one large, not two small"),
        pytest.param([ONE.times(5)], [SMALL, LARGE], {"large/a": 1, "small/a": 1}, 2.7, id="a mix of both"),
        pytest.param([node("n"), ONE.times(4)], [SMALL], {}, 0, id="nothing if the pods already fit"),
        pytest.param(
            [ONE.times(4)],
            [SMALL, {**LARGE, "max": 0}],
            {"small/a": 2},
            2,
            id="a group's max limits the purchase",
        ),
        pytest.param(
            [ONE.times(2)],
            [{**ZONES, "stock": {"a": 0, "b": 0}}],
            {"small/c": 1},
            1,
            id="another zone replaces one without stock",
        ),
        pytest.param(
            [ONE],
            [{**SMALL, "min": 2}, LARGE],
            {"small/a": 2},
            2,
            id="a group's min is bought",
        ),
        pytest.param(
            [spread(min_domains=3).times(3)],
            [ZONES],
            {"small/a": 1, "small/b": 1, "small/c": 1},
            3,
            id="minDomains asks for a zone each",
        ),
        pytest.param(
            [node("n", zone="z", cpu="1"), spread().times(3)],
            [node_group("big", "8", 5, zones=["a"]), node_group("tiny", "1", 2, zones=["b"])],
            {"tiny/b": 2},
            4,
            id="an existing domain limits the skew",
        ),
        pytest.param(
            [ONE.anti("hostname", {"app": "x"}).times(3)],
            [SMALL, LARGE],
            {"small/a": 3},
            3,
            id="pods that keep apart need a node each",
        ),
    ],
)
def test_cheapest_purchase_is_proven_optimal(objects, node_groups, expected, price):
    answer = run_provision(cluster(*objects), groups(*node_groups))
    assert answer.status == "OPTIMAL"
    assert answer.purchase.price == price
    assert purchased_counts(answer) == expected
    assert not answer.waiting


THREE = pod("y").label(app="y").req(cpu="3")


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [ONE.anti("hostname", {"app": "y"}).times(5), THREE.times(5)],
            {"s": 1, "m": 6},
            id="anti-affinity",
        ),
        pytest.param(
            [ONE.req(cpu="2").affinity("hostname", {"app": "y"}).times(6), THREE.times(2)],
            {"l": 2},
            id="affinity",
        ),
        pytest.param(
            [node("n", cpu="1"), ONE.spread("hostname", select={"app": "x"}).times(12)],
            {"s": 6},
            id="spread",
        ),
    ],
)
def test_purchase_is_proven_under_rules_that_node_counts_cannot_express(objects, expected):
    offers = groups(node_group("s", "2", 1), node_group("m", "4", 1.7), node_group("l", "8", 3.5))
    answer = run_provision(cluster(*objects), offers)
    assert {item.group: item.count for item in answer.purchase.bought} == expected
    assert all(tier.proven for tier in answer.tiers)


def test_zones_without_nodes_do_not_count_for_spread():
    """Both pods share a node in any one zone, because the zones that get no node are not domains."""
    answer = run_provision(cluster(spread().times(2)), groups(ZONES, {**LARGE, "max": 0}))
    assert (answer.status, answer.purchase.price, answer.purchase.nodes) == ("OPTIMAL", 1, 1)
    assert not answer.waiting


def test_equal_price_prefers_fewer_nodes():
    answer = run_provision(cluster(ONE.times(4)), groups(SMALL, node_group("large", "4", 2)))
    assert purchased_counts(answer) == {"large/a": 1}


def test_price_limit_favours_higher_priority_pods():
    snapshot = cluster(ONE.priority(10).named("first"), ONE.named("second").times(3))
    answer = run_provision(snapshot, groups(node_group("one", "1", 1)), 2 * PRICE_SCALE)
    assert answer.purchase.scheduled == 2
    assert "default/first" not in answer.waiting
    assert answer.status == "OPTIMAL"


def test_pod_that_fits_no_group_stays_pending_at_no_cost():
    answer = run_provision(cluster(ONE.req(cpu="9")), groups(SMALL))
    assert (answer.purchase.nodes, answer.waiting, answer.status) == (0, ("default/p",), "OPTIMAL")


def test_answer_reports_estimator_baselines_and_saving():
    snapshot = cluster(ONE.times(2), HALF.named("q").times(2))
    answer = run_provision(snapshot, groups(node_group("n", "1500m", 1), node_group("m", "3", 1.5)))
    assert {item.expander for item in answer.heuristics} == {"least-waste", "price"}
    assert answer.saved == min(item.purchase.price for item in answer.heuristics) - answer.purchase.price
    assert answer.saved >= 0


def test_group_minimum_above_price_limit_raises():
    with pytest.raises(KubestowError, match=r"alone cost 2, but the price limit is 1"):
        run_provision(cluster(ONE), groups({**SMALL, "min": 2}), PRICE_SCALE)


def test_group_minimum_above_stock_raises():
    with pytest.raises(KubestowError, match="small: its min is 2, but only 1 can be provisioned"):
        run_provision(cluster(ONE), groups({**SMALL, "min": 2, "stock": 1}))


def run_search(round_):
    """Search a tiny round and return the search result and the problem."""
    problem = ProvisioningProblem(round_.snapshot, round_.catalogue, OPTIONS, apply_changes)
    return search(problem, round_.budget, Deadline.after(OPTIONS.time_limit), lambda message: None), problem


def assert_matches_exhaustive_search(seed):
    """Assert that the search of a round matches exhaustive search."""
    round_ = tiny_purchase(seed)
    best = best_objective(round_)
    if best is None:
        with pytest.raises(KubestowError):
            run_search(round_)
        return
    answer, problem = run_search(round_)
    assert answer.best.objective == best
    assert [bound.value for bound in answer.bounds.values()] == [
        *answer.best.placed_by_level,
        answer.best.price,
        sum(answer.best.counts),
    ]
    replay(build_cluster(problem.expanded(answer.best.counts).snapshot), answer.best.plan)
    assert all(trial.objective >= answer.best.objective for trial in answer.autoscaler_purchases.values())


# Chosen from 600 seeds to cover gangs, devices, minDomains, counted daemons and price limits.
CHOSEN_SEEDS = (3, 22, 27, 76, 201, 354, 412, 439, 469)

# Seeds whose pods use only resources, labels, taints and spread.
PLAIN_SEEDS = (39, 45, 57, 71, 73, 131, 132)


@pytest.mark.parametrize("seed", CHOSEN_SEEDS)
def test_purchase_matches_exhaustive_search(seed):
    assert_matches_exhaustive_search(seed)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40))
def test_purchase_matches_exhaustive_search_on_many_seeds(seed):
    assert_matches_exhaustive_search(seed)


def restrict_methods(monkeypatch, *names, seconds=0.05):
    """Restrict the search to some methods, each with at most four short turns."""
    all_methods = search_module.methods

    def limited(method):
        applies, run = method.applies, method.run
        method.run = lambda tier, deadline: run(tier, min(deadline, Deadline.after(seconds)))
        method.applies = lambda tier: method.state.tally(method.name).turns < 4 and applies(tier)
        return method

    monkeypatch.setattr(
        search_module, "methods", lambda *a: [limited(m) for m in all_methods(*a) if m.name in names]
    )


METHODS = [
    ("aggregate relaxation",),
    ("local search",),
    ("round",),
    ("CP-SAT",),
    pytest.param(("node relaxation", "patterns", "integer program"), marks=pytest.mark.slow),
]


@pytest.mark.parametrize("names", METHODS, ids=str)
@pytest.mark.parametrize("seed", [*CHOSEN_SEEDS, *seeds(few=5, full=201, first=74)])
def test_each_method_alone_respects_the_exhaustive_optimum(seed, names, monkeypatch):
    if "patterns" in names:
        compile_all()
    restrict_methods(monkeypatch, *names)
    round_ = tiny_purchase(seed)
    if (best := best_objective(round_)) is None:
        with pytest.raises(KubestowError):
            run_search(round_)
        return
    answer, problem = run_search(round_)
    assert answer.best.objective >= best
    assert bounds_admit({name: bound.value for name, bound in answer.bounds.items()}, problem, best)
    assert all(trial.objective >= answer.best.objective for trial in answer.autoscaler_purchases.values())
    assert PurchaseLimits(problem.catalogue, round_.budget).permit(answer.best.counts)
    replay(build_cluster(problem.expanded(answer.best.counts).snapshot), answer.best.plan)


def bounds_admit(bounds, problem, best):
    """Whether the bounds allow the objective `best`.

    A bound holds only if the tiers above meet theirs, so the first tier that differs from its bound decides.
    """
    negated_placed, price, nodes = best
    reached = {tiers.scheduled(level): -n for level, n in zip(problem.levels, negated_placed, strict=True)}
    for name, value in reached.items():
        if name not in bounds or bounds[name] != value:
            return bounds.get(name, value) >= value
    if bounds.get("price") != price:
        return bounds.get("price", 0) <= price
    return bounds.get("nodes", 0) <= nodes


def estimator_purchases(problem, budget, expander, monkeypatch):
    """Return the purchase of the Cluster Autoscaler baseline twice: by its quick counters, and by filters."""
    samples, limits = sample_offers(problem), PurchaseLimits(problem.catalogue, budget)
    estimator = estimate_module.Estimator(problem, samples, limits)
    with_counters = estimator.choose_purchase(expander).counts
    monkeypatch.setattr(estimate_module, "_binpacking_estimator", lambda sample: Filters(problem, sample))
    with_filters = estimator.choose_purchase(expander).counts
    return with_counters, with_filters


@pytest.mark.parametrize("expander", estimate_module.EXPANDERS)
@pytest.mark.parametrize("seed", PLAIN_SEEDS)
def test_counter_estimate_matches_filter_estimate(seed, expander, monkeypatch):
    round_ = tiny_purchase(seed)
    problem = ProvisioningProblem(round_.snapshot, round_.catalogue, OPTIONS, apply_changes)
    counted, filtered = estimator_purchases(problem, round_.budget, expander, monkeypatch)
    assert counted == filtered


@pytest.mark.slow
@pytest.mark.parametrize("expander", estimate_module.EXPANDERS)
def test_counter_estimate_matches_filters_across_three_zones(expander, monkeypatch):
    apps = [
        pod(f"p{k}").label(app=f"a{k}").req(cpu=cpu).spread("zone", select={"app": f"a{k}"}, max_skew=skew)
        for k, (cpu, skew) in enumerate([("500m", 1), ("1", 2), ("700m", 1), ("500m", 2)])
    ]
    existing = [node("here-a", zone="a", cpu="2"), node("here-b", zone="b", cpu="1")]
    offers = groups({**ZONES, "stock": {"a": 2}}, node_group("large", "5", 2.1, zones=["a", "b", "c"], max=4))
    problem = ProvisioningProblem(
        cluster(*existing, *(app.times(5) for app in apps)), offers, OPTIONS, apply_changes
    )
    counted, filtered = estimator_purchases(problem, None, expander, monkeypatch)
    assert counted == filtered
    assert sum(counted) > 3


def test_a_pod_that_nothing_can_take_does_not_stop_the_purchase():
    apart = pod("apart").label(app="y").anti("hostname").times(3)
    snapshot = cluster(HALF.times(104), apart, pod("lost").select(zone="gone"))
    answer = provision(snapshot, groups(SMALL, node_group("large", "4", 1.7)), apply_changes, options=OPTIONS)
    assert (answer.status, answer.waiting) == ("OPTIMAL", ("default/lost",))
    # 104 pods of half a CPU fill 13 large nodes.
    assert answer.purchase.price == pytest.approx(13 * 1.7)


@pytest.mark.parametrize("min_domains, placed", [(3, 2), (1, 3)])
def test_bound_accounts_for_zones_that_cannot_grow(min_domains, placed, monkeypatch):
    """Zone z holds one pod, and nodes can be bought only in zone a.

    With a skew of 1, zone a may get two pods. With too few zones for minDomains, it may get only one.
    """
    # Turn off the CP-SAT model of the whole problem, so that the relaxation must prove the bound.
    monkeypatch.setattr(joint_search, "_MAX_PAIRS", -1)
    answer = run_provision(
        cluster(node("n", zone="z", cpu="1"), spread(min_domains=min_domains).times(9)), groups(SMALL)
    )
    assert (answer.status, answer.purchase.scheduled, answer.purchase.price) == ("OPTIMAL", placed, 1)


def test_the_bound_counts_a_host_port_that_different_workloads_share():
    pods = [HALF.named(app).label(app=app).host_port(80) for app in "abc"]
    assert solve_relaxation(cluster(node("n", cpu="8"), *pods), groups(SMALL)).bounds["nodes"] == 2


def test_counter_estimate_respects_anti_affinity(monkeypatch):
    snapshot = cluster(HALF.anti("hostname", {"app": "x"}).times(3))
    problem = ProvisioningProblem(snapshot, groups(SMALL, LARGE), OPTIONS, apply_changes)
    assert estimator_purchases(problem, None, "price", monkeypatch) == ((3, 0), (3, 0))


@pytest.mark.parametrize(
    "slow_after_seconds, n_baselines",
    [pytest.param(600, 2, id="first expander is quick"), pytest.param(-1, 1, id="first expander is slow")],
)
def test_without_time_second_expander_runs_only_if_first_was_quick(
    slow_after_seconds, n_baselines, monkeypatch
):
    """Each expander of the Cluster Autoscaler gives one baseline, which places all pods if it runs at all."""
    monkeypatch.setattr(search_module, "_SLOW_EXPANDER_SECONDS", slow_after_seconds)
    problem = ProvisioningProblem(cluster(HALF.times(104)), groups(SMALL, LARGE), OPTIONS, apply_changes)
    answer = search(problem, None, Deadline.after(0), lambda message: None)
    assert [trial.placed_by_level for trial in answer.autoscaler_purchases.values()] == [(104,)] * n_baselines


def test_counter_estimate_respects_pod_affinity(monkeypatch):
    together = ONE.affinity("hostname", {"app": "x"}).times(3)
    problem = ProvisioningProblem(cluster(together), groups(SMALL), OPTIONS, apply_changes)
    assert estimator_purchases(problem, None, "price", monkeypatch) == ((1,), (1,))


def test_local_search_exchanges_nodes_for_cheaper_ones(monkeypatch):
    restrict_methods(monkeypatch, "local search", seconds=60)
    answer = run_provision(cluster(ONE.times(5)), groups(SMALL, LARGE))
    assert purchased_counts(answer) == {"small/a": 1, "large/a": 1}


def test_local_search_keeps_pending_pods_with_their_affinity_partners(monkeypatch):
    restrict_methods(monkeypatch, "aggregate relaxation", "local search")
    pods = [ONE.named(f"db{k}").label(app=f"db{k}") for k in range(3)]
    pods += [ONE.named(f"web{k}").affinity("hostname", {"app": f"db{k}"}) for k in range(3)]
    nodes = run_provision(cluster(*pods), groups(SMALL)).plan.placed()
    assert all(nodes[f"default/web{k}"] == nodes[f"default/db{k}"] for k in range(3))


def test_a_pod_makes_way_for_one_that_no_offer_takes(monkeypatch):
    restrict_methods(monkeypatch, "local search", seconds=60)
    objects = [node("n", zone="z", cpu="1"), ONE.named("any").priority(9), ONE.named("tied").select(zone="z")]
    nodes = run_provision(cluster(*objects), groups(SMALL)).plan.placed()
    assert nodes["default/tied"] == "n" != nodes["default/any"]


@pytest.mark.slow
@pytest.mark.parametrize("links", [1, 2])
def test_nodes_are_bought_for_the_pods_that_an_affinity_needs(links, monkeypatch):
    restrict_methods(monkeypatch, "local search", seconds=60)
    chain = [ONE.named("p0").label(app="p0").select(role="apps").priority(9)]
    for k in range(1, links):
        chain.append(chain[0].named(f"p{k}").label(app=f"p{k}").affinity("zone", {"app": f"p{k - 1}"}))
    database = ONE.named("db").select(role="data").affinity("zone", {"app": f"p{links - 1}"})
    existing = [node("apps", zone="a").label(role="apps"), node("data", zone="c").label(role="data")]
    offers = {**ZONES, "template": {"labels": {"role": "apps"}, "allocatable": {"cpu": "2"}}}
    answer = run_provision(cluster(*existing, *chain, database), groups(offers))
    assert not answer.waiting
    assert purchased_counts(answer) == {"small/c": 1}


# Two small nodes hold these pods, but only if they are *steered* to the planned nodes. Greedy puts the two
# pods `a` on different nodes, which leaves none for `b`. An *unsteered* purchase is one that suffices for
# greedy.
SPLIT_BY_GREEDY = [ONE.named("a").times(2), ONE.named("b").req(cpu="2")]


def test_without_time_every_pod_still_gets_a_node():
    problem = ProvisioningProblem(cluster(*SPLIT_BY_GREEDY), groups(SMALL), OPTIONS, apply_changes)
    answer = search(problem, None, Deadline.after(0), lambda message: None)
    assert answer.autoscaler_purchases["price"].placed_by_level == (2,)
    assert answer.best.placed_by_level == (3,)
    assert answer.best.counts == (2,)


def test_nodes_are_added_through_the_filters_if_no_method_places_a_pod(monkeypatch):
    restrict_methods(monkeypatch)
    monkeypatch.setattr("kubestow.planners.provision.state.has_array_model", lambda _: False)
    assert not run_provision(cluster(*SPLIT_BY_GREEDY), groups(SMALL)).waiting


def test_steered_purchase_comes_with_unsteered_alternative():
    answer = run_provision(cluster(*SPLIT_BY_GREEDY), groups(SMALL))
    assert (answer.purchase.nodes, answer.greedy_scheduled, answer.needs_steering) == (2, 2, True)
    assert (answer.unsteered.purchase.nodes, answer.unsteered.purchase.scheduled) == (3, 3)


def test_unsteered_purchase_is_found_by_doubling_if_adding_nodes_fails(monkeypatch):
    """The two nodes are doubled to four, and the one that greedy does not need is removed again."""
    monkeypatch.setattr(UnsteeredSearch, "_add_nodes", lambda _: None)
    answer = run_provision(cluster(*SPLIT_BY_GREEDY), groups(SMALL))
    assert (answer.unsteered.purchase.nodes, answer.unsteered.purchase.scheduled) == (3, 3)


@pytest.mark.slow
def test_pods_get_nodes_with_their_affinity_targets_although_no_method_ran(monkeypatch):
    compile_all()
    monkeypatch.setattr(search_module, "schedule_and_challenge", lambda *_: None)
    targets = [pod(f"a{k}").label(app=f"a{k}").req(cpu="1").priority(0) for k in range(4)]
    followers = [
        pod(f"b{k}").req(cpu="1").priority(9).affinity("hostname", {"app": f"a{k}"}) for k in range(4)
    ]
    with metering():
        assert not run_provision(cluster(*targets, *followers), groups(SMALL)).waiting


def test_limits_can_rule_out_unsteered_purchase():
    answer = run_provision(cluster(*SPLIT_BY_GREEDY), groups({**SMALL, "max": 2}))
    assert (answer.purchase.scheduled, answer.needs_steering, answer.unsteered) == (3, True, None)


@pytest.mark.slow
def test_the_node_relaxation_counts_conflicts_between_workloads(monkeypatch):
    """Five pods exclude their neighbours in a ring, so no node holds three. Capacity needs one node."""
    compile_all()
    restrict_methods(monkeypatch, "local search", "node relaxation", seconds=60)
    ring = [
        HALF.named(f"p{k}").label(app=f"a{k}").anti("hostname", {"app": f"a{(k + 1) % 5}"}) for k in range(5)
    ]
    answer = run_provision(cluster(*ring), groups(node_group("large", "4", 1)))
    assert (answer.status, answer.purchase.nodes) == ("OPTIMAL", 3)


def test_the_linear_relaxation_starts_the_purchase_if_cp_sat_times_out(monkeypatch):
    def stalled(model, goals, *_):
        """Imitate a timeout with a trivial bound (9 pods, or 0 if minimising) and a wasteful solution."""
        trivial_bound = 9 if goals[0].sense == "max" else 0
        all_at_maximum = [variable.domain[1] for variable in model.proto.variables]
        return LexicographicResult({goals[0].name: trivial_bound}, solution=all_at_maximum)

    monkeypatch.setattr(relaxation_module, "solve_lexicographic", stalled)
    bounds, purchase = solve_relaxation(cluster(ONE.times(9)), groups(SMALL))
    # The tiers are pods, price and nodes: 9 pods need 4.5 nodes of 2 CPUs, or 5 whole ones.
    assert (list(bounds.values()), purchase) == ([9, 4.5 * PRICE_SCALE, 5], (5,))


def test_the_linear_relaxation_bounds_each_level_if_not_all_pods_fit(monkeypatch):
    monkeypatch.setattr(relaxation_module, "solve_lexicographic", lambda *_: LexicographicResult())
    pods = ONE.named("high").priority(5).times(150), ONE.times(150)
    bounds, purchase = solve_relaxation(cluster(*pods), groups(SMALL))
    # The 100 nodes hold 200 pods: all 150 of the high priority, and 50 others.
    assert (list(bounds.values()), purchase) == ([150, 50, 100 * PRICE_SCALE, 100], (100,))


def test_the_bound_counts_whole_pods_on_each_existing_node():
    """Each node has space for one and a half pods; two workloads cannot share the halves."""
    nodes = [node(f"n{k}", cpu="3") for k in range(4)]
    pods = [ONE.named(name).label(app=name).req(cpu="2").times(3) for name in "ab"]
    other = ONE.named("small").req(cpu="100m")
    # Four of the six large pods fit the existing nodes, and the other two need a new node each.
    assert solve_relaxation(cluster(*nodes, *pods, other), groups(SMALL)).bounds["price"] == 2 * PRICE_SCALE


def test_the_nodes_are_bounded_by_the_price(monkeypatch):
    """Each node costs 1, so a price of just over 3 takes at least 4 nodes."""

    def bound_only_the_price(state, *_):
        no_conditions = ()  # the bound holds whatever the values of the tiers above
        state.add_bound("price", 3 * PRICE_SCALE + 1, no_conditions, Source.AGGREGATE_RELAXATION)

    monkeypatch.setattr(search_module, "_improve", bound_only_the_price)
    assert run_provision(cluster(ONE.times(9)), groups(SMALL)).tiers[-1].bound == 4


def test_nodes_for_a_gang_start_in_one_zone():
    gang = group("g", key("zone"), gang=3), ONE.req(cpu="2").member("g").times(3)
    assert solve_relaxation(cluster(*gang), groups(ZONES)).counts == (3, 0, 0)


def test_purchase_beyond_the_limit_of_one_change_is_split():
    catalogue = lifecycle.offers(lifecycle.offer("m"))
    assert [change.count for change in catalogue.change_set((10_001,)).changes] == [10_000, 1]


@pytest.mark.slow
def test_nodes_of_a_much_larger_baseline_are_never_built():
    built = []

    def recording(snapshot, change_set):
        built.append(sum(change.count for change in change_set.changes))
        return apply_changes(snapshot, change_set)

    catalogue = lifecycle.offers(
        lifecycle.offer("tiny", "1", price=1), lifecycle.offer("big", "100.5", price=10)
    )
    snapshot = cluster(pod("p").req(cpu="1").times(1200))
    assert provision(snapshot, catalogue, recording, options=OPTIONS).purchase.price == 120
    assert max(built) < 1200


def supply_of(snapshot, catalogue):
    problem = ProvisioningProblem(snapshot, catalogue, OPTIONS, apply_changes)
    return Supply(problem, sample_offers(problem), PurchaseLimits(catalogue, budget=None))


def affordable_counts(supply, max_nodes, price):
    sample = supply.sample
    arrays = sample.existing, sample.nodes, supply.node_prices, sample.sizes
    limits = CountLimits(sample.problem, *(array.tolist() for array in arrays))
    return limits.affordable(max_nodes, placed={0: supply.n_pods}, price=price)


@pytest.mark.parametrize("price, max_small", [(17, 0), (17.3, 2), (18, 6)])
def test_reduced_costs_limit_the_count_of_an_expensive_offer(price, max_small):
    """The missing 40 CPUs cost 17 as large nodes, and each small node adds 0.15."""
    supply = supply_of(cluster(node("n", cpu="4"), ONE.times(44)), groups(SMALL, LARGE))
    assert affordable_counts(supply, (20, 10), round(price * PRICE_SCALE)) == (max_small, 10)


@pytest.mark.parametrize("seed", seeds(20, 200))
def test_reduced_costs_exclude_no_sufficient_purchase(seed):
    draw = Random(seed).randint
    sizes, spare, n_pods = [draw(1, 8) for _ in range(3)], draw(1, 6), draw(1, 12)
    catalogue = groups(*(node_group(f"g{k}", str(cpu), draw(0, 9)) for k, cpu in enumerate(sizes)))
    supply = supply_of(cluster(node("n", cpu=str(spare)), ONE.times(n_pods)), catalogue)
    sufficient = [c for c in product(range(5), repeat=3) if spare + sum(map(mul, c, sizes)) >= n_pods]
    assert sufficient
    for counts in sufficient:
        assert all(map(le, counts, affordable_counts(supply, (4, 4, 4), catalogue.price(counts))))


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(15, 150))
def test_two_cores_find_the_optimal_purchase(seed, monkeypatch):
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    monkeypatch.setattr(joint_search, "_FEW_PAIRS", 0)  # so that the concurrent methods get turns
    round_ = next(r for r in map(tiny_purchase, count(1000 * seed)) if best_objective(r) is not None)
    options = replace(OPTIONS, workers=2)
    problem = ProvisioningProblem(round_.snapshot, round_.catalogue, options, apply_changes)
    result = search(problem, round_.budget, Deadline.after(options.time_limit), lambda step: None)
    assert result.best.objective == best_objective(round_)
    assert all(result.bounds[tier.name].value == tier.value for tier in problem.tier_values(result.best))


@pytest.mark.skipif(sys.platform != "linux", reason="needs fork")
@pytest.mark.parametrize("workers, placed", [(1, [(2,)]), (2, [(2,), (6,)])])
def test_spare_core_evaluates_the_next_purchase(workers, placed, monkeypatch):
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    options = replace(OPTIONS, workers=workers)
    problem = ProvisioningProblem(cluster(ONE.times(9)), groups(SMALL), options, apply_changes)
    problem.evaluate_greedy((1,), likely_next=(3,))
    assert [evaluation.greedy_placed for evaluation in problem.evaluations.values()] == placed


def test_price_has_a_bound_even_if_the_baseline_took_all_the_time():
    answer = ks.provision(cluster(ONE.times(10)), groups(SMALL), time_limit=1e-6, workers=1).answer
    price = next(tier for tier in answer.tiers if tier.name == "price")
    assert 0 < price.bound <= price.value


def test_master_problem_is_not_built_with_too_many_candidate_nodes(monkeypatch):
    """One class gives few pairs, however many nodes its pods could use."""
    monkeypatch.setattr(search_module, "methods", lambda state, _: [joint_search.JointModel(state)])
    snapshot = cluster(ONE.times(10))
    assert [each.name for each in run_provision(snapshot, groups(SMALL)).methods] == ["CP-SAT"]
    monkeypatch.setattr(joint_search, "_MAX_CANDIDATE_NODES", 4)
    assert run_provision(snapshot, groups(SMALL)).methods == ()


@pytest.fixture
def final_state(monkeypatch):
    """Return a function that provisions, and returns the state of the search."""
    states, methods = [], search_module.methods

    def recording(state, starts):
        states.append(state)
        return methods(state, starts)

    def run(*request):
        run_provision(*request)
        return states[0]

    monkeypatch.setattr(search_module, "methods", recording)
    return run


def test_reduced_costs_limit_candidate_nodes_if_pods_stay_pending(final_state):
    """The price limit buys 5 large nodes. With any small one, 20 pods cost more."""
    state = final_state(cluster(ONE.times(30)), groups(SMALL, LARGE), round(8.5 * PRICE_SCALE))
    assert state.best.placed_by_level == (20,)
    assert state.max_useful_nodes() == (0, 5)


@pytest.mark.parametrize("work_left", [0, 0.002])
def test_building_the_master_problem_stops_at_the_deadline(final_state, work_left):
    state = final_state(cluster(spread().times(4)), groups(ZONES))
    with metering():
        state.deadline, state.trial_seconds = Deadline.after(work_left), 0
        with pytest.raises(OutOfTime):
            state.master((100, 100, 100)).search(state.deadline)
