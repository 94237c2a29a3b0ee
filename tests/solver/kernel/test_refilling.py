"""The compiled search: its counters, its plans, and how it is loaded."""

from functools import cache
from random import Random
from time import sleep
from types import SimpleNamespace

import numpy as np
import pytest
from support.builders import cluster, node, pod
from support.device_rounds import small_mixed
from support.group_rounds import small_groups
from support.guard_rounds import tiny_guards
from support.limit_rounds import tiny_limits
from support.proof import OPTIONS
from support.strategies import small
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.solver.deadline import NEVER, Deadline
from kubestow.solver.kernel import compiler, loops
from kubestow.solver.kernel.arrays import BROKEN, tier_costs
from kubestow.solver.kernel.compiler import load_loops
from kubestow.solver.kernel.refilling import Refilling
from kubestow.solver.local.building import build_layout
from kubestow.solver.local.decoding import decode
from kubestow.solver.local.filtering import Filters
from kubestow.solver.local.items import OUT
from kubestow.solver.local.search import Descent
from kubestow.solver.plans.objective import valuate
from kubestow.solver.plans.outcome import Outcome
from kubestow.solver.search.local_search import LocalSearch
from kubestow.solver.search.tier_search import Search


def refilled(snapshot, run=None, meanwhile=False):
    """Run the compiled search alone, from the empty plan."""
    problem = build_problem(build_cluster(snapshot))
    names = list(valuate(problem.cluster, Outcome()).by_name())
    names = names[: names.index("fallback") + 1]
    layout = build_layout(problem, names)
    layout.restore([item.home for item in layout.items])
    descent = Descent(layout, len(names), [0] * len(layout.free), Random(0))
    search = Refilling(descent, build_layout(problem, names), 0)
    if meanwhile:
        with search.meanwhile(load_loops(NEVER), NEVER):
            assert layout.save() == [item.home for item in layout.items]
            while search.arrays.cost.any():
                sleep(0.001)
    else:
        search.improve(run or load_loops(NEVER), NEVER)
    return SimpleNamespace(problem=problem, layout=layout, arrays=search.arrays, names=names)


def tiers_of(snapshot):
    found = refilled(snapshot)
    outcome = decode(found.problem, found.layout, Filters(found.problem), Outcome()).outcome()
    return {name: value for name, value in valuate(found.problem.cluster, outcome).by_name().items() if value}


def production(seed):
    return ks.generate("production", seed, nodes=20, situation="zone-loss", density=0.4).snapshot


@pytest.mark.parametrize("make", [small, small_groups, small_mixed, tiny_guards, tiny_limits, production])
@pytest.mark.parametrize("seed", range(few_or_all(3, 60)))
def test_the_arrays_agree_with_the_layout(make, seed):
    found = refilled(make(seed))
    s, layout = found.arrays, found.layout
    layout.restore(s.node.tolist())
    assert s.cost.tolist()[:-1] == tier_costs(layout.cost, len(found.names))[:-1]
    assert (s.free >= 0).all()
    assert np.array_equal(s.free, layout.amounts(layout.free))
    assert s.tally[BROKEN] == 0
    for item in [item for item in layout.items if item.home == OUT != item.node]:
        node_, beyond = item.node, item.exceeds_skew(hard=True)
        layout.take(item)
        assert not beyond
        assert not layout.repels(item, node_)
        layout.put(item, node_)


def test_compiled_and_interpreted_loops_make_the_same_moves():
    pods = (pod(f"p{k}").req(cpu=f"{cpu}m") for k, cpu in enumerate([2500, 2000, 1500, 1200, 1000, 800]))
    snapshot = cluster(node("a"), node("b"), *pods)
    compiled, interpreted = refilled(snapshot).arrays, refilled(snapshot, loops.run).arrays
    assert compiled.node.tolist() == interpreted.node.tolist()
    assert compiled.tally.tolist() == interpreted.tally.tolist()
    assert compiled.cost[1] == 1


@pytest.mark.parametrize("seed", range(2))
def test_a_planted_packing_in_two_dimensions_is_found(seed):
    random = Random(seed)

    def parts():
        cuts = [0, *sorted(random.sample(range(1, 40), 7)), 40]
        return np.diff(cuts).tolist()

    sizes = [pair for _ in range(100) for pair in zip(parts(), parts(), strict=True)]
    pods = [pod(f"p{k}").req(cpu=f"{c}00m", memory=f"{m}Gi") for k, (c, m) in enumerate(sizes)]
    nodes = [node(f"n{k}", cpu="4", memory="41Gi") for k in range(100)]
    assert tiers_of(cluster(*nodes, *pods)) == {"scheduled[priority=0]": 800}


def test_a_victim_returns_once_the_pod_with_its_host_port_has_moved():
    running = [pod(f"old{k}").host_port(80).on(f"n{k}") for k in range(9)]
    snapshot = cluster(*(node(f"n{k}") for k in range(10)), *running, pod("new").host_port(80).priority(5))
    assert tiers_of(snapshot) == {"scheduled[priority=5]": 1}


def test_a_pod_that_never_preempts_gets_no_victim():
    running = pod("old").req(cpu="3").on("a"), pod("older").req(cpu="1").on("b")
    pending = pod("patient").req(cpu="3").priority(5).never().times(2)
    assert tiers_of(cluster(node("a"), node("b"), *running, pending)) == {"scheduled[priority=5]": 1}


def test_the_interpreted_loops_stay_within_their_arrays_if_no_resource_is_scarce():
    apart = pod("p").label(app="x").anti("hostname").times(3)
    assert refilled(cluster(node("a"), node("b"), apart), loops.run).arrays.cost[1] == 1


def test_a_short_search_starts_the_compiler_and_goes_on_without_it(monkeypatch):
    started = []
    monkeypatch.setattr(compiler, "_load", lambda compiling: compiling)
    monkeypatch.setattr(
        compiler.subprocess,
        "Popen",
        lambda command, **_: started.append(command) or SimpleNamespace(poll=lambda: None),
    )
    monkeypatch.setattr(compiler, "start_compiler", cache(compiler.start_compiler.__wrapped__))
    assert [load_loops(Deadline.after(30)) for _ in range(2)] == [None, None]
    assert [command[-1] for command in started] == ["kubestow.solver.kernel.compiler"]
    assert load_loops(NEVER) is not None


def test_a_round_is_solved_while_the_loops_are_not_ready(monkeypatch):
    monkeypatch.setattr("kubestow.solver.search.local_search.load_loops", lambda _: None)
    pods = (pod(f"p{cpu}").req(cpu=cpu).times(4) for cpu in "13")
    search = Search(build_problem(build_cluster(cluster(*(node(f"n{k}") for k in range(4)), *pods))), OPTIONS)
    LocalSearch(search.state).improve(NEVER)
    assert search.valuation.by_name()["scheduled[priority=0]"] == 8


def test_a_search_in_the_background_changes_the_layout_after_the_block():
    assert (
        refilled(cluster(node("a"), node("b"), pod("p").req(cpu="1").times(6)), meanwhile=True).layout.cost
        == 0
    )
