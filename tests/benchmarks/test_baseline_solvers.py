"""Baseline solvers model the same problem, and their plans are scored in the same way."""

import importlib
import json
from importlib.util import find_spec
from itertools import product
from pathlib import Path
from types import SimpleNamespace

import pytest
from ortools.sat.python import cp_model
from support.assertions.plans import AMPLE_SECONDS
from support.builders.core import budget, cluster, node, pod

import kubestow
from kubestow.instances.generators.generated import deployments, packing
from kubestow.instances.manifests import snapshot_of

ROOT = Path(kubestow.__file__).parent


@pytest.fixture(autouse=True)
def _checkout(monkeypatch):
    """Make the benchmarks importable, since they are not installed."""
    monkeypatch.syspath_prepend(str(ROOT))


def module(name):
    return importlib.import_module(f"benchmarks.{name}")


ROUNDS = {
    "packing with priorities": lambda: snapshot_of(
        packing(nodes=4, pods_per_node=4, priorities=2, utilisation=1.0, seed=1)
    ),
    "spreading and evictions": lambda: snapshot_of(deployments(4, 1, apps=4, demand=1.2, pods_per_node=5)),
    "a budget that must be violated": lambda: cluster(
        node("a", cpu="2"),
        pod("v").on("a").priority(0).req(cpu="1").label(app="v").times(2),
        pod("p").priority(5).req(cpu="1").times(2),
        budget("keep", {"app": "v"}, allowed=1),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", ROUNDS)
def test_all_solvers_prove_same_optimum(name):
    results = module("methods").run_methods(ROUNDS[name](), seconds=AMPLE_SECONDS, workers=1)
    ours = results["ours"]
    assert ours.proven
    for solver_name in ("booleans", "counts", "mip"):
        if results[solver_name].note == "HiGHS is not installed":
            continue
        assert results[solver_name].proven, (solver_name, results[solver_name])
        assert results[solver_name].costs == ours.costs, (solver_name, results[solver_name], ours)
    assert results["greedy"].costs >= ours.costs


@pytest.mark.slow
def test_unsupported_constraint_is_noted():
    with_affinity = cluster(node("a"), pod("p").req(cpu="1").label(app="p").anti("hostname"))
    result = module("methods").run_methods(with_affinity, 5, ["booleans"])["booleans"]
    assert (result.values, result.note) == (None, "no affinity")


@pytest.mark.slow
@pytest.mark.skipif(not find_spec("rebalancer"), reason="rebalancer is not installed")
def test_rebalancer_improves_its_start_to_a_valid_plan():
    """The start puts the small pods on both nodes, so a large one fits only after a move."""
    nodes = node("a", cpu="4"), node("b", cpu="4")
    snapshot = cluster(*nodes, pod("small").req(cpu="1").times(2), pod("large").req(cpu="4").times(2))
    result = module("methods").run_methods(snapshot, 5, ["rebalancer"], workers=1)["rebalancer"]
    assert (module("methods").format_result(result), result.note) == ("3", "")


@pytest.mark.slow
@pytest.mark.parametrize("name", ROUNDS)
def test_rebalancer_refuses_rounds_with_more_than_capacities(name):
    result = module("methods").run_methods(ROUNDS[name](), 1, ["rebalancer"])["rebalancer"]
    assert (result.values, result.note) == (None, "only capacities are modelled")


@pytest.mark.slow
def test_model_not_built_in_time_gives_no_plan():
    result = module("methods").run_methods(ROUNDS["packing with priorities"](), 0.0, ["booleans"])["booleans"]
    assert (result.values, result.note) == (None, "not built in time")


@pytest.mark.slow
def test_baseline_crash_raises(monkeypatch):
    methods = module("methods")
    monkeypatch.setitem(methods.BASELINE_SOLVERS, "counts", "benchmarks.baseline_solvers.nobody")
    with pytest.raises(RuntimeError, match="counts failed"):
        methods.run_methods(ROUNDS["packing with priorities"](), 1, ["counts"])


@pytest.mark.parametrize(
    "add_constraint",
    [
        pytest.param(lambda m, x: m.add(2 * x[0] - 3 * x[1] + x[2] <= 1), id="a row"),
        pytest.param(
            lambda m, x: m.add(x[0] + 2 * x[1] <= 1).only_enforce_if(x[2]), id="row enforced by a literal"
        ),
        pytest.param(
            lambda m, x: m.add(x[0] + x[1] == 1).only_enforce_if(x[2].negated(), x[3]),
            id="equation enforced by two literals",
        ),
        pytest.param(lambda m, x: m.add_bool_or(x[0], x[1].negated(), x[2]), id="a clause"),
        pytest.param(
            lambda m, x: m.add_bool_or(x[0], x[1].negated()).only_enforce_if(x[2], x[3].negated()),
            id="clause enforced by literals",
        ),
        pytest.param(lambda m, x: m.add_implication(x[0], x[1].negated()), id="an implication"),
        pytest.param(lambda m, x: m.add_at_most_one(x[0], x[1].negated(), x[2]), id="at most one"),
        pytest.param(lambda m, x: m.add_exactly_one(x[0], x[1].negated(), x[2]), id="exactly one"),
        pytest.param(
            lambda m, x: m.add(x[0] + x[2] <= 1).only_enforce_if(x[2]),
            id="enforcement literal also appears in its row",
        ),
    ],
)
def test_highs_rows_are_equivalent_to_cp_sat_constraint(add_constraint):
    mip = module("baseline_solvers.mip")
    model = cp_model.CpModel()
    variables = [model.new_bool_var(f"x{k}") for k in range(4)]
    add_constraint(model, variables)
    # Each row is (lower bound, upper bound, variable indices, coefficients).
    rows = [row for c in model.proto.constraints for row in mip.rows_of(c, [0] * 4, [1] * 4)]
    for point in product((0, 1), repeat=4):
        sums = [sum(v * point[k] for k, v in zip(index, values, strict=True)) for *_, index, values in rows]
        linear = all(low <= total <= high for (low, high, *_), total in zip(rows, sums, strict=True))
        fixed_model = model.clone()
        for variable, value in zip(variables, point, strict=True):
            fixed_model.add(fixed_model.get_int_var_from_proto_index(variable.index) == value)
        solver = cp_model.CpSolver()
        solver.parameters.num_workers = 1
        assert linear == (solver.solve(fixed_model) == cp_model.OPTIMAL), point


def test_benchmark_resumes_after_last_case(tmp_path, monkeypatch):
    runner, registry = module("runner"), module("registry")
    monkeypatch.setattr(runner, "RESULTS", tmp_path)
    measured = []

    def fake_measure(spec, case):
        measured.append(case["n"])
        return {**case, "square": case["n"] ** 2}

    monkeypatch.setattr(runner, "_run_in_process", fake_measure)
    cases = tuple({"n": n} for n in (1, 2, 3))
    spec = registry.BenchSpec("squares", "Squares", "", cases, cases[:1], lambda n: {}, ())
    first = runner.run(spec)
    assert [next(first)["square"], next(first)["square"]] == [1, 4]
    assert [row["square"] for row in runner.stored_rows_in_order(spec)] == [1, 4]
    assert [row["square"] for row in runner.run(spec, resume=True)] == [1, 4, 9]
    assert measured == [1, 2, 3]
    assert len([json.loads(line) for line in (tmp_path / "squares.jsonl").read_text().splitlines()]) == 3
    assert [row["square"] for row in runner.run(spec, quick=True)] == [1]


def test_packing_rows_aggregate_by_nodes_and_time():
    """A summary line has the share of instances with each outcome, per solver.

    A solver's cell is "beats greedy · beats greedy or proves it optimal · proves its own plan optimal".
    "best" is the share on which no solver beats kubestow ("ours"). "count" and "baseline_count" are the
    numbers of instances behind kubestow's cell and behind the baseline solvers' cells.
    """
    packing_ = module("packing")

    def row(methods, successes, stride=1):
        """Return a result for 10 instances, in which each method has each outcome `successes` times.

        With `stride=3`, the row is a sample of every third configuration.
        """
        counts = {
            f"{solver_name}_{outcome}": successes for solver_name in methods for outcome in packing_.OUTCOMES
        }
        return {"nodes": 4, "seconds": 1.0, "methods": methods, "stride": stride, "count": 10, **counts}

    with_baselines, kubestow_only = row(packing_.ALL_SOLVERS, successes=5), row(("ours",), successes=10)
    [line] = packing_.by_nodes_and_limit([with_baselines, kubestow_only])
    assert (line["count"], line["ours"]) == (20, "75% · 75% · 75%")
    assert (line["baseline_count"], line["mip"], line["best"]) == (10, "50% · 50% · 50%", "50%")
    [line] = packing_.by_nodes_and_limit([row(packing_.ALL_SOLVERS, successes=5, stride=3), kubestow_only])
    assert (line["count"], line["ours"]) == (10, "100% · 100% · 100%"), "sampled rows do not count"
    assert (line["baseline_count"], line["mip"]) == (10, "50% · 50% · 50%")
    [line] = packing_.by_nodes_and_limit([kubestow_only])
    assert (line["baseline_count"], line["mip"], line["best"]) == (0, "– · – · –", "–")


def test_rebalance_row_without_a_bound_shows_no_gap(monkeypatch):
    benchmark = module("rebalance")
    tiers = [SimpleNamespace(name=name, value=3, bound=None) for name in ("freeNodes", "moves")]
    plan = SimpleNamespace(tiers=tiers, moves=(), batches=0)
    answer = SimpleNamespace(optimal=plan, heuristic=plan, movable=0)
    monkeypatch.setattr(benchmark, "rebalance", lambda *_: answer)
    row = benchmark.measure(6, "free-nodes", 0, 1.0)
    assert (row["bound"], row["gap"]) == ("", "")
