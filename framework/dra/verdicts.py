"""The allocator's verdicts on a node.

They are also the verdicts of the DynamicResources filter, which reserves 2 for its own (`_ELSEWHERE`) and
lists the status code of each in `DynamicResources.codes`.
"""

from typing import Final

FITS: Final = 0
NO_FIT: Final = 1
TIMEOUT: Final = 3
ERROR: Final = 4
INVALID_POOL: Final = 5
"""No allocation was found, and some of the node's pools are invalid."""
