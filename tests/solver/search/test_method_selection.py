"""`methods` selects the methods of a search, and horizons make a longer search extend a shorter one."""

import json

import pytest
from click.testing import CliRunner
from support.generators.variants import without_default_limits
from support.runners.search_params import set_search_parameters

import kubestow as ks
from kubestow.cli import main
from kubestow.models.errors import KubestowError
from kubestow.models.search_methods import METHODS, option_name
from kubestow.solver import finishing
from kubestow.solver.search import array_search, scheduler, tier_search
from kubestow.solver.search.scheduler import Method

EXAMPLE = "zone-spread-dead-end"


def names(plan):
    return {method.name for method in plan.stats.methods}


def test_every_method_of_a_round_can_be_selected():
    def subclasses(kind):
        return {each for child in kind.__subclasses__() for each in (child, *subclasses(child))}

    own = (kind for kind in subclasses(Method) if kind.__module__.startswith("kubestow.solver."))
    assert {option_name(kind.name) for kind in own if hasattr(kind, "name")} == set(METHODS)


@pytest.mark.parametrize("huge_model", [0, 60_000])
def test_cp_sat_alone_proves_a_round_without_any_other_engine(huge_model, monkeypatch):
    expected = ks.solve(EXAMPLE, work_limit=5).plan.vector()
    set_search_parameters(monkeypatch, small_model=0, huge_model=huge_model)
    monkeypatch.setattr(array_search, "new_local_search", pytest.fail)
    monkeypatch.setattr(finishing, "polished", pytest.fail)
    plan = ks.solve(EXAMPLE, work_limit=20, methods=["cp-sat"]).plan
    assert (plan.status, plan.vector(), names(plan)) == ("OPTIMAL", expected, {"CP-SAT"})


def test_local_search_alone_gets_no_bound_from_another_engine():
    plan = ks.solve(EXAMPLE, work_limit=0.3, methods="local-search").plan
    assert (plan.status, names(plan)) == ("FEASIBLE", {"local search"})


def test_model_that_is_too_large_is_refused_unless_another_method_can_search(monkeypatch):
    set_search_parameters(monkeypatch, max_model=3)
    with pytest.raises(
        KubestowError, match=r"too large for cp-sat alone: .* limit is 3; add the method local"
    ):
        ks.solve(EXAMPLE, methods="cp-sat")
    assert ks.solve(EXAMPLE, work_limit=0.1, methods="cp-sat,local-search").plan.stats.verified


@pytest.mark.parametrize(
    "methods, message",
    [
        ("simplex", "methods: 'simplex' is not one of all, cp-sat, local-search"),
        ("local-search,dive", "methods: dive needs node-relaxation; add that"),
        ("patterns", "methods: patterns needs node-relaxation and local-search; add those"),
        ([], "methods: must be a list of names"),
        (3, "methods: must be a list of names"),
    ],
)
def test_wrong_methods_are_refused(methods, message):
    with pytest.raises(KubestowError, match=message):
        ks.solve(EXAMPLE, methods=methods)


def test_planners_refuse_methods():
    with pytest.raises(KubestowError, match="methods: only solve, compare and studies"):
        ks.rebalance(EXAMPLE, "free-nodes", methods="cp-sat")


@pytest.mark.parametrize("command", ["solve", "compare"])
def test_commands_take_the_names_of_the_statistics_too(command):
    result = CliRunner().invoke(
        main, [command, EXAMPLE, "--methods", "CP-SAT", "-o", "json", "--work-limit=5"]
    )
    answer = json.loads(result.stdout)
    assert [method["name"] for method in answer.get("optimal", answer)["stats"]["methods"]] == ["CP-SAT"]


@pytest.mark.slow
def test_variants_of_a_study_select_methods():
    variants = [{"name": "exact", "methods": ["cp-sat"]}, {"name": "local", "methods": "local-search"}]
    study = ks.Study([EXAMPLE], schedulers=["optimal"], variants=variants, work_limit=0.5, workers=1)
    rows = study.run().to_frame()
    assert rows.groupby("variant")["proven"].all().to_dict() == {"exact": True, "local": False}
    assert set(zip(rows["methods"], rows["work_limit"], strict=True)) == {
        ("cp-sat", 0.5),
        ("local-search", 0.5),
    }


@pytest.mark.slow
def test_search_with_four_times_the_work_begins_with_the_turns_of_the_shorter_one(monkeypatch):
    monkeypatch.setattr(tier_search, "_MIN_HORIZON_SWEEPS", 2)
    run, turns = scheduler._run, []  # noqa: SLF001

    def recording(method, tier, deadline):
        turns[-1].append((method.name, tier, deadline, method.state.costs))
        return run(method, tier, deadline)

    monkeypatch.setattr(scheduler, "_run", recording)
    cluster, plans = without_default_limits(ks.generate("fleet", 1, nodes=20, shape="saas").snapshot), []
    for work_limit in (0.75, 3):
        turns.append([])
        plans.append(ks.solve(cluster, work_limit=work_limit).plan)
    short, long = turns
    assert 1 < len(short) < len(long)
    assert long[: len(short)] == short
    assert plans[1].vector() <= plans[0].vector()
