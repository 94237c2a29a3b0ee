"""The allocator of 1.36.2 loses counters while it backtracks. That affects greedy, but not optimal plans."""

import pytest
from support.assertions.plans import failure_report, solve_and_replay
from support.builders.core import cluster
from support.generators.partitions import partitioned_objects
from support.runners.filters import PodProbe
from support.sweeps import few_or_all

from kubestow.models.kubernetes.kube_version import KubeVersion


@pytest.mark.parametrize("seed", range(200, 200 + few_or_all(20, 40)))
def test_leaked_counters_do_not_change_optimum(seed):
    plans = {}
    for version in (KubeVersion.V1_36, KubeVersion("1.36.2")):
        snapshot = cluster(*partitioned_objects(seed), release=version)
        plans[version], greedy = solve_and_replay(snapshot)
        assert plans[version].vector() <= greedy.vector(), failure_report(snapshot, "worse than greedy")
    without_leak, with_leak = plans.values()
    assert [t.value for t in without_leak.tiers] == [t.value for t in with_leak.tiers]


@pytest.mark.slow
def test_generated_rounds_leak_counters():
    lost = 0
    for seed in range(120):
        probe = PodProbe(*partitioned_objects(seed), name="p0", release="1.36.2")
        result = probe.framework.filter_all(probe.state, probe.pod)
        for n in range(probe.cluster.n_nodes):
            greedy_allocates = result.status(n).ok
            allocatable = probe.framework.filter_node(probe.state, probe.pod, n).ok
            assert allocatable or not greedy_allocates
            lost += allocatable and not greedy_allocates
    assert lost > 5
