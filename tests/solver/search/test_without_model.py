"""Plans and bounds of large rounds before a model is built."""

from dataclasses import replace

from support.assertions.expected_optima import high, low
from support.assertions.plans import OPTIONS
from support.builders.core import budget, cluster, node
from support.runners.search_params import set_search_parameters

from kubestow.models import tiers
from kubestow.solver.api import solve_both

VIOLATIONS, LEAVING = tiers.violations(100), tiers.evicted(100, 0)


OBJECTS = (
    *(node(name, cpu="4") for name in "abcd"),
    *(low.named(f"{name}1").label(app="web").req(cpu="3").on(name) for name in "abcd"),
    *(low.named(f"{name}2").label(app="db").req(cpu="1").on(name) for name in "abcd"),
    high.named("large").req(cpu="3").times(2),
    high.named("small").req(cpu="1").times(2),
    budget("web", app="web", allowed=1),
    budget("db", app="db", allowed=2),
)
WASTEFUL = cluster(*OBJECTS)
"""Eight cores are needed, so two large victims must leave, but their PDB allows only one."""


def test_no_model_is_built_if_local_search_attains_every_bound(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0)
    plan, greedy = solve_both(WASTEFUL, replace(OPTIONS, work_limit=20))
    values, greedy_values = ({tier.name: tier.value for tier in each.tiers} for each in (plan, greedy))
    assert greedy_values[VIOLATIONS] > values[VIOLATIONS] == 1
    assert values[LEAVING] == 4
    assert (plan.status, plan.stats.variables) == ("OPTIMAL", 0)
