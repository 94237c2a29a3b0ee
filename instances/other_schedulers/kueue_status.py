"""Choose the status condition that says why a Kueue Workload waits."""

from ...models.kubernetes.kueue import KueueWorkload
from ...models.kubernetes.pod import Pod
from .translation import Translation


def record_reason(translation: Translation, workload: KueueWorkload, pods: list[Pod]) -> None:
    """Record what a Workload reports, without conditions from before `spec.active` last changed."""
    conditions = workload.status.conditions
    deactivations = [
        each
        for each in conditions
        if each.type == "DeactivationTarget" or (each.message or "").startswith("The workload is deactivated")
    ]
    if workload.spec.active:
        translation.record_waiting_reason(workload, (c for c in conditions if c not in deactivations), pods)
        return
    # These two hold the cause, such as a timeout. The others may only say that it is deactivated.
    causes = [c for c in deactivations if c.type in ("Evicted", "DeactivationTarget") and c.status == "True"]
    if message := next((c.message for c in causes if c.message), ""):
        translation.record_status(workload, message, pods)
    else:
        translation.record_waiting_reason(workload, deactivations, pods)
