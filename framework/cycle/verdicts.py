"""Special verdicts of a node, other than the index of a rejecting filter."""

from typing import Final

PASSED: Final = -1
OUTSIDE: Final = -2
"""Not looked at: the pod names its nodes, and this is none of them."""
