"""The allocator's verdicts on a node.

They are also the verdicts of the DynamicResources filter, which reserves 2 for its own (`_ELSEWHERE`) and
lists the status code of each in `DynamicResources.codes`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from .allocation import Pick
    from .selection import AllocatorError

FITS: Final = 0
NO_FIT: Final = 1
TIMEOUT: Final = 3
ERROR: Final = 4
INVALID_POOL: Final = 5
"""No allocation was found, and some of the node's pools are invalid."""


class AllocatorResult(NamedTuple):
    """The allocator's result on one node.

    Attributes
    ----------
    verdict : int
        `FITS`, `NO_FIT`, `TIMEOUT`, `ERROR` or `INVALID_POOL`.
    picks : tuple of tuple of Pick
        The devices of each claim, if they fit.
    claim : int
        The index of the claim that caused the error.
    error : AllocatorError or None
        The error.
    """

    verdict: int
    picks: tuple[tuple[Pick, ...], ...] = ()
    claim: int = 0
    error: AllocatorError | None = None
