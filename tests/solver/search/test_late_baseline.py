"""Greedy's outcome may arrive in the middle of a large round's search."""

from dataclasses import replace
from unittest.mock import Mock

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod
from support.runners.kernels import ensure_compiled
from support.runners.search_params import only_methods

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind, Leave, Mark
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import NEVER
from kubestow.solver.baseline import GreedyResult
from kubestow.solver.kernel import search
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.late_baseline import LateBaseline
from kubestow.solver.search.tier_search import RoundSearch
from kubestow.solver.spare_core import SpareCoreTask

SMALL_VICTIMS = [f"small-{k}" for k in range(4)]
SNAPSHOT = cluster(
    node("a", cpu="4"),
    node("b", cpu="4"),
    node("c", cpu="1"),
    *(pod(name).req(cpu="1").on("a") for name in SMALL_VICTIMS),
    pod("large").req(cpu="4").on("b"),
    pod("api").priority(10).req(cpu="4"),
    pod("web").priority(10).req(cpu="1"),
)


@pytest.fixture
def values_after_greedy_arrives(monkeypatch):
    """The search places one pod with one victim, and then greedy places two with four. No method gains."""
    ensure_compiled(search)
    only_methods(monkeypatch, LocalSearchMethod)
    turns = []

    def start_engines(method, *_):
        arrays = method._arrays  # noqa: SLF001
        arrays.has_constructed = arrays.start()
        turns.append(method)

    monkeypatch.setattr(LocalSearchMethod, "run", start_engines)
    indexed = build_cluster(SNAPSHOT)
    problem = build_problem(indexed)

    def outcome(victims, **nodes):
        index = {info.pod.name: i for i, info in enumerate(indexed.pods)}
        evictions = [step(index[name]) for name in victims for step in (Mark, Leave)]
        bindings = [Bind(index[name], indexed.node_names.index(host)) for name, host in nodes.items()]
        return Outcome.without_roles((*evictions, *bindings), {})

    def run():
        greedy = outcome(SMALL_VICTIMS, api="a", web="c")
        result = GreedyResult(greedy, evaluate_outcome(indexed, greedy, "none"), 0.0)
        task = SpareCoreTask(pytest.fail)
        task.process = Mock(receive=lambda: result)
        type(task.process).is_busy = property(lambda _: not turns)
        baseline = LateBaseline(problem, task, lambda *_: NEVER)
        round_search = RoundSearch(problem, replace(OPTIONS, workers=1), baseline=baseline)
        best = round_search.run([outcome(["large"], api="b")]).best
        return len(best.placed), len(best.victims)

    return run


def test_the_search_takes_greedys_extra_pod_without_its_evictions(values_after_greedy_arrives):
    assert values_after_greedy_arrives() == (2, 1)


def test_a_search_that_cannot_catch_up_starts_again_from_greedy(values_after_greedy_arrives, monkeypatch):
    monkeypatch.setattr(LocalSearch, "combine", lambda *_: False)
    assert values_after_greedy_arrives() == (2, 4)
