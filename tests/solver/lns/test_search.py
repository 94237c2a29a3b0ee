"""Large-neighbourhood search: every step keeps all rows of the model and never makes a tier worse."""

from contextlib import closing
from itertools import islice
from random import Random

import numpy as np
import pytest
from support.assertions.plans import AMPLE_SECONDS
from support.builders.core import cluster, group, node, pod
from support.generators.rounds import SMALL, generate

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import deployments, packing
from kubestow.instances.generators.racks import racks
from kubestow.instances.manifests import snapshot_of
from kubestow.models import tiers
from kubestow.runtime.deadline import Deadline
from kubestow.solver.decoder.decoding import apply_and_fill, assign_pods, count_by_class
from kubestow.solver.lns import neighbourhoods, search
from kubestow.solver.lns.search import LargeNeighbourhoodSearch
from kubestow.solver.model.round_model import RoundModel
from kubestow.solver.model.submodel import Submodels
from kubestow.solver.options import SolveOptions

ROUNDS = {
    "resource requests only": lambda: packing(
        nodes=8, pods_per_node=4, priorities=2, utilisation=1.0, seed=3
    ),
    "spreading, evictions and budgets": lambda: deployments(12, seed=1, apps=6, demand=1.2),
    "gangs in racks with devices": lambda: racks(1, racks=4, nodes=3, devices=4, gangs=6),
}


def search_of(documents, workers=1):
    problem = build_problem(build_cluster(snapshot_of(documents)))
    model = RoundModel(problem, SolveOptions(workers=workers))
    return (
        problem,
        model,
        LargeNeighbourhoodSearch(model, model.options),
    )


def start_from_greedy(problem, lns, tier_names):
    """Start the search of some tiers from the greedy completion of the empty plan; return that outcome."""
    no_moves = ()
    outcome = apply_and_fill(problem, no_moves).outcome
    assert lns.start(tier_names, *count_by_class(problem, outcome), AMPLE_SECONDS)
    return outcome


def steps(lns, number):
    """Yield, for at most `number` steps, whether the step improved the solution."""
    with closing(lns.run(Deadline.after(3600))) as run:
        yield from islice(run, number)


def violated_rows(model, lns):
    """Return the rows of the whole model that the search's variable values, `lns.point`, violate."""
    return Submodels(model.rows, lns.point).violated_rows().tolist()


def cost(model, names, solution):
    values = [solution.goals[name] for name in names]
    return [-v if model.goals[n].sense == "max" else v for n, v in zip(names, values, strict=True)]


@pytest.mark.slow
@pytest.mark.parametrize("make", ROUNDS.values(), ids=ROUNDS)
@pytest.mark.parametrize("workers", [1, 2], ids=["one step after the other", "two at once"])
def test_steps_keep_all_rows_and_never_worsen_cost(make, workers):
    problem, model, lns = search_of(make(), workers)
    names = [tiers.scheduled(level) for level in problem.levels]
    start_from_greedy(problem, lns, names)
    last = cost(model, names, lns.solution)
    for improved in steps(lns, 30):
        assert violated_rows(model, lns) == []
        current = cost(model, names, lns.solution)
        assert current <= last
        assert improved == (current < last)
        last = current


@pytest.mark.parametrize("make", ROUNDS.values(), ids=ROUNDS)
def test_start_solution_matches_outcome(make):
    problem, _, lns = search_of(make())
    outcome = start_from_greedy(problem, lns, [tiers.scheduled(problem.levels[0])])
    counts, evictions = count_by_class(problem, outcome)
    assert dict(lns.solution.counts) == counts
    assert dict(lns.solution.evictions) == evictions
    assignment = assign_pods(problem, lns.solution)
    assert len(assignment.placed) == len(outcome.placed)


def test_search_improves_on_start(monkeypatch):
    monkeypatch.setattr(neighbourhoods, "_MIN_SECONDS", 10.0)  # no step times out
    monkeypatch.setattr(neighbourhoods, "_MAX_SIZE", 4)
    problem, _, lns = search_of(ROUNDS["resource requests only"]())
    name = tiers.scheduled(problem.levels[-1])
    outcome = start_from_greedy(problem, lns, [name])
    improved = list(steps(lns, 60))
    assert any(improved)
    assert lns.solution.goals[name] > sum(
        1 for i in outcome.placed if problem.cluster.pods[i].priority == problem.levels[-1]
    )


