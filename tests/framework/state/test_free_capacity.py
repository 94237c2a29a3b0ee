"""The table of free capacity follows every change of a state."""

from random import Random

import pytest
from support.generators.rounds import Size, generate

from kubestow.framework.build import build_cluster
from kubestow.framework.state import free_capacity
from kubestow.framework.state.free_capacity import FreeCapacity
from kubestow.framework.state.state import State

SIZE = Size(nodes=(4, 6), running=(8, 12), pending=(6, 9), apps=3, cores=8)


def recounted(state, i):
    """Return the table from the pods of each node, and pod i's competitors there."""
    cluster, columns = state.cluster, []
    for n in range(cluster.n_nodes):
        pods = state.pods_on(n) + ([] if i is None else state.nominations.competitors_on(i, n).pods)
        resources = cluster.allocatable[:, n] - cluster.usage[pods].sum(axis=0)
        columns.append([*resources.tolist(), cluster.allowed_pods[n] - len(pods)])
    return columns


@pytest.mark.parametrize("nodes_per_column", [0, 500])
@pytest.mark.parametrize("seed", range(5))
def test_table_matches_a_recount_after_random_changes(seed, nodes_per_column, monkeypatch):
    monkeypatch.setattr(free_capacity, "_NODES_PER_COLUMN", nodes_per_column)
    rng = Random(seed)
    cluster = build_cluster(generate(rng, SIZE, "changes"))
    state, tables = State.initial(cluster), {}
    for _ in range(80):
        j, n = rng.choice(cluster.pending), rng.randrange(cluster.n_nodes)
        if state.node_of[j] >= 0:
            state.remove(j)
        elif rng.random() < 0.5:
            state.nominate(j, n)
        elif rng.random() < 0.8:
            state.withdraw_nomination(j)
            state.place(j, n)
        else:
            state = state.copy()
        i = rng.choice((None, rng.choice(cluster.pending)))
        table = tables.setdefault(None if i is None else cluster.pods[i].priority, FreeCapacity())
        assert table.of(state, i).T.tolist() == recounted(state, i)
