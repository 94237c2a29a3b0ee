"""Consolidation is optimal, compared with hand calculations and exhaustive search."""

from dataclasses import replace
from typing import NamedTuple

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import budget, cluster, node, pod
from support.generators.consolidation import best_costs, costs_of, tiny_consolidation
from support.sweeps import few_or_all

from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.errors import BoundContradiction
from kubestow.models.moves import MoveOptions
from kubestow.planners.consolidate import search as search_module
from kubestow.planners.consolidate.answer import consolidate
from kubestow.planners.consolidate.provisioned import Provisioning
from kubestow.planners.packing.lexicographic import LexicographicResult
from kubestow.planners.provision import joint_search
from kubestow.planners.provision.master import PurchaseMaster
from kubestow.planners.provision.owned import owned_nodes
from kubestow.runtime.deadline import use_clock

ONE = pod("p").label(app="x").req(cpu="1").owned()
SEEDS = (0, 7, 12, 14, 15, 17, 23, 27, 29, 42, 50, 58, 59, 60, 64, 66)
"""Seeds of rounds that add or remove nodes and have few plans."""


def node_group(name, cpu, price, labels=True, **more):
    template = {
        "allocatable": {"cpu": cpu, "memory": "8Gi"},
        **({"labels": {"size": name}} if labels else {}),
    }
    return {"name": name, "price": price, "template": template, **more}


SMALL, LARGE = node_group("small", cpu="2", price=1), node_group("large", cpu="4", price=3)


def groups(*items):
    return read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": list(items)})


def existing_node(name, size, **capacity):
    """Return a node of the node group `size`."""
    return node(name, **{"cpu": "4", "memory": "8Gi", **capacity}).label(size=size)


def run_consolidate(objects, node_groups, **more):
    return consolidate(cluster(*objects), groups(*node_groups), apply_changes, options=OPTIONS, **more)


class Expected(NamedTuple):
    """The total price of the nodes afterwards, the added and removed nodes, and the number of moved pods."""

    price: int
    n_added: int
    removed: set[str]
    moves: int


@pytest.mark.parametrize(
    "objects, node_groups, expected",
    [
        pytest.param(
            [
                existing_node("a", "large"),
                existing_node("b", "large"),
                ONE.on("a"),
                ONE.named("q").times(2).on("b"),
            ],
            [LARGE],
            Expected(price=3, n_added=0, removed={"a"}, moves=1),
            id="a node is deleted whose pod fits elsewhere",
        ),
        pytest.param(
            [existing_node("a", "large"), ONE.on("a")],
            [SMALL, LARGE],
            Expected(price=1, n_added=1, removed={"a"}, moves=1),
            id="a node is replaced by a cheaper one",
        ),
        pytest.param(
            [
                existing_node("a", "large"),
                existing_node("b", "large"),
                ONE.times(2).on("a"),
                ONE.named("q").times(3).on("b"),
            ],
            [node_group("huge", "8", 4), LARGE],
            Expected(price=4, n_added=1, removed={"a", "b"}, moves=5),
            id="two nodes are replaced by one that costs more than each",
        ),
        pytest.param(
            [existing_node("a", "large"), existing_node("b", "large"), ONE.on("a")],
            [LARGE],
            Expected(price=3, n_added=0, removed={"b"}, moves=0),
            id="an empty node is removed",
        ),
        pytest.param(
            [existing_node("a", "large"), ONE.on("a")],
            [{**SMALL, "stock": 0}, LARGE],
            Expected(price=3, n_added=0, removed=set(), moves=0),
            id="a group without stock replaces no node",
        ),
        pytest.param(
            [existing_node("a", "large"), existing_node("b", "large"), ONE.on("a"), ONE.named("q").on("b")],
            [{**LARGE, "min": 2}],
            Expected(price=6, n_added=0, removed=set(), moves=0),
            id="a group at its minimum keeps its nodes",
        ),
        pytest.param(
            [
                existing_node("a", "one", cpu="1"),
                existing_node("b", "one", cpu="1"),
                ONE.on("a"),
                ONE.named("q").on("b"),
            ],
            [node_group("one", "1", 10), node_group("big", "4", 12), node_group("tiny", "100m", 1, min=3)],
            Expected(price=15, n_added=4, removed={"a", "b"}, moves=2),
            id="a group's minimum exceeds the number of pods",
        ),
        pytest.param(
            [existing_node("a", "large"), existing_node("b", "other"), ONE.on("a")],
            [LARGE],
            Expected(price=0, n_added=0, removed={"a"}, moves=1),
            id="a node without a price costs nothing and stays",
        ),
        pytest.param(
            [existing_node("a", "large"), ONE.on("a"), ONE.named("w").req(cpu="4")],
            [SMALL, LARGE],
            Expected(price=4, n_added=1, removed=set(), moves=1),
            id="a pod moves to a new node to free the old one",
        ),
        pytest.param(
            [existing_node("a", "large"), pod("alone").req(cpu="1").on("a")],
            [SMALL, LARGE],
            Expected(price=3, n_added=0, removed=set(), moves=0),
            id="an unmovable pod keeps its node",
        ),
        pytest.param(
            [existing_node("a", "large"), ONE.on("a"), budget("b", allowed=0, app="x")],
            [SMALL, LARGE],
            Expected(price=3, n_added=0, removed=set(), moves=0),
            id="a PDB that allows no disruption keeps the node",
        ),
        pytest.param(
            [
                existing_node("a", "large"),
                ONE.anti("hostname", {"app": "x"}).on("a"),
                ONE.named("w").anti("hostname", {"app": "x"}),
            ],
            [SMALL, LARGE],
            Expected(price=2, n_added=2, removed={"a"}, moves=1),
            id="two pods with anti-affinity get a small node each",
        ),
        pytest.param(
            [
                existing_node("a", "large"),
                existing_node("b", "large"),
                *(ONE.named(f"s{n}").spread("hostname", select={"app": "x"}).on(n) for n in "ab"),
            ],
            [SMALL, LARGE],
            Expected(price=2, n_added=2, removed={"a", "b"}, moves=2),
            id="spread holds while pods move",
        ),
    ],
)
def test_cheapest_node_set_is_proven_optimal(objects, node_groups, expected):
    consolidation = run_consolidate(objects, node_groups)
    plan = consolidation.optimal
    assert consolidation.status == "OPTIMAL"
    assert plan.price == expected.price
    assert sum(item.count for item in plan.bought) == expected.n_added
    assert {item.node for item in plan.returned} == expected.removed
    assert len(plan.moves) == expected.moves
    assert not consolidation.waiting


