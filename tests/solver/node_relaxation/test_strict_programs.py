"""Programs that seek a plan promise no gain that only the relaxation allows."""

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.generators.variants import without_default_limits
from support.runners.kernels import ensure_compiled, model_of

from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation.columns import unit_columns
from kubestow.solver.node_relaxation.pattern_program import PatternProgram
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.node_relaxation.rounding import counts_of

WEB = pod("web").label(app="web").req(cpu="1").priority(10)
REPLICA = WEB.spread("zone", select={"app": "web"})


class Searched:
    """A round with a plan of local search, and a master for its replicas' tier."""

    def __init__(self, *objects):
        model = model_of(without_default_limits(cluster(*objects)))
        local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
        self.relaxation = relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
        with metering():
            local.construct(None, Deadline.after(0.1))
            costs, self.plan = local.best
            self.costs = costs[: model.costs.names.index("scheduled[priority=10]") + 1]
            while not (master := relaxation.solved_master(self.costs[:-1])):
                relaxation.improve(self.costs[:-1], 1_000, self.plan, Deadline.after(0.1))
        self.master, self.minima = master, relaxation.integer_programs.minima
        self.patterns = master.patterns_of(*counts_of(model, relaxation.program, self.plan))

    def with_rise(self, rise):
        """Return a restricted master in which all nodes are free, and the only minimum has a fixed rise."""
        arguments = self.patterns, self.patterns.block >= 0, 0, self.minima, np.random.default_rng(0)
        master = PatternProgram(self.master, *arguments).master
        self.minima.fix(master, np.array([float(rise)]), np.array([True]))
        return master


def zones(*cpus):
    return [node(zone, zone=zone, cpu=str(cpu)) for zone, cpu in zip("abc", cpus, strict=True)]


def test_eviction_that_lowers_a_minimum_closes_the_other_zones():
    running = [WEB.named(f"{zone}{k}").on(zone) for zone in "abc" for k in range(2)]
    urgent = pod("urgent").req(cpu="1").priority(20).select(zone="a")
    searched = Searched(*zones(2, 8, 8), *running, urgent, REPLICA.times(6))
    # The relaxation lets two replicas in before the eviction. Local search evicts first.
    assert (searched.relaxation.bound(searched.costs[:-1]), searched.costs[-1]) == (4, 6)
    changes = searched.relaxation.plan_changes
    with metering():
        for _ in range(10):
            change = changes.improve(
                searched.master, searched.costs, searched.plan, set(), 1, NEVER, moves_waste=False
            )
            assert change.hint is None
            change.report(0)


@pytest.mark.parametrize("rise, slots", [(0, [0, 1, 1]), (1, [0, 2, 2]), (2, [0, 3, 3]), (3, [1, 4, 4])])
def test_zone_above_the_skew_has_no_slot_until_the_minimum_catches_up(rise, slots):
    running = [WEB.named(f"a{k}").on("a") for k in range(3)]
    searched = Searched(*zones(8, 8, 8), *running, REPLICA.times(9))
    first = next(label.first for label in searched.master.program.row_labels if label.kind == "skew")
    assert searched.with_rise(rise).row_limits[first : first + 3] == pytest.approx(slots)


def test_dive_keeps_the_pods_that_other_zones_need_for_the_minimum():
    searched = Searched(*zones(8, 8, 8), REPLICA.times(4))
    patterns = unit_columns(np.zeros(2, dtype=np.int64), searched.master.program.type_of_node[:2])
    patterns.pattern[:, 1] = 2
    searched.minima.reserve(searched.with_rise(1), patterns)
    assert patterns.pattern[:, 1].tolist() == [2, 1]  # one is left for the third zone


def test_guide_for_a_plan_knows_that_minima_rise_in_whole_pods():
    running = [WEB.named(f"{zone}{k}").on(zone) for zone in "abc" for k in range(2)]
    urgent = pod("urgent").req(cpu="1").priority(20).select(zone="a")
    searched = Searched(*zones(2, 8, 8), *running, urgent, REPLICA.times(6))
    guides, relaxed = searched.relaxation.plan_guides, searched.master
    # For a worse plan it promises the real optimum. For that optimum it has nothing to offer.
    guide = guides.guide(relaxed, 7, searched.plan, NEVER)
    assert (round(relaxed.objective), round(guide.objective)) == (4, 6)
    assert guides.guide(relaxed, 6, searched.plan, NEVER) is relaxed


@pytest.mark.parametrize("min_price, stays", [(0.1, True), (1e6, False)])
def test_anchored_pods_keep_their_nodes(min_price, stays):
    valuable = pod("valuable").req(cpu="2").priority(20)
    nodes = [node(f"n{k}", cpu=str(3 + k)) for k in range(4)]
    searched = Searched(*nodes, valuable, WEB.times(30))
    variable = np.flatnonzero(searched.master.program.priority == 20)[0]
    (host,) = searched.patterns.node_type.repeat(searched.patterns.length)[
        searched.patterns.pattern[:, 0] == variable
    ]
    random = np.random.default_rng(0)
    program = PatternProgram(
        searched.master, searched.patterns, searched.patterns.block >= 0, 99, searched.minima, random
    )
    program.anchor_pods(min_price)
    program.solve_at_plans_minima(NEVER)
    arrays = program.master._arrays  # noqa: SLF001
    types = np.flatnonzero(arrays.allowed[arrays.region[variable]])
    assert types.tolist() == ([host] if stays else [0, 1, 2, 3])


def test_gangs_count_on_no_further_victim_of_a_higher_tier():
    victims = [pod(name).req(cpu="1").priority(10).on(name) for name in "abc"]
    urgent = pod("urgent").req(cpu="2").priority(20)
    searched = Searched(*zones(2, 2, 2), *victims, urgent, REPLICA.times(9))
    master = searched.master
    capacity = master.capacity_beside_costly_victims(searched.patterns)
    replica = np.flatnonzero(master.program.priority == 10)[0]
    assert sorted(master.free_slots(replica, capacity)) == [1, 1, 2]  # the plan evicts one of the three


@pytest.mark.parametrize("n_classes, n_omitted", [(1, 0), (2, 3)])
def test_affinity_by_node_among_several_classes_is_known_to_be_omitted(n_classes, n_omitted):
    cache = pod("cache").label(app="cache").req(cpu="1")
    clients = [
        pod(f"c{k}").req(cpu=str(k + 1)).affinity("hostname", {"app": "cache"}) for k in range(n_classes)
    ]
    model = model_of(cluster(*(node(f"n{k}") for k in range(40)), cache, *clients))
    assert len(build_program(model).omitted_classes) == n_omitted
