"""An operation that restarts with finer classes gets only the rest of its time limit."""

from itertools import count

import pytest
from support.builders.core import cluster, node, pod

from kubestow.api.search import search_options
from kubestow.models import pod_reads
from kubestow.solver import api
from kubestow.solver.options import SolveOptions, with_time_left
from kubestow.solver.round_run import RoundRun


@pytest.fixture(autouse=True)
def attempts_of_forty_seconds(monkeypatch):
    monkeypatch.setattr(pod_reads, "monotonic", count(step=40).__next__)


def read(field):
    if (field,) not in pod_reads.KNOWN_READS.get():
        error = pod_reads.ClassesTooCoarse(field)
        error.paths = frozenset({(field,)})
        raise error


@pytest.mark.parametrize("work_limit, expected", [(None, [60, 20, 0.01]), (5, [60, 60, 60])])
def test_restarted_round_gets_the_time_left_unless_work_is_limited(monkeypatch, work_limit, expected):
    limits = []

    def start_round(snapshot, options, *arguments, **keywords):
        limits.append(options.time_limit)
        read("key")
        read("created")
        return RoundRun(snapshot, options, *arguments, **keywords)

    monkeypatch.setattr(api, "RoundRun", start_round)
    plan = api.solve(cluster(node("a", cpu="1"), pod("p")), SolveOptions(workers=1, work_limit=work_limit))
    assert limits == expected
    assert len(plan.placed()) == 1


@pytest.mark.parametrize("n_rounds, expected", [(1, 20), (4, 50)])
def test_nested_operation_does_not_deduct_the_same_time_again(n_rounds, expected):
    @pod_reads.refining_classes
    def operation():
        read("key")
        return pod_reads.refining_classes(with_time_left)(search_options({}, n_rounds=n_rounds))

    assert operation().time_limit == expected
    assert search_options({}).time_limit == 60
