"""The part of a drain, rebalance or consolidation answer that `apply-plan` needs besides the steps."""

from __future__ import annotations

from typing import ClassVar

from ..moves import RecordedMoveOptions
from ..node_precondition import NodePrecondition
from ..plan_model import DocumentModel, PlanModel


class InvolvedPod(PlanModel):
    """A pod that the steps evict, place or wait for, or a pending sibling of a pod that they place.

    Attributes
    ----------
    node : str
        Empty for a pending pod.
    owner : str
        Its controller as `Kind/name`; empty if it has none.
    replacement : str
        The name that the steps use for its replacement; empty if it does not move.
    ordinal : int or None
        Its ordinal, if its StatefulSet creates pods in order.
    grouped : bool
        Whether it belongs to a pod group, whose members may be bound only together.
    devices : bool
        Whether it uses ResourceClaims.
    blocked : bool
        Whether its PodDisruptionBudget or its operator may refuse its eviction at first.
    needs_admission : bool
        Whether its gang system has to admit it before it is bound or moved.
    restarts : bool
        Whether its controller deletes it as soon as another pod of its group is evicted.
    requests : dict
        The requests of the pod that is bound, in cores, bytes or counts.
    """

    pod: str
    uid: str = ""
    node: str = ""
    owner: str = ""
    replacement: str = ""
    ordinal: int | None = None
    grouped: bool = False
    devices: bool = False
    blocked: bool = False
    needs_admission: bool = False
    restarts: bool = False
    requests: dict[str, float] = {}

    def __hash__(self) -> int:
        return hash(self.pod)


class BlockedBinding(PlanModel):
    """A binding of `pod` to `node` that is possible only once the pods in `by` are gone."""

    pod: str
    node: str
    by: tuple[str, ...]


class Execution(PlanModel):
    """The information that `apply-plan` needs to apply the moves of an answer.

    *Steering* means making kube-scheduler put each replacement on its planned node (docs/apply.md).

    Attributes
    ----------
    needs_steering : bool
        Whether the moves miss their goal if kube-scheduler places the replacements by itself.
    reason : str
        What happens without steering, according to a replay with the greedy baseline.
    command : str
        The command that prints the script; empty if there is a `refusal`.
    refusal : str
        Why `apply-plan` does not accept the answer.
    cordons_suffice : bool
        Whether the moves can also be steered by cordons, one pod at a time.
    contested : bool
        Whether pending pods that cannot be gated compete for the capacity that evictions free.
    emptied : tuple of str
        Nodes that are cordoned first, and end empty and cordoned.
    outages : tuple of str or None
        Workloads that have no ready replica at some step; None if not recorded.
    stopped : tuple of InvolvedPod
        Pods that stop with their drained node and get no replacement, such as Longhorn's instance managers.
        They are evicted last, once their operator allows it.
    unsteered : dict
        Controllers (`namespace/Kind/name`) whose replacements need no steering. Each has a list of nodes, at
        least one of which always has capacity for them.
    node_count : int
        The nodes of the cluster, including bought ones.
    related : dict
        For each controller, the controllers whose pods must be bound in the planned order with its pods.
    blocked : tuple of BlockedBinding or None
        The bindings that wait for evictions; unrelated to `InvolvedPod.blocked`. If None, every
        binding waits for its whole batch.
    """

    is_instruction = True
    needs_steering: bool
    reason: str
    command: str
    cordons_suffice: bool
    contested: bool
    emptied: tuple[str, ...]
    pods: tuple[InvolvedPod, ...]
    nodes: tuple[NodePrecondition, ...]
    refusal: str = ""
    outages: tuple[str, ...] | None = None
    stopped: tuple[InvolvedPod, ...] = ()
    unsteered: dict[str, tuple[str, ...]] = {}
    node_count: int = 0
    related: dict[str, tuple[str, ...]] = {}
    blocked: tuple[BlockedBinding, ...] | None = None


class MoveAnswer(DocumentModel):
    """An answer that moves running pods. `execution` is omitted if there is nothing to apply.

    `omitted_steps` are the optional steps for which the time limit left no time. `move_options` decided
    which pods could move; a stored answer may lack them.
    """

    execution: Execution | None = None
    omitted_steps: tuple[str, ...] = ()
    move_options: RecordedMoveOptions | None = None

    omitted_if_empty: ClassVar[tuple[str, ...]] = ("execution", "omitted_steps", "move_options")
