"""What an input lacks of a whole cluster. `instances.completeness` finds it, and results state it."""

from typing import Final, Literal, NamedTuple

from .kubernetes.eviction_webhooks import ADMISSION_KINDS
from .kubernetes.pod_creators import is_pod_creator

GapKind = Literal["nodes", "pods", "storage", "budgets", "webhooks", "objects", "future-pods"]
"""What is missing, and so which answers may change:

- `nodes`: Nodes. Any answer.
- `pods`: pods that exist in the cluster. Any answer except that a given pod does not fit.
- `storage`: the claims or volumes that running pods use. Answers about pods with claims.
- `budgets`: PodDisruptionBudgets. Answers that evict pods.
- `webhooks`: admission webhooks and policies. Answers that use the Eviction API.
- `objects`: objects that could not be read, such as those of a misspelt kind. Any answer.
- `future-pods`: pods that some objects will create. Answers that remove nodes.
"""

PARTIAL_DUMP: Final = "partial-dump"
"""The name by which `--assume-harmless` accepts an incomplete dump."""

_GAPS_BY_KIND: Final[dict[str, GapKind]] = {
    "PodDisruptionBudget": "budgets",
    "PersistentVolume": "storage",
    "PersistentVolumeClaim": "storage",
    **dict.fromkeys(ADMISSION_KINDS, "webhooks"),
}


class InputGap(NamedTuple):
    """Something that the input lacks.

    Attributes
    ----------
    kind : GapKind
    cause : str
        The evidence and the remedy, for a result's conditions.
    name : str
        The name by which the user can declare it harmless.
    """

    kind: GapKind
    cause: str
    name: str = PARTIAL_DUMP


def gap_of_unlisted(kind: str, group: str) -> GapKind | None:
    """Return the gap that an unlisted kind leaves; None if it concerns single pods (`ecosystem.rules`)."""
    if is_pod_creator(kind, group):
        return "future-pods"
    return _GAPS_BY_KIND.get(kind)


def unlisted_cause(kind: str) -> str:
    """Return the cause of the condition for a kind that could not be listed."""
    return f"{kind} objects could not be listed; allow that in your ClusterRole (docs/live.md)"
