"""How a `Walk` adapts its effort on one tier to its gains. `walk` explains the terms."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ..arrays.model import Assignment

# Repair steps without a gain after which an insertion fails: at first, in a quick search, and at most.
FIRST_PATIENCE: Final = 16
QUICK_PATIENCE: Final = 64
_MAX_PATIENCE: Final = 8_192
# The steps of chains per step of insertion stay above the usual number divided by the range, and below the
# maximum.
_CHAIN_RANGE: Final = 5
_MAX_CHAIN_RATIO: Final = 8.0


@dataclass
class Effort:
    """How hard a tier is searched now.

    `chain_ratio` is the steps of ejection chains per step of insertion, and tends to the `usual_ratio`.
    `plateau` holds the costs and the assignment at which the last search ended; the next one resumes there if
    the costs are still the best. Whether that one `anneals` changes after each search without a gain.
    """

    usual_ratio: float
    chain_ratio: float = 0.5
    patience: int = FIRST_PATIENCE
    fruitless_passes: int = 0
    plateau: tuple[tuple[int, ...], Assignment] | None = None
    anneals: bool = False

    def favour_better_operator(self, insertion_gain: int, chain_gain: int) -> None:
        """Double the chains' steps if they gained more per step than insertions, and else halve them."""
        factor = 2 if chain_gain > self.chain_ratio * insertion_gain else 0.5
        self.chain_ratio = min(
            max(factor * self.chain_ratio, self.usual_ratio / _CHAIN_RANGE), _MAX_CHAIN_RATIO
        )

    def escalate(self, *, quick: bool) -> bool:
        """Choose the patience after a fruitless pass; return False once a `quick` search has run out of it.

        A full search follows Luby's sequence, which gives each patience about the same time.
        """
        self.chain_ratio = self.usual_ratio * (self.chain_ratio / self.usual_ratio) ** 0.8
        self.fruitless_passes += 1
        if quick:
            self.patience *= 2
            return self.patience <= QUICK_PATIENCE
        self.patience = min(QUICK_PATIENCE * _luby(self.fruitless_passes), _MAX_PATIENCE)
        return True


def _luby(position: int) -> int:
    """Return a term of the sequence 1, 1, 2, 1, 1, 2, 4, 1, ..., counted from 1 (Luby et al., 1993)."""
    power = 1 << (position.bit_length() - 1)
    return power if position == 2 * power - 1 else _luby(position - power + 1)
