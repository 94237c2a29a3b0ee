"""Find the changes after which a PodDisruptionBudget allows a disruption, now and later.

A budget also counts *passing* pods: those of Jobs, the surplus of a rollout, and those above an
autoscaler's minimum. A limit that relies on them blocks the drain again once they are gone.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...models.kubernetes.budgets import fill_status, is_healthy
from ...models.kubernetes.label_index import LabelIndex
from ...models.kubernetes.policy import PodDisruptionBudgetStatus
from ...models.lifecycle.node_states import down_nodes
from ...models.lifecycle.owners import Owners
from ...models.pending import first_names
from ...models.results.drain import Remedy
from ...outcomes.assumptions import workloads_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...models.kubernetes.pod import Pod
    from ...models.kubernetes.policy import PodDisruptionBudget
    from ...models.snapshot import Snapshot


class BudgetRemedies:
    """Finds the remedies of a snapshot's budgets."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in snapshot.pods])
        self._owners = Owners(snapshot)
        self._down = down_nodes(snapshot)

    def without_scale(self, budget: PodDisruptionBudget) -> tuple[Remedy, ...]:
        """Return the remedies of a failed sync. An integer minAvailable needs no owner's scale."""
        if isinstance(budget.spec.min_available, int):
            return ()
        pods = self._pods(budget)
        value = self._min_available(pods)
        words = f"replace its limit with minAvailable {value}"
        return (
            *self._narrower_selector(budget, pods),
            Remedy(field="minAvailable", value=value, words=words),
        )

    def of(self, budget: PodDisruptionBudget) -> tuple[Remedy, ...]:
        """Return single changes after which a budget allows one disruption, if any exist.

        Each is the smallest lasting change of one field. A change of the budget itself is verified with
        the disruption controller's arithmetic (`models.kubernetes.budgets`); a change of its pods is not.
        """
        pods, effective = self._pods(budget), []
        for remedy in self._candidates(budget, pods):
            changed = None
            if remedy.field == "maxUnavailable":
                changed = self._status(budget, pods, max_unavailable=remedy.value, min_available=None)
            elif remedy.field == "minAvailable":
                changed = self._status(budget, pods, min_available=remedy.value, max_unavailable=None)
            if changed is None or changed.disruptions_allowed:
                effective.append(remedy)
        return tuple(effective)

    def label_of_jobs(self, budget: PodDisruptionBudget) -> str | None:
        """Return a label that a budget's pods have exactly if they are no replicas, preferably `job-name`."""
        jobs: list[set[str]] = []
        replicas: list[set[str]] = []
        for pod in self._pods(budget):
            is_replica = self._owners.kinds.controller_row(pod).has_replicas
            (replicas if is_replica else jobs).append(set(pod.metadata.labels))
        labels = set.intersection(*jobs).difference(*replicas) if jobs else set()
        return min(labels, key=lambda label: (not label.endswith("job-name"), label), default=None)

    def workload_to_scale(self, budget: PodDisruptionBudget) -> tuple[str, int] | None:
        """Return the one of a budget's workloads that gets any further replicas, and its current number."""
        return next(filter(None, map(self._owners.scale_of, self._pods(budget))), None)

    def _pods(self, budget: PodDisruptionBudget) -> list[Pod]:
        selector = budget.spec.selector
        numbers = () if selector is None else self._index.select((budget.namespace,), selector.compiled)
        return [self._snapshot.pods[number] for number in numbers]

    def _status(
        self, budget: PodDisruptionBudget, pods: Sequence[Pod], **spec: object
    ) -> PodDisruptionBudgetStatus:
        """Return the status that a budget would have with only these pods, and some fields changed."""
        status = PodDisruptionBudgetStatus(disrupted_pods=budget.status.disrupted_pods)
        changed = budget.model_copy(update={"spec": budget.spec.model_copy(update=spec), "status": status})
        return fill_status([changed], pods, self._owners, self._snapshot.now)[0].status

    def _will_finish(self, pod: Pod) -> bool:
        row = self._owners.kinds.controller_row(pod)
        runs_once = pod.spec.restart_policy in ("Never", "OnFailure") and not row.has_replicas
        return pod.is_terminal or row.manages == "completions" or runs_once

    def _lasting(self, pods: Sequence[Pod]) -> Sequence[Pod]:
        """Return the pods that do not finish; all of them if the budget is meant for jobs."""
        return [pod for pod in pods if not self._will_finish(pod)] or pods

    def _min_available(self, pods: Sequence[Pod]) -> int:
        """Return the highest minAvailable that allows a disruption once the passing pods are gone."""
        return max(self._lasting_healthy(pods, self._snapshot.autoscaler_minimums) - 1, 0)

    def _lasting_healthy(self, pods: Sequence[Pod], minimums: Mapping[str, int]) -> int:
        """Count the healthy pods that do not finish, up to their workloads' replicas or `minimums`."""
        healthy = (pod for pod in self._lasting(pods) if is_healthy(pod, {}, self._snapshot.now))
        by_scale = Counter(map(self._owners.scale_of, healthy))
        return sum(
            min(number, scale[1], minimums.get(scale[0], number)) if scale else number
            for scale, number in by_scale.items()
        )

    def _narrower_selector(self, budget: PodDisruptionBudget, pods: Sequence[Pod]) -> Iterator[Remedy]:
        """Yield the exclusion of the pods that finish, if the budget then allows a disruption."""
        finishing = [pod for pod in pods if self._will_finish(pod)]
        others = [pod for pod in pods if not self._will_finish(pod)]
        have_scale = all(self._owners.kinds.controller_row(pod).has_replicas for pod in others)
        if finishing and have_scale and self._status(budget, others).disruptions_allowed:
            words = f"exclude {first_names(workloads_of(finishing))} from its selector"
            yield Remedy(field="selector", value=len(finishing), words=words)

    def _candidates(self, budget: PodDisruptionBudget, pods: Sequence[Pod]) -> Iterator[Remedy]:
        status = self._status(budget, pods)
        healthy, expected = status.current_healthy, status.expected_pods
        shortfall = status.desired_healthy + 1 - healthy  # one disruption needs one more than desired
        if shortfall <= 0:
            return  # the pods allow a disruption, so the status is stale
        yield from self._narrower_selector(budget, pods)
        lasting = min(healthy, self._lasting_healthy(pods, {}))
        is_count = isinstance(budget.spec.min_available, int)
        if shortfall <= expected - healthy:
            yield self._recovery(pods, shortfall, expected - healthy, healthy - lasting if is_count else 0)
        if budget.spec.max_unavailable is not None:
            value = expected - healthy + 1
            # During a rollout, the surplus pods can make up for unready ones.
            value = max(value, self._status(budget, self._lasting(pods)).expected_pods - lasting + 1)
            yield Remedy(field="maxUnavailable", value=value, words=f"maxUnavailable {value}")
        elif budget.spec.min_available is not None and healthy:
            value = min(self._min_available(pods), healthy - 1)
            yield Remedy(field="minAvailable", value=value, words=f"minAvailable {value}")
            if is_count and healthy == expected:
                workload, replicas = self.workload_to_scale(budget) or ("", expected)
                value, suffix = replicas + shortfall, "" if replicas == expected else f" of {workload}"
                yield Remedy(field="replicas", value=value, words=f"{value} replicas{suffix}")

    def _recovery(self, pods: Sequence[Pod], shortfall: int, unhealthy: int, passing: int) -> Remedy:
        """Return how many pods must recover, also to make up for the `passing` ones if there are enough."""
        lasts = shortfall + passing <= unhealthy
        number = shortfall + passing if lasts else shortfall
        words = f"{'1 pod' if number == 1 else f'{number} pods'} healthy again"
        hosts = {pod.spec.node_name or "" for pod in pods if not is_healthy(pod, {}, self._snapshot.now)}
        if down := sorted(hosts & self._down.keys()):
            words += f" (on a node that is down: {first_names(down)})"
        if not lasts:
            words += " (only until a Job or rollout ends)"
        return Remedy(field="healthy", value=number, words=words)
