"""On tiny rounds, every tier is proven and equals the exhaustive search's.

`SWEEPS` has one row for each combination of a generator and a configuration of the search.
"""

from dataclasses import dataclass, field, replace

import pytest
from hypothesis import given, settings
from support.assertions.plans import AMPLE_SECONDS, OPTIONS, check_optimal
from support.generators.devices import tiny_device_rounds, tiny_devices, tiny_mixed
from support.generators.eviction_limits import tiny_limit_rounds, tiny_limits
from support.generators.families import TINY, cluster_or_skip
from support.generators.group_trees import tiny_tree_rounds, tiny_trees
from support.generators.groups import tiny_group_rounds, tiny_groups
from support.generators.guards import tiny_guard_rounds, tiny_guards
from support.generators.list_attributes import list_attribute_seeds, tiny_list_attributes
from support.generators.packing import tiny_packing
from support.generators.partitions import tiny_partitions
from support.generators.profiles import tiny_gated, tiny_profiled
from support.generators.quotas import tiny_quotas
from support.generators.reclaiming import tiny_reclaims
from support.generators.rights import tiny_full_cards, tiny_full_racks
from support.generators.rounds import tiny, tiny_rounds
from support.generators.variants import (
    evicted_whole,
    group_preemption,
    on_1_34,
    on_1_38,
    preempting,
    terminating,
    weighted,
)
from support.generators.volumes import tiny_volume_rounds, tiny_volumes
from support.generators.whole_groups import (
    tiny_whole_rounds,
    tiny_whole_trees,
    tiny_wholes,
    tiny_wholes_in_trees,
)
from support.runners.search_params import cp_sat_not_first, set_search_parameters
from support.sweeps import few_or_all, seeds

from kubestow.solver.options import SolveOptions


@dataclass(frozen=True)
class Configuration:
    """Options, overrides of `SearchParams`, and whether the search may start with CP-SAT."""

    name: str
    options: SolveOptions = OPTIONS
    parameters: dict[str, int] = field(default_factory=dict)
    cp_sat_first: bool = True


LARGE_MODEL = {"small_model": 0}
DEFAULT = Configuration("default")
THREE_WORKERS = Configuration("three-workers", replace(OPTIONS, workers=3), cp_sat_first=False)
# These make the search treat a tiny round like a large one.
AS_LARGE = Configuration("as-large", parameters=LARGE_MODEL)
AS_LARGE_METERED = Configuration("as-large-metered", replace(OPTIONS, work_limit=AMPLE_SECONDS), LARGE_MODEL)
BOUNDS_FIRST = [
    Configuration("bounds-first", cp_sat_first=False),
    Configuration("bounds-first-as-large", parameters=LARGE_MODEL, cp_sat_first=False),
]
PREFERENCES = [Configuration(name, replace(OPTIONS, prefer=name)) for name in ("pack", "spread", "scores")]

# In three of these rounds, pod affinity leaves too many solutions without a valid order for a test's limit.
TREE_SEEDS = sorted({*seeds(few=30, full=60), *seeds(few=30, full=60, first=100)} - {15, 29, 125})
ON_1_38 = [on_1_38(each) for each in (tiny, tiny_guards, tiny_devices, tiny_groups, tiny_trees, tiny_wholes)]
WEIGHTED = [
    weighted(tiny, "cpu"),
    weighted(tiny_groups, "gangs"),
    *(weighted(each, "annotation:worth") for each in (tiny, tiny_groups, tiny_devices, tiny_packing)),
]
TERMINATING = [
    terminating(each)
    for each in (tiny, tiny_devices, tiny_mixed, tiny_groups, tiny_limits, tiny_volumes, tiny_wholes)
]
FULL = [tiny_full_cards, tiny_full_racks]
MAY_BE_UNSUPPORTED = (tiny_profiled, tiny_gated)