@pytest.mark.parametrize("seed", SEEDS)
def test_consolidation_matches_exhaustive_search(seed):
    snapshot, catalogue = tiny_consolidation(seed)
    consolidation = consolidate(snapshot, catalogue, apply_changes, options=OPTIONS)
    best = best_costs(snapshot, catalogue)
    assert costs_of(consolidation.optimal) == best
    assert consolidation.status == "OPTIMAL"
    assert costs_of(consolidation.heuristic) >= best


@pytest.mark.slow
def test_consolidation_matches_exhaustive_search_on_many_seeds():
    for seed in range(few_or_all(15, 200)):
        snapshot, catalogue = tiny_consolidation(seed)
        consolidation = consolidate(snapshot, catalogue, apply_changes, options=OPTIONS)
        assert costs_of(consolidation.optimal) == best_costs(snapshot, catalogue), seed


def test_timeout_is_no_worse_than_heuristic_or_current_price():
    objects = [existing_node("a", "large"), existing_node("b", "large"), ONE.on("a"), ONE.named("q").on("b")]
    limits = replace(OPTIONS, time_limit=1e-6)
    consolidation = consolidate(cluster(*objects), groups(SMALL, LARGE), apply_changes, options=limits)
    assert costs_of(consolidation.optimal) <= costs_of(consolidation.heuristic)
    assert consolidation.optimal.price <= consolidation.price_now
    assert all(tier.bound == 0 or tier.proven for tier in consolidation.optimal.tiers)


def test_heuristic_replaces_node_with_cheaper_node():
    consolidation = run_consolidate([existing_node("a", "large"), ONE.on("a")], [SMALL, LARGE])
    assert [item.group for item in consolidation.heuristic.bought] == ["small"]
    assert [item.node for item in consolidation.heuristic.returned] == ["a"]


