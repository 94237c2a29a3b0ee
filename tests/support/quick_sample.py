"""Select the cases that `make test` runs. Later seeds and costly cases are marked `slow`."""

import json
import resource
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path

import pytest

from support.paths import DATA

COSTLY_CASES = DATA / "costly-cases.json"
"""The costly cases of each test function, by their `[parameters]`. `make costly-cases` writes it."""

# The most CPU time for all quick cases of a test function together.
MAX_FUNCTION_SECONDS = 0.1
# A cheaper case stays quick however large its table is.
NEGLIGIBLE_SECONDS = 0.01


def mark_later_seeds_slow(cases: list[pytest.Function]) -> None:
    """Keep every row of a test, a combination of its parameters other than `seed`, on its first seed."""
    first_seeds: dict[tuple[str, ...], object] = {}
    for case in cases:
        parameters = case.callspec.params if hasattr(case, "callspec") else {}
        if "seed" in parameters:
            row = tuple(repr(value) for name, value in parameters.items() if name != "seed")
            if first_seeds.setdefault(row, parameters["seed"]) != parameters["seed"]:
                case.add_marker(pytest.mark.slow)


def mark_costly_cases_slow(cases: list[pytest.Function], costly: Mapping[str, list[str]]) -> None:
    """Mark the listed cases of one test function, unless they have the marker `quick`."""
    if not cases or not (listed := costly.get(_split(cases[0].nodeid)[0])):
        return
    quick = [case for case in cases if not case.get_closest_marker("slow")]
    moved = [
        case for case in quick if _split(case.nodeid)[1] in listed and not case.get_closest_marker("quick")
    ]
    if len(moved) == len(quick) and hasattr(cases[0], "callspec"):
        moved = moved[1:]  # the cases that were to stay quick have been removed since the measurement
    for case in moved:
        case.add_marker(pytest.mark.slow)


@cache
def stored_costly_cases() -> dict[str, list[str]]:
    """Return the content of `COSTLY_CASES`."""
    return json.loads(COSTLY_CASES.read_text(encoding="utf-8"))


def costly_cases(seconds: Mapping[str, float]) -> dict[str, list[str]]:
    """Return the cases to omit from `make test`, by test function, given the CPU time of each node ID.

    The cheapest case of each file and of each parametrised function stays quick, whatever it costs.
    """
    costly: dict[str, list[str]] = defaultdict(list)
    spent: dict[str, float] = {}
    files_with_quick_case = set()
    for node_id in sorted(seconds, key=lambda node_id: (seconds[node_id], node_id)):
        function, parameters = _split(node_id)
        file, cost = function.partition("::")[0], seconds[node_id]
        total = spent.get(function, 0) + cost
        is_needed = file not in files_with_quick_case or (parameters and function not in spent)
        if is_needed or total <= MAX_FUNCTION_SECONDS or cost <= NEGLIGIBLE_SECONDS:
            files_with_quick_case.add(file)
            spent[function] = total
        else:
            costly[function].append(parameters)
    return {function: sorted(cases) for function, cases in costly.items()}


def write_costly_cases(costly: Mapping[str, list[str]], path: Path = COSTLY_CASES) -> None:
    """Write the list with one line for each test function."""
    lines = (f"{json.dumps(function)}: {json.dumps(costly[function])}" for function in sorted(costly))
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


class CostRecorder:
    """A pytest plugin that measures the cases, and replaces the entries of their files in `COSTLY_CASES`."""

    def __init__(self) -> None:
        self.seconds: dict[str, float] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Iterator[None]:
        """Measure a case without its fixtures, which other cases may share."""
        start = _cpu_seconds()
        result = yield
        if not item.get_closest_marker("quick"):
            self.seconds[item.nodeid] = _cpu_seconds() - start
        return result

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Store the result, and drop the entries of deleted files."""
        measured_files = {node_id.partition("::")[0] for node_id in self.seconds}
        retained = {
            function: cases
            for function, cases in stored_costly_cases().items()
            if (file := function.partition("::")[0]) not in measured_files
            and (session.config.rootpath / file).exists()
        }
        write_costly_cases(retained | costly_cases(self.seconds))


def _cpu_seconds() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime


def _split(node_id: str) -> tuple[str, str]:
    """Split `file::test[a-1]` into `file::test` and `[a-1]`."""
    function, bracket, parameters = node_id.partition("[")
    return function, bracket + parameters
