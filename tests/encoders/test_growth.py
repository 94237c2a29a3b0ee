"""Building the model does not scan all pods for each group or node. Steps are counted, not timed."""

import sys

import pytest
from support.builders.core import cluster, group, node, pod
from support.builders.storage import bound, csi_node

from kubestow.encoders import encode
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster


def gangs(size):
    """Each gang has a pending member and an evictable one."""
    members = [pod(f"m{k}").priority(1).member(f"g{k}") for k in range(size)]
    running = [pod(f"r{k}").member(f"g{k}").priority(1).on("n") for k in range(size)]
    groups = [group(f"g{k}", gang=2) for k in range(size)]
    return cluster(node("n").offer({"pods": "1000"}), pod("high").priority(9), groups, members, running)


def attach_limits(size):
    nodes = [[node(f"n{k}"), csi_node(f"n{k}", volumes=1), pod(f"r{k}").on(f"n{k}")] for k in range(size)]
    return cluster(nodes, bound("x"), pod("p").claim("x"))


def count_lines(snapshot):
    """Return the number of lines that the encoders execute."""
    problem, lines = build_problem(build_cluster(snapshot)), 0

    def count(frame, event, argument):
        nonlocal lines
        lines += 1
        return count if "encoders" in frame.f_code.co_filename else None

    previous = sys.gettrace()
    sys.settrace(count)
    try:
        encode(problem)
    finally:
        sys.settrace(previous)
    return lines


@pytest.mark.parametrize("make", [gangs, attach_limits])
def test_ten_times_the_input_takes_at_most_eleven_times_the_steps(make):
    encode(build_problem(build_cluster(make(2))))  # imports
    assert count_lines(make(200)) <= 11 * count_lines(make(20))
