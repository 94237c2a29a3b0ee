"""The progress of a tier describes the solution that the search is improving."""

from types import SimpleNamespace

from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.solver.search.params import SearchParams
from kubestow.solver.search.state import SearchState


def test_a_candidate_is_reported_before_it_is_decoded():
    pods = pod("old").req(cpu="1").on("n"), pod("new").req(cpu="1").priority(5)
    problem = build_problem(build_cluster(cluster(node("n", cpu="1"), *pods)))
    reports = []
    state = SearchState(problem, OPTIONS, SearchParams(), reports.append, 0.0)
    tiers = state.names[:3]
    assert tiers == ["scheduled[priority=5]", "violations[priority=5]", "evicted[priority=5,victim=0]"]
    state.candidate_source = SimpleNamespace(refresh_costs=lambda: (-1, 0, 1))
    state.refresh_costs()
    for tier in tiers:
        state.report_best(tier)
    assert [(report.incumbent, report.gap) for report in reports] == [(1, 0), (0, 0), (1, 1)]
