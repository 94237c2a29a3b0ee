"""Sweeps: tests that run many seeded rounds of one kind, or many examples of hypothesis.

A normal run takes a fixed sample of each. `pytest --sweep` takes all rounds, and `pytest --sweep-slice K/N`
takes one of N disjoint parts of the seeded ones.
"""

import argparse
import re
import zlib

_ALL = False


def sweep_all(*, enabled: bool) -> None:
    """Choose between samples and whole sweeps, before tests are collected."""
    global _ALL
    _ALL = enabled


def few_or_all(few: int, full: int) -> int:
    """Return the number of rounds to run: `few` normally, and `full` in a full sweep."""
    assert few < full, "a sample is smaller than the whole"
    return full if _ALL else few


def seeds(few: int, full: int, *, first: int = 0) -> range:
    """Return `few` consecutive seeds, or `full` in a full sweep."""
    return range(first, first + few_or_all(few, full))


def cases(sweeps):
    """Expand rows of (generator, seeds) into (generator, seed) pairs."""
    return [(generator, seed) for generator, row_seeds in sweeps for seed in row_seeds]


def parse_slice(text: str) -> tuple[int, int]:
    """Read `K/N`, the K-th of N slices."""
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"{text} is not K/N with 1 <= K <= N")
    return int(match[1]), int(match[2])


def is_in_slice(item, number: int, slices: int) -> bool:
    """Whether a pytest item is a seeded case of a sweep, and belongs to slice `number` (from 1)."""
    has_seed = hasattr(item, "callspec") and "seed" in item.callspec.params
    # A module has sweeps if it imports one of the two helpers above.
    has_sweeps = any(hasattr(item.module, helper) for helper in ("few_or_all", "seeds"))
    # Unlike `hash`, CRC-32 gives the same slices in every process.
    slice_number = zlib.crc32(item.nodeid.encode()) % slices + 1
    return has_seed and has_sweeps and slice_number == number
