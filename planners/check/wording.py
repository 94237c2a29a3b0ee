"""Rule texts in answers that version 0.1 stored. The text is part of a rule's identity."""

from typing import Final

_REWORDED: Final = {
    "has devices that only some nodes reach": "is allocated devices on specific nodes",
    "does not tolerate every taint of devices": "does not tolerate some device taints",
    "evictions against a budget": "PodDisruptionBudget violations",
    "that asks for nothing": "with no requirements",
    "which no profile of the configuration has": "which matches no scheduler profile",
    "of which no member is tried": "which is not ready for scheduling",
    "a pod takes one of its node's slots": "the node's pod limit",
    "is a disk that is named directly": "is an inline disk",
    "is reached from some nodes only": "is restricted to specific nodes",
    "nodes attach so many volumes of driver": "volume attachment limit of driver",
    " and no more": "",
    "it is being deleted and still holds what it had": "resources held by terminating pods",
    "they are being deleted and still hold what they had": "resources held by terminating pods",
}


def current_wording(text: str) -> str:
    """Return a stored rule text as `explain --why` writes it now."""
    for old, new in _REWORDED.items():
        text = text.replace(old, new)
    return text
