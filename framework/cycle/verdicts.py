"""Special values of `rejected_by`, the array with the index of the filter that rejected each node."""

from typing import Final

PASSED: Final = -1
"""The node passed every filter."""
OUTSIDE: Final = -2
"""The node was not filtered, because the pod's node affinity names other nodes."""
