"""`compare` says whether a setting or luck would do as well, and is no worse than those runs."""

from dataclasses import replace

import pytest

import kubestow as ks
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.plan import GreedyVariant, GreedyVariants
from kubestow.reports.rounds.verdict import variant_lines
from kubestow.solver.decomposition import search
from kubestow.solver.search.result import result_without_search


def fragmented(n):
    """Spreading the small pods leaves no node for a large one."""
    small = ks.pod("small").req(cpu="1").priority(1).times(2 * n)
    return ks.cluster(
        [ks.node(f"n{k}", cpu="2") for k in range(2 * n)], small, ks.pod("large").req(cpu="2").times(n)
    )


def compare(cluster, work_limit=5):
    return ks.compare(cluster, work_limit=work_limit).comparison


def test_reported_setting_gives_its_values_as_a_configuration():
    compared = ks.compare(fragmented(1), work_limit=5)
    assert (
        "NodeResourcesFit's scoringStrategy MostAllocated, it equals the optimal plan in every objective."
        in " ".join(str(compared).split())
    )
    run = compared.to_dict()["greedyVariants"]["runs"][0]
    plugin = {"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": run["strategy"]}}}
    configuration = KubeSchedulerConfiguration.model_validate({"profiles": [{"pluginConfig": [plugin]}]})
    configured = compare(replace(fragmented(1).snapshot, configuration=configuration))
    assert {tier.name: tier.greedy for tier in configured.tiers} == run["values"]
    assert configured.greedy_variants is None
    assert ks.check(compared).holds


def test_gap_from_a_tie_between_nodes_is_luck():
    nodes = [ks.node(name, cpu="1").label(name=name) for name in "abcd"]
    pods = ks.pod("any").req(cpu="1").priority(1), ks.pod("pinned").req(cpu="1").select(name="a")
    [line] = variant_lines(compare(ks.cluster(nodes, *pods)))
    assert "of 3 runs with other choices among equally good nodes, it equals the optimal plan" in line


def test_gap_from_the_order_of_arrival_is_luck():
    pods = ks.pod("large").req(cpu="4"), ks.pod("small").req(cpu="1").times(4)
    [line] = variant_lines(compare(ks.cluster(ks.node("a", cpu="4"), *pods)))
    assert "of 3 runs with the pods in another order, it equals the optimal plan" in line


def test_gap_that_no_run_closes_is_reported():
    lines = variant_lines(compare("budget-hits-the-wrong-pod"))
    assert lines == ["In 7 runs with other scoring, tie-breaks or pod order, it does no better."]


@pytest.mark.parametrize(
    "placed, expected",
    [
        ((4, 1), "it stays behind: at best 1 against the optimal plan's 2"),
        ((3, 2), "no better"),
        (None, "No time was left to try"),
    ],
)
def test_run_must_match_the_tiers_down_to_the_first_difference(placed, expected):
    values = dict(zip(("scheduled[priority=1]", "scheduled[priority=0]"), placed or (), strict=False))
    variants = GreedyVariants(runs=(GreedyVariant(change="ties", values=values),) if placed else ())
    [line] = variant_lines(compare(fragmented(2)).model_copy(update={"greedy_variants": variants}))
    assert expected in line


def test_work_limit_ends_the_runs_repeatably():
    first, second = (compare(fragmented(10), 0.6).greedy_variants for _ in range(2))
    assert first == second
    assert 0 < len(first.runs) < 7


@pytest.mark.parametrize("n, n_placed_at_start", [(1, 2), (20, 60)])
def test_plan_is_no_worse_than_a_run_even_if_the_search_finds_nothing(n, n_placed_at_start, monkeypatch):
    starts = []

    def idle_search(cluster, first, options, *_, **__):
        starts.append(len(first.placed))
        return result_without_search(cluster, first, options.prefer)

    monkeypatch.setattr(search, "search_round", idle_search)
    assert len(compare(fragmented(n)).optimal.placed()) == 3 * n
    assert starts == [n_placed_at_start]
