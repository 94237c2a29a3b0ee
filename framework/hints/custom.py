"""Register events by name, with hint functions that return a plain truth value (KEP-4247)."""

import inspect
from annotationlib import Format
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from ...models.crash_sites import crash_message
from ...models.errors import ExtensionError
from ...models.kubernetes.pod import Pod
from ..events.events import Action, ClusterEvent, Resource, action_names
from .base import HintError, QueueingHint, Registration

_RESOURCES: Final = {resource.value.rpartition("/")[2]: resource for resource in Resource}
_ACTIONS: Final = {
    **{name: action for action in (*Action, Action.UPDATE) for name in action_names(action)},
    "All": Action.ALL,
}


def on(resource: str, action: str, hint: Callable[[Pod, Any, Any], object] | None = None) -> Registration:
    """Register an event, in `HintPlugin.events_to_register`.

    Parameters
    ----------
    resource : str
        A kind such as `Node`; `AssignedPod` or `UnschedulablePod`; or `Time`.
    action : str
        `Add`, `Delete`, `Update`, a specific update such as `UpdateNodeLabel`, or several joined by `|`.
    hint : callable, optional
        Takes the rejected pod and the old and new object, and returns whether to retry the pod. Without it,
        or if it raises, the pod is retried.
    """
    if resource not in _RESOURCES:
        raise ExtensionError(f"unknown resource {resource!r}; choose from {', '.join(_RESOURCES)}")
    actions = Action(0)
    for name in action.split("|"):
        if name not in _ACTIONS:
            raise ExtensionError(f"unknown action {name!r}; choose from {', '.join(_ACTIONS)}")
        actions |= _ACTIONS[name]
    event = ClusterEvent(_RESOURCES[resource], actions)
    if hint is None:
        return Registration(event)
    try:
        with suppress(ValueError):  # some built-in functions have no signature
            inspect.signature(hint, annotation_format=Format.STRING).bind(None, None, None)
    except TypeError:
        raise ExtensionError(f"the hint for {resource} must be a function of (pod, old, new)") from None

    def evaluate(pod: Pod, old: Any, new: Any) -> QueueingHint:
        try:
            answer = hint(pod, old, new)
            return answer if isinstance(answer, QueueingHint) else QueueingHint(bool(answer), "a custom hint")
        except Exception as error:
            raise HintError(crash_message(error)) from error

    return Registration(event, evaluate)
