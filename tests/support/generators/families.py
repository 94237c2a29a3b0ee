"""The generators of tiny rounds, one for each constraint family."""

import pytest

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.supported import unsupported
from support.generators.device_shares import tiny_common_claims, tiny_coupled_shares, tiny_shares
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.eviction_limits import tiny_limits
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_equivalent_gangs, tiny_groups
from support.generators.guards import tiny_guards
from support.generators.packing import tiny_packing
from support.generators.profiles import tiny_profiled
from support.generators.quotas import tiny_quotas
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes
from support.generators.whole_groups import tiny_wholes

TINY = (
    tiny,
    tiny_guards,
    tiny_groups,
    tiny_devices,
    tiny_mixed,
    tiny_volumes,
    tiny_wholes,
    tiny_trees,
    tiny_limits,
    tiny_profiled,
    tiny_packing,
    tiny_shares,
    tiny_coupled_shares,
    tiny_quotas,
    tiny_equivalent_gangs,
    tiny_common_claims,
)


def cluster_or_skip(snapshot):
    """Index a round; skip the test if `solve` would refuse it."""
    cluster = build_cluster(snapshot)
    if any(unsupported(cluster)):
        pytest.skip("the profile is refused")
    return cluster
