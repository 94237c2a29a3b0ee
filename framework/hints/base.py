"""A plugin's interface to the scheduling queue: its registered events and their hint functions.

A *hint function* decides whether one event may make one rejected pod schedulable. It returns `queue(why)` to
retry the pod or `skip(why)` to leave it waiting. Each plugin subclasses `HintPlugin`.

Source: KEP-4247; kube-scheduler 1.34.1 framework/interface.go (EnqueueExtensions).
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any, ClassVar, Final, NamedTuple

from ...models.kubernetes.config import PluginArgs
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.pod import Pod
from ..events.events import ClusterEvent
from ..events.objects import ObjectStore


class QueueingHint(NamedTuple):
    """The result of a hint function: whether an event justifies a new attempt, and why."""

    queue: bool
    why: str

    @property
    def text(self) -> str:
        """Upstream's spelling."""
        return "Queue" if self.queue else "QueueSkip"


class HintError(Exception):
    """A hint function failed; the queue then retries the pod."""


HintFunction = Callable[[Pod, Any, Any], QueueingHint]
"""Maps a pending pod and the old and new object (or None) to a hint; may raise `HintError`."""


@dataclass(frozen=True, slots=True)
class Registration:
    """An event that a plugin registers.

    Attributes
    ----------
    event : ClusterEvent
        One resource; its action may combine several.
    function : HintFunction or None
        The hint; None requeues the pod on every such event.
    automatic : bool
        Whether the scheduler added it by itself.
    concerns : callable or None
        Selects the pending pods that the event can affect; None for all.
        The hint returns QueueSkip for the others.
    """

    event: ClusterEvent
    function: HintFunction | None = None
    automatic: bool = False
    concerns: Callable[[Pod], bool] | None = None


class HintPlugin:
    """The part of a plugin that the scheduling queue calls.

    Parameters
    ----------
    objects : ObjectStore
        The objects that the plugin's listers see; they change over time.
    gates : FeatureGates
    args : PluginArgs
        The plugin's arguments in the profile.
    """

    name: ClassVar[str]

    def __init__(self, objects: ObjectStore, gates: FeatureGates, args: PluginArgs) -> None:
        self.objects = objects
        self.gates = gates
        self.args = args

    def events_to_register(self) -> tuple[Registration, ...]:
        """Return the events that may end a rejection by this plugin."""
        raise NotImplementedError

    def traits(self, pod: Pod) -> Hashable:
        """Return the fields of a pending pod that the hint functions read.

        The queue evaluates a hint once for all pending pods with equal traits. The result for an update of
        the pending pod itself may depend on more than its traits. A custom plugin that does not override
        this is evaluated for each pod.
        """
        return ()


ALWAYS: Final = QueueingHint(True, "every event of this type requeues the pod")


def ask(function: HintFunction | None, pod: Pod, old: Any, new: Any) -> tuple[QueueingHint, bool]:
    """Ask a hint function about an event.

    Returns
    -------
    QueueingHint
        Queue if there is no function, or if the function fails.
    bool
        Whether the function failed.
    """
    if function is None:
        return ALWAYS, False
    try:
        return function(pod, old, new), False
    except HintError as error:
        return QueueingHint(True, f"the hint failed: {error}"), True


def queue(why: str) -> QueueingHint:
    """Return the hint that a new attempt may succeed."""
    return QueueingHint(True, why)


def skip(why: str) -> QueueingHint:
    """Return the hint that the event changes nothing for the pod."""
    return QueueingHint(False, why)


def held_a_node(pod: Pod) -> bool:
    """Whether a pod was assigned or nominated to a node."""
    return bool(pod.spec.node_name or pod.status.nominated_node_name)


def claim_of(pod: Pod, volume: str) -> str:
    """Return the name of the claim that is created for a pod's ephemeral volume."""
    return f"{pod.name}-{volume}"
