"""An internal error of a search step does not cost the user the plan."""

import json

import pytest
from click.testing import CliRunner
from support.runners.search_params import add_first_method

import kubestow as ks
from kubestow.cli import main
from kubestow.framework.state.moves import Bind
from kubestow.outcomes.bound import Bound, Source
from kubestow.outcomes.outcome import Outcome
from kubestow.solver.failures import STRICT_ENV_VAR

INSTANCE = "zone-spread-dead-end"


def broken(*arguments, **keywords):
    raise ValueError("no domain")


@pytest.fixture
def lenient(monkeypatch):
    monkeypatch.delenv(STRICT_ENV_VAR)
    return monkeypatch


@pytest.mark.parametrize(
    "step",
    [
        "search.exact.WholeModel.run",
        "decomposition.search.find_parts",
        "finishing.relocate",
    ],
)
def test_the_plan_is_printed_with_the_cause(step, lenient):
    lenient.setattr(f"kubestow.solver.{step}", broken)
    result = CliRunner().invoke(main, ["solve", INSTANCE, "-o", "json", "--time-limit", "1"])
    plan = json.loads(result.stdout)
    assert result.exit_code == 0
    assert plan["stats"]["verified"]
    assert plan["bindings"]
    assert all(tier["bound"] is not None for tier in plan["tiers"])
    assert plan["notes"][0].startswith("internal error: ValueError: no domain")
    assert "internal error" in result.stderr


def test_a_planner_reports_the_errors_of_its_rounds(lenient):
    lenient.setattr("kubestow.solver.decomposition.search.find_parts", broken)
    assert any("internal error" in note for note in ks.fit(INSTANCE, "shop/gateway").notes)


def test_an_invalid_candidate_is_refused_when_it_is_offered(lenient):
    def overbook(state):
        pending = state.problem.cluster.pending
        state.offer(Outcome(tuple(Bind(i, 0) for i in pending), dict.fromkeys(pending, 0)))

    add_first_method(lenient, overbook)
    plan = ks.solve(INSTANCE).plan
    assert plan.status == "OPTIMAL"
    assert "a candidate plan fails its replay" in plan.notes[0]


def test_contradicted_bound_is_withdrawn_and_the_search_continues(lenient):
    wrong = Bound("fallback", 5, Source.GROUP_DOMAINS)
    add_first_method(lenient, lambda state: state.incumbent.add_bound(wrong))
    plan = ks.solve(INSTANCE).plan
    assert plan.status == "OPTIMAL"
    assert "the bounds from group domains were withdrawn" in plan.notes[0]


def test_errors_are_fatal_in_tests(monkeypatch):
    add_first_method(monkeypatch, broken)
    with pytest.raises(ValueError, match="no domain"):
        ks.solve(INSTANCE)
