"""The state of a node that a plan assumes, which is checked again before the plan is applied."""

from .plan_model import PlanModel


class NodePrecondition(PlanModel):
    """A node as the planner saw it. The script of `apply-plan` refuses a node that changed for the worse.

    Attributes
    ----------
    pods : tuple of str
        The uids of its pods.
    target : bool
        Whether the plan places pods on it. The remaining fields apply to targets only.
    new : bool
        Whether the node has to be bought first.
    taints : tuple of str
        Each as `key=value:effect`.
    labels : dict
        The labels that the placed pods' constraints refer to.
    allocatable : dict
        In cores, bytes or pieces.
    """

    node: str
    pods: tuple[str, ...] = ()
    target: bool = True
    new: bool = False
    cordoned: bool = False
    taints: tuple[str, ...] = ()
    labels: dict[str, str] = {}
    allocatable: dict[str, float] = {}
