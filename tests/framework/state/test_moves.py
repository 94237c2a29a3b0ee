"""The move types, and the bindings and departures of a sequence of moves."""

import pickle

import pytest

from kubestow.framework.state.moves import Bind, Deallocate, Leave, Mark, bound_nodes, pods_leaving

MOVES = (Mark(3), Leave(3), Bind(3, 0), Deallocate(3))


def test_moves_of_different_types_are_distinct():
    assert len(set(MOVES)) == len(MOVES)


@pytest.mark.parametrize("move", MOVES, ids=repr)
def test_move_survives_pickling(move):
    assert pickle.loads(pickle.dumps(move)) == move


def test_move_sequence_gives_bound_and_leaving_pods():
    assert bound_nodes((*MOVES, Bind(4, 1))) == {3: 0, 4: 1}
    assert pods_leaving((*MOVES, Mark(5))) == {3}
