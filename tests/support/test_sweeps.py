"""Slices of the sweeps are disjoint and together cover every seeded case."""

import argparse
from types import SimpleNamespace

import pytest

from support.sweeps import is_in_slice, parse_slice

SWEEP_MODULE = SimpleNamespace(few_or_all=None)


def slices_of(module, **parameters):
    callspec = SimpleNamespace(params=parameters)
    item = SimpleNamespace(nodeid=f"test[{parameters}]", module=module, callspec=callspec)
    return [number for number in (1, 2, 3) if is_in_slice(item, number, 3)]


def test_each_seeded_case_is_in_exactly_one_slice():
    assert {tuple(slices_of(SWEEP_MODULE, seed=seed)) for seed in range(50)} == {(1,), (2,), (3,)}


def test_other_cases_are_in_no_slice():
    assert slices_of(SWEEP_MODULE, row=1) == slices_of(SimpleNamespace(), seed=1) == []


@pytest.mark.parametrize("text", ["0/3", "4/3", "3", "1/0"])
def test_invalid_slice_is_rejected(text):
    with pytest.raises(argparse.ArgumentTypeError):
        parse_slice(text)
