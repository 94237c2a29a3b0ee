"""SchedulingGates: a pod with scheduling gates stays out of the active queue.

Source: kube-scheduler 1.34.1 plugins/schedulinggates.
"""

from ...models.kubernetes.pod import Pod


def gates_message(pod: Pod) -> str:
    """Return why a gated pod waits: PreEnqueue's reason, UnschedulableAndUnresolvable."""
    gates = " ".join(gate.name for gate in pod.spec.scheduling_gates)
    message = f"waiting for scheduling gates: [{gates}]"
    if pod.spec.queueing and pod.spec.queueing.held:  # why a queueing system holds the pod back
        message += f": {pod.spec.queueing.held}"
    return message