@pytest.mark.parametrize(
    "labels, group, group_label, matches",
    [
        pytest.param({"size": "small"}, SMALL, "", True, id="a node has all labels of the template"),
        pytest.param({"size": "large"}, SMALL, "", False, id="another value is another group"),
        pytest.param(
            {},
            node_group("small", "2", 1, labels=False),
            "",
            False,
            id="a template without labels matches no node",
        ),
        pytest.param({"pool": "small"}, SMALL, "pool", True, id="the group label's value names the group"),
        pytest.param(
            {"size": "small"},
            SMALL,
            "pool",
            False,
            id="with a group label, the template's labels are ignored",
        ),
        pytest.param(
            {"size": "small"},
            {**SMALL, "zones": ["a"]},
            "",
            False,
            id="a node outside the group's zones does not match",
        ),
    ],
)
def test_node_is_matched_to_group_by_labels(labels, group, group_label, matches):
    snapshot = cluster(node("n", zone="z").label(**labels))
    assert bool(owned_nodes(snapshot, groups(group), group_label)) == matches


def test_karpenter_catalogue_matches_instance_and_capacity_type():
    requirement = [{"key": "karpenter.sh/capacity-type", "operator": "In", "values": ["spot"]}]
    offering = {"Price": 0.5, "Available": True, "Requirements": requirement}
    raw = [
        {
            "name": "t",
            "architecture": "amd64",
            "operatingSystems": ["linux"],
            "resources": {"cpu": "2"},
            "offerings": [offering],
        }
    ]
    catalogue = read_catalogue("types.json", raw)
    labels = {"node.kubernetes.io/instance-type": "t"}
    spot = node("spot").label(**labels, **{"karpenter.sh/capacity-type": "spot"})
    demand = node("demand").label(**labels, **{"karpenter.sh/capacity-type": "on-demand"})
    offer_by_node = owned_nodes(cluster(spot, demand, node("plain").label(**labels)), catalogue)
    assert offer_by_node == {"spot": 0, "plain": 0}


def test_emptydir_pod_moves_only_with_option():
    local = ONE.changed(lambda doc: doc["spec"].update(volumes=[{"name": "v", "emptyDir": {}}])).on("a")
    objects = [existing_node("a", "large"), local]
    assert run_consolidate(objects, [SMALL, LARGE]).optimal.price == 3
    assert (
        run_consolidate(objects, [SMALL, LARGE], moves=MoveOptions(delete_emptydir_data=True)).optimal.price
        == 1
    )


@pytest.mark.parametrize("seed", [7, 12, 14, 15, 17, 29, 59, 64, *range(65, 65 + few_or_all(2, 150))])
def test_aggregate_bounds_alone_respect_the_exhaustive_optimum(seed, monkeypatch):
    monkeypatch.setattr(joint_search, "_MAX_PAIRS", -1)  # turns off the CP-SAT model of the whole problem
    snapshot, catalogue = tiny_consolidation(seed)
    # Without that model some rounds stay open, and use a share of any time limit.
    answer = consolidate(snapshot, catalogue, apply_changes, options=replace(OPTIONS, time_limit=60))
    best = best_costs(snapshot, catalogue)
    assert best <= costs_of(answer.optimal) <= costs_of(answer.heuristic)
    bounds = [tier.model_copy(update={"value": tier.bound}) for tier in answer.optimal.tiers]
    assert costs_of(answer.optimal.model_copy(update={"tiers": bounds})) <= best
    assert {method.name for method in answer.methods} <= {
        "aggregate relaxation",
        "provisioning",
        "moves",
        "second opinion",
    }


@pytest.mark.parametrize("is_solved, status", [(True, "OPTIMAL"), (False, "FEASIBLE")])
def test_infeasible_master_problem_proves_optimality_only_if_best_purchase_is_solved(
    is_solved, status, monkeypatch
):
    """The master problem proposes purchases, except the *solved* ones, whose best plan is already known.

    If it is infeasible although the best purchase was not excluded, it is too tight and proves nothing. Here
    it is always infeasible, and no other search method runs.
    """
    monkeypatch.delenv("KUBESTOW_STRICT")
    monkeypatch.setattr(PurchaseMaster, "search", lambda *_: (LexicographicResult(infeasible=True), None))

    def methods(state, _):
        state.solved_purchases = [state.best_purchase] if is_solved else []
        return [joint_search.JointModel(state)]

    monkeypatch.setattr(search_module, "methods", methods)
    assert run_consolidate([existing_node("a", "large"), ONE.on("a")], [SMALL, LARGE]).status == status


