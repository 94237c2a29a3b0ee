"""The entry point of the `fleet` family."""

from typing import Final

from ..base_round import Manifest
from .batch import build_batch
from .builder import FleetBuilder
from .ml import build_ml
from .saas import build_saas
from .stateful import build_stateful

SHAPES: Final = {"ml": build_ml, "saas": build_saas, "batch": build_batch, "stateful": build_stateful}


def fleet(seed: int, *, nodes: int, shape: str) -> list[Manifest]:
    """Generate a cluster in which an incident or a burst of demand has left pods pending."""
    builder = FleetBuilder(seed)
    SHAPES[shape](builder, nodes)
    return builder.objects.items
