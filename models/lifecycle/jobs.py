"""A Job's progress, and how many evictions it survives. An evicted pod fails unless a rule ignores it.

Source: kubernetes pkg/controller/job (job_controller.go, pod_failure_policy.go).
"""

from __future__ import annotations

import re
from bisect import bisect
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from ..kubernetes.annotations import COMPLETION_INDEX, INDEX_FAILURES
from ..kubernetes.controllers import Job, PodFailureRule
from ..kubernetes.label_selectors import int64
from ..kubernetes.meta import Condition
from ..kubernetes.pod import Pod
from .owners import Owners, with_status

INDEX_INTERVAL: Final = re.compile(r"([0-9]{1,18})(?:-([0-9]{1,18}))?")
_DEFAULT_BACKOFF_LIMIT: Final = 6
_KILLED: Final = (137, 143)  # exit codes after SIGKILL and SIGTERM
# The conditions after which a Job starts no pod. The last two hold while its remaining pods terminate.
_END_CONDITIONS: Final = ("Complete", "Failed", "SuccessCriteriaMet", "FailureTarget")


def retries_left(job: Job, pod: Pod) -> int | None:
    """Return how many more evictions a Job tolerates, None for any; 0 if `pod` would fail it or its index."""
    action = _action(job, disruption=True)
    return 0 if _fails_index(job, action, _earlier_failures(pod)) else _job_retries_left(job, action)


def after_deletion(job: Job, pod: Pod, index_failures: Counter[str], *, disruption: bool) -> Job:
    """Record a pod's deletion in its Job's status, and in `index_failures`, the Job's failures by index.

    Without `disruption`, it is a plain deletion, which does not set the condition DisruptionTarget.
    """
    action, index = _action(job, disruption=disruption), pod.metadata.annotations.get(COMPLETION_INDEX, "")
    if action == "Ignore":
        return job
    fails = _job_retries_left(job, action) == 0
    failures = max(index_failures[index], _earlier_failures(pod))
    index_failures[index] = failures + 1
    if _fails_index(job, action, failures):
        job = with_status(job, failed_indexes=with_index(job.status.failed_indexes, index))
        if (limit := job.spec.max_failed_indexes) is not None:
            fails |= sum(map(len, _intervals(job.status.failed_indexes))) > limit
    return with_status(as_failed(job) if fails else job, failed=job.status.failed + 1)


def as_failed(job: Job) -> Job:
    """Return a Job with the condition Failed."""
    return with_status(job, conditions=(Condition(type="Failed", status="True"),))


def _earlier_failures(pod: Pod) -> int:
    return int64(pod.metadata.annotations.get(INDEX_FAILURES, "0")) or 0


def _fails_index(job: Job, action: str, failures: int) -> bool:
    """Whether a Job gives up a completion index that has had some `failures` before this one."""
    limit = job.spec.backoff_limit_per_index
    return action == "FailIndex" or (action == "Count" and limit is not None and failures >= limit)


def _job_retries_left(job: Job, action: str) -> int | None:
    """Return how many more deletions a Job as a whole tolerates; None for any."""
    spec = job.spec
    if action == "FailJob":
        return 0
    if action == "Ignore" or (spec.backoff_limit_per_index is not None and spec.backoff_limit is None):
        return None
    limit = _DEFAULT_BACKOFF_LIMIT if spec.backoff_limit is None else spec.backoff_limit
    return max(limit - job.status.failed, 0)


def failing_jobs(owners: Owners, evicted: Iterable[Pod]) -> set[str]:
    """Return the keys of the evicted pods whose Job does not survive these evictions."""
    job_pods = [(job, pod) for pod in evicted if isinstance(job := owners.of(pod), Job)]
    evictions = Counter(job.key for job, _ in job_pods)
    failing = set()
    for job, pod in job_pods:
        retries = retries_left(job, pod)
        if retries is not None and evictions[job.key] > retries:
            failing.add(pod.key)
    return failing


def _action(job: Job, *, disruption: bool) -> str:
    rules = job.spec.pod_failure_policy.rules if job.spec.pod_failure_policy else ()
    matching = (rule for rule in rules if (disruption or rule.on_exit_codes) and _matches_eviction(rule))
    return next((rule.action for rule in matching), "Count")


def _matches_eviction(rule: PodFailureRule) -> bool:
    if codes := rule.on_exit_codes:
        # The exit code is not known in advance, so assume the less favourable one.
        matches = [(code in codes.values) == (codes.operator == "In") for code in _KILLED]
        return all(matches) if rule.action == "Ignore" else any(matches)
    return any((item.type, item.status) == ("DisruptionTarget", "True") for item in rule.on_pod_conditions)


def has_ended(job: Job) -> bool:
    """Whether a Job has succeeded or failed, even if some of its pods are still terminating."""
    return any(item.type in _END_CONDITIONS and item.status == "True" for item in job.status.conditions)


def starts_pods(job: Job) -> bool:
    """Whether the Job controller creates pods for a Job: not if it is suspended, ended or being deleted."""
    managed = job.spec.managed_by in (None, "kubernetes.io/job-controller")
    return managed and not (has_ended(job) or job.spec.suspend or job.metadata.deletion_timestamp)


def desired_pods(job: Job, succeeded: int, active: int) -> int:
    """Return how many pods of a running Job should be active, given its succeeded and active pods."""
    spec = job.spec
    parallelism = 1 if spec.parallelism is None else spec.parallelism
    if spec.completions is None and spec.parallelism is not None:
        # A work queue starts no pod after its first success.
        return min(active, parallelism) if succeeded else parallelism
    completions = 1 if spec.completions is None else spec.completions
    return min(parallelism, max(completions - succeeded, 0))


def unfinished_indexes(job: Job) -> Iterator[int]:
    """Yield the indexes that a Job's status lists neither as completed nor as failed, in order."""
    start, end = 0, job.spec.completions or 0
    for interval in _intervals(job.status.completed_indexes, job.status.failed_indexes):
        yield from range(start, min(interval.start, end))
        start = interval.stop
    yield from range(start, end)


def with_index(indexes: str | None, index: str) -> str | None:
    """Add an index to a sorted list such as `1,3-5`, of which only a few intervals are parsed."""
    parts = indexes.split(",") if indexes else []
    position = bisect(parts, _first_index(index), key=_first_index)
    neighbours = slice(max(position - 1, 0), position + 1)
    merged = _intervals(*parts[neighbours], index)
    parts[neighbours] = (f"{each[0]}-{each[-1]}" if len(each) > 1 else str(each[0]) for each in merged)
    return ",".join(parts) or None


def _first_index(interval: str) -> int:
    return int(match[1]) if (match := INDEX_INTERVAL.fullmatch(interval)) else -1


def _intervals(*lists: str | None) -> list[range]:
    """Return the union of some lists of indexes. Like the controller, this ignores a malformed interval."""
    matches = map(INDEX_INTERVAL.fullmatch, ",".join(filter(None, lists)).split(","))
    merged: list[range] = []
    for first, last in sorted((int(match[1]), int(match[2] or match[1])) for match in matches if match):
        if merged and first <= merged[-1].stop:
            merged[-1] = range(merged[-1].start, max(merged[-1].stop, last + 1))
        elif first <= last:
            merged.append(range(first, last + 1))
    return merged


def job_labels(job: Job) -> dict[str, str]:
    """Return the labels that every pod of a Job gets."""
    return {"batch.kubernetes.io/job-name": job.name, "job-name": job.name}
