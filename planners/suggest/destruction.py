"""Recognise the changes that destroy work or data, or stop the running pods of a workload.

Sources: Kubernetes, "Force Delete StatefulSet Pods"; pkg/apis/batch/validation (a Job's immutable template).
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.fix_ranking import JOB_RESTARTS, RECREATE_OUTAGE
from ...models.inputs.step_costs import TOLERATION
from ...models.kubernetes.controllers import Deployment
from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.owners import Owners, active_pods, is_active, owner_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot
    from .step import Step, StepInputs


def may_still_run(owners: Owners, pod: Pod) -> bool:
    """Whether a forced deletion is unsafe: the pod has a volume, or its replacement must await its end."""
    has_volume = any(volume.persistent_volume_claim for volume in pod.spec.volumes)
    return has_volume or (owners.replaces_after_termination(pod) and not is_daemon(pod))


def template_edit_loss(snapshot: Snapshot, pod: Pod) -> tuple[str | None, frozenset[str]]:
    """Return the consequence of editing a pending pod's template, and the pods whose work that ends."""
    owners = Owners(snapshot)
    top = owners.top(pod)
    if isinstance(top, Deployment) and top.spec.strategy.type == "Recreate":
        is_running = any(each.spec.node_name for each in active_pods(snapshot, top))
        return RECREATE_OUTAGE if is_running else None, frozenset()
    if pod.metadata.controller is None or owners.kinds.controller_row(pod).template_edit != "rejected":
        return None, frozenset()
    job = next((each for each in snapshot.jobs if (each.kind, each.key) == owner_key(pod)), None)
    if job and any(owner.kind == "CronJob" for owner in job.metadata.owner_references):
        return None, frozenset()  # only its later Jobs are changed
    started = [each for each in snapshot.pods if each.spec.node_name and owner_key(each) == owner_key(pod)]
    running = frozenset(each.key for each in started if is_active(each))
    has_finished_work = any(each.status.phase == "Succeeded" for each in started) or (
        job and job.status.succeeded
    )
    return JOB_RESTARTS if running or has_finished_work else None, running


class TemplateEdits:
    """The effect on their workloads of the steps that edit the subject's pods."""

    def __init__(self, inputs: StepInputs) -> None:
        pods = {owner_key(info.pod): info.pod for info in inputs.subject.infos}.values()
        effects = [template_edit_loss(inputs.snapshot, pod) for pod in pods]
        self._loss = next((loss for loss, _ in effects if loss), None)
        self._kills_protected = any(killed & inputs.protected for _, killed in effects)

    def judged(self, steps: Iterable[Step]) -> Iterator[Step]:
        """Add that effect to each step's drawback, and omit the steps that would kill a protected pod."""
        for step in steps:
            is_in_place = step.kind == TOLERATION and self._loss == JOB_RESTARTS  # added to the pod itself
            if self._loss is None or is_in_place:
                yield step
            elif not self._kills_protected:
                yield replace(step, drawback=", and ".join(filter(None, (step.loss, self._loss))))