def test_cut_does_not_hide_that_the_master_problem_rejects_the_best_plan(monkeypatch):
    monkeypatch.setattr(PurchaseMaster, "rejects", lambda *_: True)

    def methods(state, _):
        state.solved_purchases = [state.best_purchase]
        return [joint_search.JointModel(state)]

    monkeypatch.setattr(search_module, "methods", methods)
    with pytest.raises(BoundContradiction, match="rejects a valid plan"):
        run_consolidate([existing_node("a", "large"), ONE.on("a")], [SMALL, LARGE])


def test_highest_seed_is_accepted():
    options = replace(OPTIONS, seed=2**31 - 1)
    objects = cluster(existing_node("a", "large"), ONE.on("a"))
    result = consolidate(objects, groups(SMALL, LARGE), apply_changes, options=options)
    assert result.optimal.price == 1


def test_purchase_in_a_new_zone_does_not_invalidate_earlier_bindings():
    """Once zone b exists, the pending pod may no longer join the running one in zone a."""
    zone = "topology.kubernetes.io/zone"
    web = ONE.spread(zone)
    objects = [
        existing_node("old", "large").label(**{zone: "a"}),
        node("fixed", cpu="2").label(**{zone: "a"}),
        pod("other").req(cpu="2").owned().on("old"),
        pod("filler").req(cpu="2").owned("DaemonSet/d").on("old"),
        web.on("fixed"),
        web.named("pending"),
    ]
    answer = run_consolidate(objects, [LARGE | {"zones": ["a"]}, node_group("cheap", "5", 1, zones=["b"])])
    assert (answer.heuristic.price, answer.optimal.price, answer.waiting) == (3, 1, ())


@pytest.mark.slow
@pytest.mark.parametrize("home", ["", "a"], ids=["pending pods", "displaced pods"])
def test_provisioning_alone_finds_a_mixed_purchase(monkeypatch, home):
    def only_provisioning(state, purchases):
        return [Provisioning(state, joint_search.JointModel(state))]

    monkeypatch.setattr(search_module, "methods", only_provisioning)
    pods = [ONE.named(f"p{k}").req(cpu=cpu) for k, cpu in enumerate("442")]
    objects = [existing_node("a", "huge", cpu="16"), *(item.on(home) for item in pods)] if home else pods
    answer = run_consolidate(objects, [SMALL, LARGE, node_group("huge", "16", 20)])
    assert (answer.optimal.price, answer.waiting) == (7, ())


@pytest.mark.slow
def test_provisioning_gives_up_if_no_set_of_nodes_gains(monkeypatch):
    def only_provisioning(state, purchases):
        return [Provisioning(state, joint_search.JointModel(state))]

    monkeypatch.setattr(search_module, "methods", only_provisioning)
    names = [f"n{k}" for k in range(30)]
    pods = [ONE.named(name).req(cpu="4").on(name) for name in names]
    answer = run_consolidate([*(existing_node(name, "large") for name in names), *pods], [LARGE])
    [turns] = (method.turns for method in answer.methods if method.name == "provisioning")
    assert (answer.status, answer.optimal.price) == ("FEASIBLE", 90)
    assert turns <= 6


def test_reduced_costs_limit_candidate_nodes(monkeypatch):
    """Six CPUs cost 3 as small nodes. That price also buys a large node, but then not all pods fit."""
    limits = []
    monkeypatch.setattr(
        search_module, "schedule_and_challenge", lambda state, *_: limits.append(state.max_useful_nodes())
    )
    nodes = [existing_node(name, "small", cpu="2") for name in "abc"]
    run_consolidate([*nodes, *(ONE.named(name).times(2).on(name) for name in "abc")], [SMALL, LARGE])
    assert limits == [(3, 0)]


def test_time_running_out_between_turns_ends_only_the_search(monkeypatch):
    """Sizing the master problem builds a round, which the deadline aborts."""
    now, applies = [0.0], joint_search.JointModel.applies

    def applies_late(method, tier):
        now[0] = 2 * OPTIONS.time_limit
        return applies(method, tier)

    monkeypatch.setattr(joint_search.JointModel, "applies", applies_late)
    with use_clock(lambda: now[0]):
        answer = run_consolidate([existing_node("a", "large"), ONE.on("a")], [SMALL, LARGE])
    assert (answer.status, answer.optimal.price) == ("FEASIBLE", 1)
