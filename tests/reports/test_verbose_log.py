"""The messages of `--verbose`."""

import pytest
from support.builders.core import budget, cluster, node, pod

from kubestow.models.plan import Plan
from kubestow.reports.terminal import verbose_log
from kubestow.reports.terminal.verbose_log import VerboseLogger, describe_input, describe_solve
from kubestow.solver.options import Progress


def test_input_summary_counts_objects_by_kind():
    objects = [node("a"), node("b"), pod("p"), pod("q").on("a"), budget("k", app="a", allowed=0)]
    assert describe_input(cluster(*objects)) == (
        "test: read 2 Node, 2 Pod, 1 PodDisruptionBudget; 1 pod without a node"
    )


def test_input_summary_of_empty_cluster():
    assert describe_input(cluster()) == "test: read nothing; 0 pods without a node"


@pytest.mark.parametrize("verified, expected", [(True, "1 step replayed"), (False, "not replayed")])
def test_solve_summary_shows_model_size_proofs_and_replay(verified, expected):
    tier = {"name": "t", "sense": "max", "value": 1, "bound": 2, "proven": False}
    plan = Plan.model_validate(
        {
            "instance": "dump.yaml",
            "scheduler": "optimal",
            "status": "FEASIBLE",
            "tiers": [tier, {**tier, "bound": 1, "proven": True}],
            "steps": [{"bind": "a/b", "node": "n"}],
            "stats": {"variables": 10, "constraints": 1, "verified": verified},
        }
    )
    assert describe_solve(plan) == (
        f"dump.yaml: optimal: model of 10 variables, 1 constraint; 1 of 2 tiers proven; {expected}"
    )


def test_progress_is_logged_per_tier_and_throttled(monkeypatch):
    clock = [100.0]
    monkeypatch.setattr(verbose_log.time, "monotonic", lambda: clock[0])
    lines = []
    logger = VerboseLogger(lines.append)

    def at(seconds, tier, incumbent, bound=None):
        clock[0] = 100 + seconds
        logger(Progress(tier=tier, sense="max", incumbent=incumbent, bound=bound, seconds=seconds))

    at(0, "a", 1)
    at(0.5, "a", 2)  # too soon after the line before
    at(1.5, "a", 3, 5)
    at(9, "a", 3, 5)  # nothing new
    at(9.1, "b", 0)
    assert lines == ["0 s  a: best 1", "2 s  a: best 3, bound 5, gap 2", "9 s  b: best 0"]
    at(9.2, "b", 4)  # too soon, but the last update of its tier
    at(9.3, "c", 0)
    assert lines[3:] == ["9 s  b: best 4", "9 s  c: best 0"]
    at(9.4, "c", 1)  # too soon, but the last update of the search
    logger.flush()
    assert lines[5:] == ["9 s  c: best 1"]
