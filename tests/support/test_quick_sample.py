"""`make test` keeps each row of a test on its first seed, and omits the costly cases."""

import pytest

from support.quick_sample import costly_cases, mark_costly_cases_slow

pytestmark = pytest.mark.quick


@pytest.mark.parametrize("seed", range(100, 103))
@pytest.mark.parametrize("row", range(5))
def test_only_later_seeds_of_each_row_are_slow(request, row, seed):
    assert bool(request.node.get_closest_marker("slow")) == (seed > 100)


@pytest.mark.parametrize("row", range(5))
def test_row_without_a_seed_is_never_slow(request, row):
    assert not request.node.get_closest_marker("slow")


COSTS = {
    "a costly test": ({"f::a": 0.05, "f::b": 1}, {"f::b": [""]}),
    "the cheapest test of a file": ({"f::a": 2, "f::b": 1, "g::a": 3}, {"f::a": [""]}),
    "the cheapest case of a table": ({"f::a": 0, "f::b[x]": 2, "f::b[y]": 1}, {"f::b": ["[x]"]}),
    "a table that is costly in total": (
        {"f::a[x]": 0.05, "f::a[y]": 0.04, "f::a[z]": 0.04},
        {"f::a": ["[x]"]},
    ),
    "a large table of cheap cases": ({f"f::a[{k}]": 0.005 for k in range(100)}, {}),
}


@pytest.mark.parametrize("seconds, expected", COSTS.values(), ids=COSTS)
def test_costly_cases_leave_a_quick_case_of_each_file_and_table(seconds, expected):
    assert costly_cases(seconds) == expected


class FakeCase:
    """A collected case of the parametrised test `f::a`."""

    callspec = None

    def __init__(self, name, *markers):
        self.nodeid, self.markers = f"f::a[{name}]", set(markers)

    def get_closest_marker(self, name):
        return name in self.markers

    def add_marker(self, marker):
        self.markers.add(marker.name)


@pytest.mark.parametrize(
    "listed, markers_of_y, expected",
    [
        (["[x]", "[removed]"], [], [True, False]),
        (["[x]", "[y]"], [], [False, True]),
        (["[x]"], ["slow"], [False, True]),
        (["[x]", "[y]"], ["quick"], [True, False]),
    ],
)
def test_listed_cases_are_slow_unless_marked_quick_or_the_last_quick_one(listed, markers_of_y, expected):
    cases = [FakeCase("x"), FakeCase("y", *markers_of_y)]
    mark_costly_cases_slow(cases, {"f::a": listed})
    assert ["slow" in case.markers for case in cases] == expected
