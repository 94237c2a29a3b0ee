"""Turn off each search method in turn, to see which ones improve a plan or a bound."""

import multiprocessing
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any
from unittest.mock import patch

import kubestow as ks
from kubestow.instances.generators.generated import contested, deployments, packing
from kubestow.instances.generators.racks import racks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.snapshot import Snapshot
from kubestow.solver.search import tier_search
from kubestow.solver.search.local_search import LocalSearch
from kubestow.solver.search.state import SearchState

from .contest import Result, contest
from .openb import trace
from .registry import BenchSpec, Column, Row, register
from .spread import in_apps

Step = Callable[..., object]

METHODS = {
    "local search": ("improve",),
    "compiled search": ("_refill",),
    "`add_up`": ("add_up",),
    "subsets of pods": ("bound_by_subsets",),
    "`relax`": ("relax",),
    "`pack`": ("pack_once", "pack"),
    "`count_nodes`": ("count_nodes",),
    "`fill_types`, shared devices": ("fill_types", "share_out"),
    "domain relaxation": ("_relax_to_domains",),
    "`decompose_by_domain`": ("decompose_by_domain",),
    "`*_departures`": ("count_departures", "choose_departures"),
    "`search_medium_model`": ("search_medium_model",),
    "`improve_*`": ("improve_briefly", "improve_small", "improve_to_the_end"),
    "CP-SAT on the full model": ("search_quickly", "search_for_a_share", "search_to_the_end"),
}
"""The functions of each method."""

ROUNDS: dict[str, Callable[[], Snapshot]] = {
    "example": lambda: ks.load("zone-spread-dead-end").snapshot,
    "small": lambda: snapshot_of(deployments(20, 1, apps=12, demand=1.2)),
    "sparse": lambda: snapshot_of(deployments(300, 1, pods_per_node=1, demand=1.2)),
    "medium": lambda: snapshot_of(deployments(200, 1, demand=1.2)),
    "tight": lambda: snapshot_of(packing(32, 8, 2, 1.0, 1)),
    "contested": lambda: snapshot_of(contested(200, 1)),
    "packing": lambda: snapshot_of(packing(32, 4, 2, 1.0, 1)),
    "openb": lambda: trace(76, 1, "summed"),
    "shared GPUs": lambda: in_apps(trace(76, 1, "devices")),
    "racks": lambda: snapshot_of(racks(1, racks=16, gangs=30)),
    "gpu-burst": lambda: ks.generate("production", 1, nodes=200, situation="gpu-burst").snapshot,
    "zone-loss": lambda: ks.generate("production", 4, nodes=200, situation="zone-loss").snapshot,
}

# The share of a round's time below which a method is not turned off.
_IDLE = 0.02


@contextmanager
def _replaced(change: Callable[[int, Step], Step]) -> Iterator[None]:
    """Replace each function of each method, given the method's number."""
    numbers = {name: k for k, names in enumerate(METHODS.values()) for name in names}
    others = (
        (LocalSearch, "improve"),
        (LocalSearch, "_refill"),
        (SearchState, "bound_by_subsets"),
        (tier_search, "share_out"),
        (tier_search.Search, "_relax_to_domains"),
    )
    with ExitStack() as stack:
        for name in ("SMALL_MODEL", "BEFORE_LARGE", "LARGE_MODEL"):
            phases = getattr(tier_search, name)
            changed = [change(numbers[f.__name__], f) if f.__name__ in numbers else f for f in phases]
            stack.enter_context(patch.object(tier_search, name, changed))
        for owner, name in others:
            stack.enter_context(patch.object(owner, name, change(numbers[name], getattr(owner, name))))
        yield


def difference(full: Result, reduced: Result) -> tuple[str, str]:
    """Say whether a result is worse than, better than or the same as the full search's, and in what."""
    for kind, ours, theirs in ("", full.values, reduced.values), ("bound of ", full.bounds, reduced.bounds):
        for name, value in (ours or {}).items():
            if (other := (theirs or {})[name]) != value:
                worse = (other < value) == (full.senses[name] == ("min" if kind else "max"))
                return "worse" if worse else "better", f"{kind}{name.partition('[')[0]} {value:,} → {other:,}"
    if max(full.seconds, reduced.seconds) > 1.5 * min(full.seconds, reduced.seconds) + 0.5:
        verdict = "worse" if reduced.seconds > full.seconds else "better"
        return verdict, f"{full.seconds:.1f} → {reduced.seconds:.1f} s"
    return "same", ""


def measure(instance: str, seconds: float) -> dict[str, Any]:
    snapshot, spent = ROUNDS[instance](), multiprocessing.Array("d", len(METHODS))

    def timed(method: int, step: Step) -> Step:
        def run(*arguments: object) -> object:
            begin = time.monotonic()
            try:
                return step(*arguments)
            finally:
                spent[method] += time.monotonic() - begin

        return run

    def solved(change: Callable[[int, Step], Step]) -> Result:
        with _replaced(change):
            return contest(snapshot, seconds, ("ours",))["ours"]

    def without(off: int) -> Result:
        return solved(lambda method, step: (lambda *_: False) if method == off else step)

    full = solved(timed)
    active = [(k, name) for k, name in enumerate(METHODS) if spent[k] > _IDLE * full.seconds]
    return {"effects": {name: difference(full, without(k)) for k, name in active}}


def fold(rows: Sequence[Row]) -> list[dict[str, str]]:
    """List, for each method, the rounds by the effect of turning it off."""

    def rounds(method: str, wanted: str) -> str:
        each = [(row["instance"], *row["effects"][method]) for row in rows if method in row["effects"]]
        return "; ".join(f"{name}: {what}" if what else name for name, got, what in each if got == wanted)

    return [{"method": m, **{v: rounds(m, v) for v in ("worse", "same", "better")}} for m in METHODS]


ABLATION = register(
    BenchSpec(
        name="ablation",
        title="Ablation of the search methods",
        about="""
Twelve rounds of up to 300 nodes (`benchmarks/ablation.py`) are solved in 15 s, and again without each
[method](algorithms.md) that took over 2% of the time. A cell gives the first difference: in the plan, else in
a bound, else in time. These are single runs, so a difference of one pod may be noise.""",
        cases=tuple({"instance": name, "seconds": 15.0} for name in ROUNDS),
        quick=({"instance": "example", "seconds": 0.1},),
        measure=measure,
        fold=fold,
        columns=(
            Column("without", "{method}"),
            Column("worse", "{worse}"),
            Column("same", "{same}"),
            Column("better", "{better}"),
        ),
    )
)
