"""Compute the status of PodDisruptionBudgets if the input lacks it.

The disruption controller's formulas:

    allowed = max(0, healthy - desired),  0 where no pod is expected
    desired = minAvailable, or expected - maxUnavailable (at least 0); percentages are of expected, rounded up
    expected = sum of the scales of the controllers of the matching pods

Pods with a missing controller, or none, each count as one expected pod. Upstream would allow no disruption of
them, but an input without a status did not come from upstream.

Source: kubernetes pkg/controller/disruption/disruption.go.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Protocol

from .label_index import LabelIndex
from .pod import Pod
from .policy import PodDisruptionBudget

DELETION_TIMEOUT = timedelta(minutes=2)
"""How long a pod in `disruptedPods` is assumed to be about to terminate."""


class Scales(Protocol):
    """The replica counts of an input's workloads; see `lifecycle.owners.Owners`."""

    def scale_of(self, pod: Pod) -> tuple[str, int] | None:
        """Return the scaled workload of a pod and its number of replicas, or None if there is none."""


def fill_status(
    budgets: Sequence[PodDisruptionBudget], pods: Iterable[Pod], scales: Scales, now: datetime
) -> tuple[PodDisruptionBudget, ...]:
    """Return the budgets, those without `status.disruptionsAllowed` with a computed status.

    Parameters
    ----------
    budgets : sequence of PodDisruptionBudget
        The budgets of the input.
    pods : iterable of Pod
        All pods of the input.
    scales : Scales
        The desired replica counts of the input's controllers.
    now : datetime
        The time of the round, for pods whose eviction is under way.
    """
    if all(_has_status(budget) for budget in budgets):
        return tuple(budgets)
    active = [pod for pod in pods if not pod.is_terminal]
    index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in active])

    def matching(budget: PodDisruptionBudget) -> list[Pod]:
        selector = budget.spec.selector
        numbers = () if selector is None else index.select((budget.namespace,), selector.compiled)
        return [active[number] for number in numbers]

    return tuple(b if _has_status(b) else _with_status(b, matching(b), scales, now) for b in budgets)


def _has_status(budget: PodDisruptionBudget) -> bool:
    """Whether a budget has a usable status; a negative `disruptionsAllowed` counts as absent."""
    return budget.status.disruptions_allowed is not None and budget.status.disruptions_allowed >= 0


def _with_status(
    budget: PodDisruptionBudget, matching: Sequence[Pod], scales: Scales, now: datetime
) -> PodDisruptionBudget:
    healthy = sum(is_healthy(pod, budget.status.disrupted_pods, now) for pod in matching)
    expected, desired = _expected_and_desired(budget, matching, scales)
    allowed = max(0, healthy - desired) if expected > 0 else 0
    status = budget.status.model_copy(
        update={
            "disruptions_allowed": allowed,
            "current_healthy": healthy,
            "desired_healthy": desired,
            "expected_pods": expected,
        }
    )
    return budget.model_copy(update={"status": status})


def is_healthy(pod: Pod, disrupted: Mapping[str, datetime], now: datetime) -> bool:
    """Whether a pod counts as healthy for a budget.

    It has the condition Ready, is not being deleted and is not about to be evicted. Hand-written input may
    lack the condition; a bound pod then counts if its phase is Running or unset.
    """
    if pod.is_terminating:
        return False
    evicted_at = disrupted.get(pod.name)
    if evicted_at is not None and now - evicted_at < DELETION_TIMEOUT:
        return False
    ready = pod.condition("Ready")
    if ready is None:
        return bool(pod.spec.node_name) and pod.status.phase in (None, "Running")
    return ready.status == "True"


def _expected_and_desired(
    budget: PodDisruptionBudget, matching: Sequence[Pod], scales: Scales
) -> tuple[int, int]:
    """Return how many pods there should be, and how many of them must stay healthy."""
    spec = budget.spec
    if spec.max_unavailable is not None:
        expected = _expected_pods(matching, scales)
        return expected, max(0, expected - pod_count(spec.max_unavailable, expected))
    if isinstance(spec.min_available, int):
        return len(matching), spec.min_available
    if spec.min_available is not None:
        expected = _expected_pods(matching, scales)
        return expected, pod_count(spec.min_available, expected)
    return 0, 0


def _expected_pods(matching: Sequence[Pod], scales: Scales) -> int:
    """Return the replicas of the pods' controllers, plus one for each pod without a known controller."""
    replicas: dict[str, int] = {}
    unmanaged = 0
    for pod in matching:
        scale = scales.scale_of(pod)
        if scale is None:
            unmanaged += 1
        else:
            controller, count = scale
            replicas[controller] = count
    return sum(replicas.values()) + unmanaged


def pod_count(value: int | str, total: int, *, round_up: bool = True) -> int:
    """Convert a number or a percentage of `total`, such as "50%", to a number of pods."""
    if isinstance(value, int):
        return value
    percent = int(value.rstrip("%"))
    return (percent * total + (99 if round_up else 0)) // 100