@pytest.mark.parametrize("seed", range(12))
def test_steps_keep_rows_of_every_constraint_family(seed):
    problem = build_problem(build_cluster(generate(Random(seed), SMALL, "mixed")))
    model = RoundModel(problem, SolveOptions(workers=1))
    lns = LargeNeighbourhoodSearch(model, model.options)
    start_from_greedy(problem, lns, [tiers.scheduled(level) for level in problem.levels[:1]])
    for _ in steps(lns, 6):
        assert violated_rows(model, lns) == []


def test_freeing_node_frees_its_dependent_variables():
    """These are the node's preemptor and violation literals and the spread minima."""
    problem, model, lns = search_of(ROUNDS["spreading, evictions and budgets"]())
    start_from_greedy(problem, lns, [tiers.scheduled(problem.levels[-1])])
    nodes = np.array([problem.victims[0].node])
    free = set(lns.variables_to_free(nodes).tolist())
    names = {v.name.split("[")[0] for k, v in enumerate(model.context.model.proto.variables) if k in free}
    # `y` counts the pods of a class on a node, and `lowest` is the minimum of a spread constraint.
    assert {"y", "evicted", "preemptor", "violating", "lowest"} <= names
    decision_variables = set(lns.variable_index.decision_variables.tolist())
    assert free & decision_variables == set(lns.variable_index.variables_on(nodes)[0].tolist())


def test_freeing_node_frees_victims_of_same_group():
    """The neighbourhood has one of three nodes, but a step evicts group members on two."""
    problem = build_problem(
        build_cluster(
            cluster(
                [node(n, cpu="2") for n in "abc"],
                group("g", disruptionMode="PodGroup"),
                [pod(f"m{n}").req(cpu="2").member("g").on(n) for n in "ab"],
                pod("u").req(cpu="2").priority(5).nodes("hostname", "In", "a"),
            )
        )
    )
    model = RoundModel(problem, SolveOptions(workers=1))
    lns = LargeNeighbourhoodSearch(model, model.options)
    start_from_greedy(problem, lns, [tiers.scheduled(5)])
    free = set(lns.variables_to_free(np.array([0])).tolist())
    names = {v.name for k, v in enumerate(model.context.model.proto.variables) if k in free}
    assert {"evicted[default/ma]", "evicted[default/mb]", "whole[default/g]"} <= names
    assert any(steps(lns, 5))
    assert sum(lns.solution.evictions.values()) == 2


def test_oversized_closure_frees_only_node_variables(monkeypatch):
    monkeypatch.setattr(search, "_MAX_FREE", 0)
    problem, _, lns = search_of(ROUNDS["gangs in racks with devices"]())
    start_from_greedy(problem, lns, [tiers.scheduled(problem.levels[-1])])
    nodes = lns.variable_index.nodes[:1]
    assert lns.variables_to_free(nodes).tolist() == lns.variable_index.variables_on(nodes)[0].tolist()


def test_search_ends_if_nothing_can_change():
    too_large = cluster(node("a", cpu="1"), pod("p").req(cpu="2"))
    problem = build_problem(build_cluster(too_large))
    model = RoundModel(problem, SolveOptions(workers=1))
    lns = LargeNeighbourhoodSearch(model, model.options)
    start_from_greedy(problem, lns, [tiers.scheduled(0)])
    assert list(steps(lns, 5)) == []


def test_free_capacity_below_int64_minimum_is_handled():
    """Two pods of 7Ei run on one node, so its free memory is below -2^63."""
    crowded = cluster(
        [node(n, cpu="4", memory="64Gi") for n in "abc"],
        [pod(f"huge-{k}").req(memory="7Ei").on("a") for k in range(2)],
        [pod(f"p{k}").req(cpu="1", memory="1Gi").priority(5) for k in range(9)],
    )
    problem = build_problem(build_cluster(crowded))
    assert problem.initial_free.min() < -(2**63)
    model = RoundModel(problem, SolveOptions(workers=1))
    lns = LargeNeighbourhoodSearch(model, model.options)
    start_from_greedy(problem, lns, [tiers.scheduled(5)])
    list(steps(lns, 5))
    assert sum(lns.solution.counts.values()) == 9
    assert sum(lns.solution.evictions.values()) == 2
