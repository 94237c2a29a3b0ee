"""NodeName: a pod waits for the node that it names.

Source: kube-scheduler 1.34.1 plugins/nodename.
"""

from typing import ClassVar

from ..definitions import names
from ..events.events import NODE_ADD
from .base import HintPlugin, Registration


class NodeName(HintPlugin):
    """Requeues its pods whenever a node is added."""

    name: ClassVar[str] = names.NODE_NAME

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register added nodes."""
        return (Registration(NODE_ADD),)
