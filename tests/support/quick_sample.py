"""Select the cases of seeded tests that `make test` runs; the others are marked `slow`."""

from collections import Counter

import pytest

QUICK_SEEDS = 1


def mark_later_seeds_slow(cases: list[pytest.Function]) -> None:
    """Keep a test's first seed for each combination of its other parameters.

    Every generator and configuration in a sweep therefore stays in the sample.
    """
    counts: Counter[tuple[str, ...]] = Counter()
    for case in cases:
        parameters = case.callspec.params if hasattr(case, "callspec") else {}
        if "seed" in parameters:
            combination = tuple(repr(value) for name, value in parameters.items() if name != "seed")
            counts[combination] += 1
            if counts[combination] > QUICK_SEEDS:
                case.add_marker(pytest.mark.slow)
