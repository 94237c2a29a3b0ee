"""The exact message of a failed scheduling attempt.

Source: kube-scheduler 1.34.1 framework/types.go (FitError).
"""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from .status import Status

NO_NODES: Final = "no nodes available to schedule pods"


def fit_error(
    n_nodes: int, statuses: Iterable[Status], *, pre_filter: Status | None = None, post_filter: str = ""
) -> str:
    """Return the message for a pod that fits no node.

    Parameters
    ----------
    n_nodes : int
        All nodes of the cluster.
    statuses : iterable of Status
        One for each rejected node, or a `Counter` of them. Entries are sorted as plain strings.
    pre_filter : Status, optional
        PreFilter's rejection; its message replaces the counts.
    post_filter : str
        The message that PostFilter added.
    """
    text = f"0/{n_nodes} nodes are available:"
    if pre_filter is not None:
        text += f" {pre_filter.message}."
    else:
        counts: Counter[str] = Counter()
        for status, nodes in Counter(statuses).items():
            for reason in status.reasons:
                counts[reason] += nodes
        if counts:
            text += " " + ", ".join(sorted(f"{count} {reason}" for reason, count in counts.items())) + "."
    return f"{text} {post_filter}" if post_filter else text
