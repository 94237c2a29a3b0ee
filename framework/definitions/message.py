"""The exact message of a failed scheduling attempt.

Source: kube-scheduler 1.34.1 framework/types.go (FitError).
"""

from collections.abc import Mapping
from typing import Final

from .status import Status

NO_NODES: Final = "no nodes available to schedule pods"


def fit_error(
    n_nodes: int, reasons: Mapping[str, int], *, pre_filter: Status | None = None, post_filter: str = ""
) -> str:
    """Return the message for a pod that fits no node.

    Parameters
    ----------
    n_nodes : int
        All nodes of the cluster.
    reasons : mapping
        The number of nodes with each reason. Entries are sorted as plain strings, and omitted if they are 0.
    pre_filter : Status, optional
        PreFilter's rejection; its message replaces the counts.
    post_filter : str
        The message that PostFilter added.
    """
    text = f"0/{n_nodes} nodes are available:"
    if pre_filter is not None:
        text += f" {pre_filter.message}."
    elif entries := sorted([f"{count} {reason}" for reason, count in reasons.items() if count]):
        text += f" {', '.join(entries)}."
    return f"{text} {post_filter}" if post_filter else text