# (generator, configuration, seeds). A normal run takes `few` seeds, and `pytest --sweep` takes `full`.
SWEEPS = [
    (tiny, DEFAULT, seeds(few=120, full=600)),
    (tiny_guards, DEFAULT, seeds(few=40, full=200)),
    (tiny_limits, DEFAULT, seeds(few=75, full=150)),
    (tiny_quotas, DEFAULT, seeds(few=40, full=600)),
    (tiny_reclaims, DEFAULT, seeds(few=20, full=200)),
    (tiny_reclaims, AS_LARGE_METERED, seeds(few=5, full=60, first=1000)),
    (tiny_volumes, DEFAULT, seeds(few=90, full=250)),
    (tiny_profiled, DEFAULT, seeds(few=40, full=80)),
    (tiny_gated, DEFAULT, seeds(few=25, full=40)),
    (tiny_devices, DEFAULT, seeds(few=80, full=220)),
    (tiny_mixed, DEFAULT, seeds(few=40, full=80)),
    (tiny_partitions, DEFAULT, seeds(few=60, full=120)),
    (tiny_list_attributes, DEFAULT, list_attribute_seeds(few_or_all(25, 50))),
    (on_1_34(tiny_devices), DEFAULT, seeds(few=25, full=60, first=3000)),
    *((generator, DEFAULT, seeds(few=15, full=100, first=4000)) for generator in ON_1_38),
    *((generator, AS_LARGE_METERED, seeds(few=3, full=40, first=5000)) for generator in ON_1_38),
    (tiny_groups, DEFAULT, seeds(few=50, full=220)),
    (group_preemption(tiny_groups), DEFAULT, seeds(few=15, full=40, first=2000)),
    (evicted_whole(tiny_groups), DEFAULT, seeds(few=15, full=40)),
    (tiny_trees, DEFAULT, TREE_SEEDS),
    (tiny_wholes, DEFAULT, seeds(few=100, full=300)),
    (tiny_wholes_in_trees, DEFAULT, seeds(few=30, full=80)),
    (tiny_whole_trees, DEFAULT, seeds(few=30, full=80)),
    (preempting(tiny), DEFAULT, range(80)),
    *((generator, DEFAULT, seeds(few=2, full=60)) for generator in TERMINATING),
    *((generator, DEFAULT, seeds(few=20, full=150)) for generator in FULL),
    *((generator, AS_LARGE_METERED, seeds(few=5, full=40, first=1000)) for generator in FULL),
    # Weighted rounds take even seeds in one configuration and odd seeds in the other.
    *((generator, DEFAULT, seeds(few=3, full=58, first=2)[::2]) for generator in WEIGHTED),
    *((generator, AS_LARGE, seeds(few=4, full=59, first=1)[::2]) for generator in WEIGHTED),
    *((generator, AS_LARGE_METERED, seeds(few=3, full=200, first=50000)) for generator in TINY),
    (tiny_volumes, AS_LARGE_METERED, [50088]),  # a host port on all addresses, and on one
    (tiny, THREE_WORKERS, seeds(few=15, full=40)),
    *((tiny, configuration, seeds(few=25, full=120)) for configuration in PREFERENCES),
    *((tiny_wholes, configuration, range(30, 38)) for configuration in PREFERENCES),
    *((tiny, configuration, seeds(few=20, full=60, first=7000)) for configuration in BOUNDS_FIRST),
    *((tiny_groups, configuration, seeds(few=10, full=25, first=7000)) for configuration in BOUNDS_FIRST),
    *((tiny_devices, configuration, seeds(few=10, full=25, first=7000)) for configuration in BOUNDS_FIRST),
    *((tiny_mixed, configuration, seeds(few=8, full=15, first=7000)) for configuration in BOUNDS_FIRST),
]

# name -> (a Hypothesis strategy for rounds, its number of examples)
STRATEGIES = {
    "basic": (tiny_rounds, few_or_all(40, 100)),
    "guards": (tiny_guard_rounds, few_or_all(20, 60)),
    "limits": (tiny_limit_rounds, few_or_all(15, 30)),
    "volumes": (tiny_volume_rounds, few_or_all(20, 50)),
    "devices": (tiny_device_rounds, few_or_all(15, 30)),
    "groups": (tiny_group_rounds, few_or_all(15, 30)),
    "trees": (tiny_tree_rounds, few_or_all(8, 15)),
    "wholes": (tiny_whole_rounds, few_or_all(15, 30)),
}


@pytest.mark.quick
@pytest.mark.parametrize(
    "generator, configuration, seed",
    [
        pytest.param(generator, configuration, seed, id=f"{generator.__name__}-{configuration.name}-{seed}")
        for generator, configuration, row_seeds in SWEEPS
        for seed in row_seeds
    ],
)
def test_plan_of_seeded_round_equals_exhaustive_search(generator, configuration, seed, monkeypatch):
    snapshot = generator(seed)
    if generator in MAY_BE_UNSUPPORTED:
        cluster_or_skip(snapshot)
    if not configuration.cp_sat_first:
        cp_sat_not_first(monkeypatch)
    if configuration.parameters:
        set_search_parameters(monkeypatch, **configuration.parameters)
    check_optimal(snapshot, configuration.options)


@pytest.mark.slow
@pytest.mark.parametrize("strategy, examples", STRATEGIES.values(), ids=STRATEGIES)
def test_plan_of_hypothesis_round_equals_exhaustive_search(strategy, examples):
    @settings(max_examples=examples)
    @given(snapshot=strategy)
    def check(snapshot):
        check_optimal(snapshot)

    check()
