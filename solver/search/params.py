"""Thresholds and time shares of the search; docs/algorithms.md describes the steps."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ..columns.params import DEFAULT as COLUMNS
from ..columns.params import ColumnParams
from ..departures.params import DEFAULT as DEPARTURES
from ..departures.params import DepartureParams
from ..lns.params import DEFAULT as LNS
from ..lns.params import LnsParams
from ..packing.params import DEFAULT as PACKING
from ..packing.params import PackingParams


@dataclass(frozen=True, kw_only=True)
class SearchParams:
    """A share is of the time left when its step begins. A limit is in seconds."""

    small_model: int = 1_200  # variables up to which one weighted sum is cheaper than a search per tier
    huge_model: int = 60_000  # variables beyond which CP-SAT finds nothing in the whole model
    most_modelled: int = 500_000  # pod and device decisions beyond which a model takes gigabytes
    few_nodes: int = 4  # nodes up to which a neighbourhood is the whole model
    local_share: float = 0.7  # 0 turns local search off
    construction_share: float = 0.1
    scarcity: float = 4  # a resource's weight is this power of demand over free capacity
    share_out_share: float = 0.85  # column generation for shared devices; a model after it seldom pays
    fill_types_share: float = 0.85  # column generation without devices
    share_out_alone: float = 0.95  # for shared devices if no model follows
    filling_share: float = 0.5  # of these, for filling nodes if pods have other constraints too
    quota_share: float = 0.5  # of the rest, for choosing the pods of each zone
    domain_share: float = 0.5  # the relaxation of pod groups to domains
    whole_domain_share: float = 0.8  # the same if all pods are in groups
    alternative_share: float = 0.6  # of that, for each of several alternative models
    domain_workers: int = 8  # the CP-SAT strategy that finds the proof varies
    large_domain_model: int = 1_500  # variables from which presolve would take most of the time
    first_domain_try: float = 1.5  # seconds until a restart with another seed; doubled each time
    domain_rounds: int = 20  # rounds of no-good cuts
    domain_limit: float = 2.0  # for placing the pods of one domain
    min_domain_limit: float = 0.1
    tier_share: float = 0.6  # for a tier with open tiers below it
    order_reserve_share: float = 0.08  # of the whole limit, kept for ordering the last solution
    max_order_reserve: float = 5.0
    quick_share: float = 0.1  # for one worker on a small model
    relaxation_share: float = 0.2
    subset_share: float = 0.3  # for the exact model of a few classes
    relaxation_reserve: float = 2.0  # overrun of the LP solver, as a multiple of the time to read the model
    sums_limit: float = 5.0  # for the aggregate relaxation
    last_sums_limit: float = 1.0  # for bounding the tiers that are open at the end
    last_sums_share: float = 0.02
    last_classes_share: float = 0.5  # classes are built even after the deadline: every bound needs them
    least_last_classes: float = 0.25
    departures_limit: float = 5.0
    departures_share: float = 0.6
    least_last_sums: float = 0.1
    node_count_share: float = 0.5
    packing_share: float = 0.4
    first_lns_share: float = 0.2  # early neighbourhood search, which often makes later phases needless
    first_lns_seconds: float = 1.0
    small_lns_share: float = 0.8
    large_whole_share: float = 0.2  # for CP-SAT on a whole large model
    decode_seconds: float = 0.5  # least time between two decodings in neighbourhood search
    decode_factor: float = 5  # the same as a multiple of the last decoding
    departures: DepartureParams = DEPARTURES
    lns: LnsParams = LNS
    packing: PackingParams = PACKING
    columns: ColumnParams = COLUMNS

    @property
    def medium_model(self) -> int:
        """Variables up to which the model is tried before a long local search."""
        return 5 * self.small_model

    def last_sums(self, seconds: float) -> float:
        """Return the seconds for the final aggregate bounds of a round that lasts `seconds`."""
        return max(self.least_last_sums, min(self.last_sums_limit, self.last_sums_share * seconds))

    def last_classes(self, seconds: float) -> float:
        """Return the minimum time for building classes after `seconds` have been spent."""
        return max(self.least_last_classes, self.last_classes_share * seconds)


DEFAULT: Final = SearchParams()


def default_params() -> SearchParams:
    """Return the default search parameters."""
    return DEFAULT
