"""Sparse values by topology domain."""

import numpy as np
import pytest

from kubestow.certificates.knapsacks.partition import UNLISTED, Partition

# Domain 1 has no node, and node 1 is in no domain.
PARTITION = Partition(np.array([3, -1, 0, 3, 2], dtype=np.int32))


def test_nodes_get_the_value_of_their_domain_or_the_default():
    assert PARTITION.on_nodes({UNLISTED: 5, 3: -1}, outside=9).tolist() == [-1, 9, 5, -1, 5]


def test_maxima_skip_empty_domains_and_nodes_without_a_domain():
    assert list(PARTITION.nodes) == [0, 2, 3]
    assert PARTITION.maxima(np.array([1, 9, 2, 4, 0])).tolist() == [2, 0, 4]


@pytest.mark.parametrize("n_nodes", [0, 2])
def test_partition_may_have_no_domain(n_nodes):
    partition = Partition(np.full(n_nodes, -1, dtype=np.int32))
    assert not partition.nodes
    assert partition.on_nodes({UNLISTED: 5}).tolist() == [0] * n_nodes
