"""How many evictions a Job survives. An evicted pod counts as failed unless a rule ignores it.

Source: kubernetes pkg/controller/job (job_controller.go, pod_failure_policy.go).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from ..kubernetes.annotations import INDEX_FAILURES
from ..kubernetes.controllers import Job, PodFailureRule
from ..kubernetes.label_selectors import int64
from ..kubernetes.pod import Pod
from .owners import Owners

INDEX_INTERVAL: Final = re.compile(r"([0-9]{1,18})(?:-([0-9]{1,18}))?")
_DEFAULT_BACKOFF_LIMIT: Final = 6
_KILLED: Final = (137, 143)  # exit codes after SIGKILL and SIGTERM
# The conditions after which a Job starts no pod. The last two hold while its remaining pods terminate.
_END_CONDITIONS: Final = ("Complete", "Failed", "SuccessCriteriaMet", "FailureTarget")


def retries_left(job: Job, pod: Pod, *, disruption: bool = True) -> int | None:
    """Return how many more evictions a Job tolerates, None for any; 0 if `pod` would fail it or its index.

    Without `disruption`, they are plain deletions, which do not set the condition DisruptionTarget.
    """
    if fails_index(job, pod, disruption=disruption):
        return 0
    return job_retries_left(job, disruption=disruption)


def fails_index(job: Job, pod: Pod, *, disruption: bool) -> bool:
    """Whether a Job gives up a pod's completion index once the pod is deleted."""
    action, limit = _action(job, disruption=disruption), job.spec.backoff_limit_per_index
    failures = int64(pod.metadata.annotations.get(INDEX_FAILURES, "0")) or 0
    return action == "FailIndex" or (action == "Count" and limit is not None and failures >= limit)


def job_retries_left(job: Job, *, disruption: bool) -> int | None:
    """Return how many more deletions a Job as a whole tolerates; None for any."""
    spec, action = job.spec, _action(job, disruption=disruption)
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
    """Yield the indexes that a Job's status lists neither as completed nor as failed, in order.

    Like the controller, this ignores a malformed interval.
    """
    parts = f"{job.status.completed_indexes or ''},{job.status.failed_indexes or ''}".split(",")
    matches = map(INDEX_INTERVAL.fullmatch, parts)
    start, end = 0, job.spec.completions or 0
    for first, last in sorted((int(match[1]), int(match[2] or match[1])) for match in matches if match):
        yield from range(start, min(first, end))
        start = max(start, first, last + 1)
    yield from range(start, end)


def job_labels(job: Job) -> dict[str, str]:
    """Return the labels that every pod of a Job gets."""
    return {"batch.kubernetes.io/job-name": job.name, "job-name": job.name}
