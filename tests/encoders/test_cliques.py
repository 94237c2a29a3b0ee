"""The clique cover represents exactly the conflicting pairs."""

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubestow.encoders.cliques import cliques

pairs = st.sets(st.tuples(st.integers(0, 8), st.integers(0, 8)).filter(lambda p: p[0] < p[1]))


@pytest.mark.slow
@given(pairs)
def test_cliques_cover_exactly_the_pairs(edges):
    covered = {pair for members in cliques(edges) for pair in combinations(members, 2)}
    assert covered == edges


@given(pairs)
def test_no_clique_is_subset_of_another(edges):
    member_sets = [set(members) for members in cliques(edges)]
    assert not any(a <= b for a, b in combinations(member_sets, 2))


def test_complete_graph_is_one_clique():
    assert cliques(combinations(range(30), 2)) == [list(range(30))]
