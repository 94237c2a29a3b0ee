"""Work that pods share does not change their root causes."""

import pytest
from support.generators.devices import tiny_devices
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes

from kubestow.diagnosis.causes.grouping import root_causes
from kubestow.diagnosis.causes.root_cause import root_cause
from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State


@pytest.mark.parametrize("family", [tiny, tiny_devices, tiny_volumes])
def test_causes_of_all_pods_equal_those_found_with_empty_caches(family):
    for snapshot in map(family, range(12)):
        cluster = build_cluster(snapshot)
        for i, cause in root_causes(State.initial(cluster), cluster.pending).items():
            fresh = build_cluster(snapshot)
            assert cause == root_cause(fresh, State.initial(fresh), i)
