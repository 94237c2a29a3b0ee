"""Select the cases of parametrised tests that `make test` runs; the others are marked `slow`."""

from collections import Counter

import pytest

QUICK_SEEDS = 1
QUICK_ROWS = 3
# Any change may break a single case of these, so they are not sampled.
_COMPLETE = ("tests/docs/", "tests/distribution/", "tests/test_architecture.py")
# This sweep keeps a seed of every generator and configuration.
_ORACLE = "tests/properties/test_optimal.py"


def mark_later_cases_slow(cases: list[pytest.Function]) -> None:
    """Keep a test's first rows, the combinations of its parameters but `seed`, on the first seed."""
    counts: Counter[tuple[str, ...]] = Counter()
    positions: dict[tuple[str, ...], int] = {}
    for case in cases:
        if not hasattr(case, "callspec") or case.nodeid.startswith(_COMPLETE):
            continue
        parameters = case.callspec.params
        others = (repr(value) for name, value in parameters.items() if name != "seed")
        row = tuple(others) if "seed" in parameters else (case.name,)
        counts[row] += 1
        is_later_row = positions.setdefault(row, len(positions)) >= QUICK_ROWS
        if counts[row] > QUICK_SEEDS or (is_later_row and not case.nodeid.startswith(_ORACLE)):
            case.add_marker(pytest.mark.slow)
