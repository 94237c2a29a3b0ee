"""The `--prefer` objectives for the last tier: one module each, registered here."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

from ..family import Preference
from . import pack, scores, spread

if TYPE_CHECKING:
    from collections.abc import Mapping

PREFERENCES: Mapping[str, Preference] = MappingProxyType(
    {
        "scores": Preference(scores.encode, scores.couplings),
        "pack": Preference(pack.encode),
        "spread": Preference(spread.encode),
    }
)
