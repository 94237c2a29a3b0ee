"""The bounds of a final plan are raised and certified in another process, while the plan is replayed."""

import os
import sys

import pytest
from support.builders.core import cluster, node, pod
from support.runners.kernels import ensure_compiled
from support.runners.search_params import only_methods

import kubestow as ks
from kubestow.solver import round_clock
from kubestow.solver.engines.engine import BackgroundTask
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.proofs import prover
from kubestow.solver.search import array_search, final_bounds
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.final_bounds import FinalBounds

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs fork")

# Two pods fit each node, which counting cannot show.
CROWDED = cluster(
    *(node(name, cpu="4") for name in "ab"), *(pod(f"p{k}").req(cpu=f"{1900 + k}m") for k in range(7))
)


@pytest.fixture(autouse=True)
def search_without_bounds(monkeypatch):
    def start_engines(method, *_):
        arrays = method._arrays  # noqa: SLF001
        arrays.start()
        arrays.start_relaxation()

    ensure_compiled(search)
    ensure_compiled(relaxation_kernel)
    only_methods(monkeypatch, LocalSearchMethod)
    monkeypatch.setattr(LocalSearchMethod, "run", start_engines)
    monkeypatch.setattr(round_clock, "_FORK_SECONDS", 0)


def solved():
    result = ks.solve(CROWDED, workers=2, time_limit=600)
    assert ks.check(result).holds
    return result.plan


def test_a_tier_is_closed_and_certified_beside_the_output():
    plan = solved()
    assert (plan.status, plan.tiers[0].bound, plan.tiers[0].proof) == ("OPTIMAL", 4, "certified")
    assert plan.stats.methods[-1].name == "final bounds"


def test_a_late_bound_without_a_certificate_proves_nothing(monkeypatch):
    monkeypatch.setattr(prover.Prover, "judge", lambda *_: prover.UNDECIDED)
    monkeypatch.setattr("kubestow.api.rounds.certify", lambda *_: [])
    assert solved().tiers[0].bound == 5


def test_a_wrong_late_bound_is_withdrawn_with_a_note(monkeypatch):
    monkeypatch.setattr(prover.Prover, "judge", lambda *_: prover.Verdict(is_rejected=True))
    monkeypatch.delenv("KUBESTOW_STRICT")
    plan = solved()
    assert plan.tiers[0].bound == 7
    assert "withdrawn" in plan.notes[0]


def test_the_work_of_a_lost_process_is_repeated(monkeypatch):
    run, parent = FinalBounds.run, os.getpid()
    monkeypatch.setattr(
        FinalBounds, "run", lambda *args: run(*args) if os.getpid() == parent else os._exit(1)
    )
    assert solved().status == "OPTIMAL"


def test_ctrl_c_during_the_final_bounds_returns_the_replayed_plan(monkeypatch):
    def interrupt(_):
        raise KeyboardInterrupt

    monkeypatch.setattr(BackgroundTask, "receive", interrupt)
    with pytest.raises(KeyboardInterrupt) as raised:
        solved()
    plan = raised.value.result.plan
    assert (plan.stats.interrupted, len(plan.placed())) == (True, 4)


def test_an_open_tier_gets_a_first_bound_before_the_certifier_can_use_up_the_time(monkeypatch):
    bounds = []

    def certify(_cluster, claims, _deadline):
        bounds.append({tier.name: tier.bound for tier in claims.tiers}["scheduled[priority=0]"])
        return []

    monkeypatch.setattr(round_clock, "_FORK_SECONDS", 1_000)
    monkeypatch.setattr(prover.Prover, "judge", lambda *_: prover.UNDECIDED)
    monkeypatch.setattr("kubestow.api.rounds.certify", certify)
    nodes = (node(name, cpu="4") for name in "ab")
    pods = (pod(f"p{k}").req(cpu=f"{1900 + k}m") for k in range(7))
    ks.solve(cluster(*nodes, *pods, pod("huge").priority(9).req(cpu="9")), workers=2, time_limit=600)
    assert bounds[0] < 7


def test_the_highest_open_tier_gets_the_first_bound_although_its_gap_is_smaller(monkeypatch):
    tiers, improve = [], NodeRelaxation.improve

    def recording(relaxation, given, *arguments):
        tiers.append(relaxation.model.costs.names[len(given)])
        return improve(relaxation, given, *arguments)

    monkeypatch.setattr(round_clock, "_FORK_SECONDS", 1_000)
    monkeypatch.setattr(NodeRelaxation, "improve", recording)
    nodes = (node(name, cpu="4") for name in "ab")
    high = (pod(f"high-{k}").priority(9).req(cpu=f"{1900 + k}m") for k in range(5))
    low = (pod(f"low-{k}").req(cpu=f"{1800 + k}m") for k in range(7))
    ks.solve(cluster(*nodes, *high, *low), workers=2, time_limit=600)
    assert tiers[0] == "scheduled[priority=9]"


def test_the_statistics_give_the_time_of_the_work_and_not_of_the_wait(monkeypatch):
    now, run = [0.0], FinalBounds._certifying  # noqa: SLF001

    def slow(work):
        now[0] += 7
        return run(work)

    monkeypatch.setattr(FinalBounds, "_certifying", slow)
    monkeypatch.setattr(final_bounds, "monotonic", lambda: now[0])
    statistics = solved().stats.methods[-1]
    assert (statistics.name, statistics.seconds, statistics.bounds) == ("final bounds", 7, 1)


def test_the_highest_open_tier_shares_the_time_with_the_largest_gap(monkeypatch):
    tiers = []

    def recording(relaxation, given, *_):
        tiers.append(relaxation.model.costs.names[len(given)])
        return len(tiers) < 8  # whether the bound can still rise

    monkeypatch.setattr(round_clock, "_FORK_SECONDS", 1_000)
    monkeypatch.setattr(NodeRelaxation, "improve", recording)
    monkeypatch.setattr(NodeRelaxation, "has_first_bound", lambda *_: True)
    monkeypatch.setattr(array_search, "monotonic", lambda: len(tiers))
    nodes = (node(name, cpu="4") for name in "ab")
    high = (pod(f"high-{k}").priority(9).req(cpu=f"{1900 + k}m") for k in range(5))
    low = (pod(f"low-{k}").req(cpu=f"{1800 + k}m") for k in range(7))
    ks.solve(cluster(*nodes, *high, *low), workers=2, time_limit=600)
    assert tiers[:6] == ["scheduled[priority=9]", "scheduled[priority=0]"] * 3
