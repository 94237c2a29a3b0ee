"""A rolling drain evicts the pods of a Job no more often than it may retry."""

import pytest
from support.assertions.plans import OPTIONS
from support.builders.lifecycle import cluster, replicas
from support.builders.what_if import node, pod, workload
from support.runners.drains import drain

from kubestow.planners.moves.task import DrainOptions
from kubestow.reports.changes.drain import drain_report


def drain_with_job(retries):
    """The Job's two nodes are the least loaded and the first by name, so they are tried first."""
    snapshot = cluster(
        *(node(name, cpu="8") for name in "abc"),
        *replicas("ab", kind="Job", backoffLimit=retries),
        workload("ReplicaSet", "other", "1", (), replicas=2),
        *(pod(f"other-{k}", "c", "ReplicaSet/other", "1") for k in range(2)),
    )
    return drain(snapshot, list("abc"), DrainOptions(rolling=1), OPTIONS)


@pytest.mark.parametrize("retries", [2, 3, 6])
def test_order_stays_within_the_retries(retries):
    answer = drain_with_job(retries)
    moves = [move for stage in answer.stages for batch in stage.batches for move in batch.moves]
    assert answer.verdict == "possible"
    assert 2 <= sum("web" in move.pod for move in moves) <= retries
    assert not answer.waits


def test_name_order_that_fails_a_job_is_not_called_possible():
    answer = drain_with_job(2)
    assert (answer.in_name_order.finished, answer.in_name_order.failed_jobs) == (False, ("shop/web",))
    assert drain_report(answer).renderables[2].plain.endswith("repeated evictions fail Job shop/web")
    assert drain_with_job(6).in_name_order.finished
