"""The shared order search, on small graphs."""

from types import SimpleNamespace

import pytest

from kubestow.outcomes.depth_first import DfsResult, Verdict, depth_first
from kubestow.runtime.deadline import NEVER, Deadline

EDGES = {"a": "bd", "b": "ca", "c": "b", "d": "ce", "e": ""}


@pytest.mark.parametrize(
    "goal, limit, deadline, expected",
    [
        pytest.param("a", 0, NEVER, DfsResult(Verdict.FOUND), id="the start is the goal"),
        pytest.param("e", 4, NEVER, DfsResult(Verdict.FOUND, ("d", "e")), id="dead ends leave no steps"),
        pytest.param("z", 5, NEVER, DfsResult(Verdict.NONE_EXISTS), id="each state is expanded once"),
        pytest.param("z", 4, NEVER, DfsResult(Verdict.LIMIT_REACHED), id="a state limit proves nothing"),
        pytest.param("z", 5, Deadline(0), DfsResult(Verdict.LIMIT_REACHED), id="a deadline proves nothing"),
    ],
)
def test_depth_first_returns_expected_verdict(goal, limit, deadline, expected):
    space = SimpleNamespace(
        is_goal=goal.__eq__, key=str, successors=lambda state: (([n], n) for n in EDGES[state])
    )
    assert depth_first(space, "a", limit, deadline) == expected
