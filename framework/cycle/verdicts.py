"""Special verdicts of a node, other than the index of a rejecting filter."""

from typing import Final

PASSED: Final = -1
OUTSIDE: Final = -2
"""Not considered: the pod names its nodes, and this is not one of them."""
