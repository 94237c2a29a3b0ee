"""`python -m benchmarks enumerate`: look for false claims of the planners, one cluster for each seed."""

from __future__ import annotations

import argparse
import os
import traceback
from collections import Counter
from itertools import count
from pathlib import Path
from random import Random
from time import monotonic, process_time
from typing import TYPE_CHECKING, Final

from kubestow.runtime.deadline import NEVER
from kubestow.runtime.work import metering
from kubestow.solver.failures import STRICT_ENV_VAR
from kubestow.solver.kernel import compiler, relaxation, search

from .copies import examine_fit
from .invariants import examine_further_offer, examine_renaming
from .moves import examine_drain, examine_rebalance
from .purchases import examine_consolidation, examine_provision
from .referee import ConditionalAnswer, Referee
from .suggestions import examine_suggest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

EXAMINATIONS: Final[Mapping[str, Callable[[Referee], Iterator[str]]]] = {
    "provision": examine_provision,
    "consolidate": examine_consolidation,
    "rebalance": examine_rebalance,
    "drain": examine_drain,
    "fit": examine_fit,
    "suggest": examine_suggest,
    "renaming": examine_renaming,
    "further-offer": examine_further_offer,
}


def disagreements(name: str, seed: int, totals: Counter[str]) -> Iterator[str]:
    """Run one examination on the cluster of a seed, and add its work to `totals`."""
    try:
        yield from EXAMINATIONS[name](Referee(Random(f"{name} {seed}"), totals))
    except ConditionalAnswer:
        totals["conditional answers"] += 1


def main(arguments: Sequence[str]) -> int:
    """Print each disagreement and error at once, and then the totals; return the exit code."""
    options = _parse_arguments(arguments)
    os.environ[STRICT_ENV_VAR] = "1"  # a withdrawn bound is an error
    with metering():  # this waits for the kernels, which a search with a short limit would go without
        for kernel in (search, relaxation):
            compiler.load_kernel(kernel, NEVER)
    names = options.names or list(EXAMINATIONS)
    seeds = {name: count(options.first) for name in names}
    totals = Counter({"disagreements": 0, "errors": 0})
    cases: Counter[str] = Counter()
    seconds = dict.fromkeys(names, 0.0)
    deadline = monotonic() + options.seconds
    # The examinations share the time equally, so the quick ones get more seeds.
    while monotonic() < deadline and (unfinished := [name for name in names if cases[name] != options.seeds]):
        name = min(unfinished, key=seconds.__getitem__)
        start = process_time()
        _run(name, next(seeds[name]), totals)
        seconds[name] += process_time() - start
        cases[name] += 1
    for name in names:
        print(f"{name}: {cases[name]} seeds from {options.first}, {seconds[name]:.0f} CPU seconds")
    print(", ".join(f"{label}: {number}" for label, number in sorted(totals.items())))
    print(
        f"{cases.total()} clusters, {totals['disagreements']} disagreements, {totals['errors']} errors, "
        f"{sum(seconds.values()):.0f} CPU seconds"
    )
    return int(totals["disagreements"] + totals["errors"] > 0)


def _run(name: str, seed: int, totals: Counter[str]) -> None:
    try:
        for text in disagreements(name, seed, totals):
            totals["disagreements"] += 1
            print(f"{name}, seed {seed}: {text}", flush=True)
    except Exception as error:
        totals["errors"] += 1
        frame = traceback.extract_tb(error.__traceback__)[-1]
        place = f"{Path(frame.filename).name}:{frame.lineno}"
        print(f"{name}, seed {seed}: {type(error).__name__} at {place}: {error}", flush=True)


def _parse_arguments(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m benchmarks enumerate", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"of {', '.join(EXAMINATIONS)}; default all")
    parser.add_argument("--seconds", type=float, default=60, help="start no seed after this time; default 60")
    parser.add_argument("--first", type=int, default=0, metavar="SEED", help="the first seed; default 0")
    parser.add_argument("--seeds", type=int, metavar="N", help="stop after N seeds of each examination")
    options = parser.parse_args(arguments)
    if unknown := [name for name in options.names if name not in EXAMINATIONS]:
        parser.error(f"no examination {unknown[0]!r}; there are {', '.join(EXAMINATIONS)}")
    return options
