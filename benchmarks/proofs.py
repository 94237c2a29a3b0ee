"""How many proofs are certified, a long search for false bounds, and how well wrong rows are found."""

import sys
import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.fleet.shapes import SHAPES
from kubestow.instances.manifests import snapshot_of
from kubestow.models.snapshot import Snapshot
from kubestow.solver.api import solve_round
from kubestow.solver.arrays.round_model import array_model
from kubestow.solver.options import SolveOptions

from .midsize.examination import faults_of, faults_of_relaxation
from .midsize.mutants import MUTANTS, changes, mutated
from .midsize.planner_rounds import PLANNERS, Tiers
from .midsize.rounds import midsize_round
from .production import SITUATIONS
from .published import READERS, missing_data
from .registry import BenchSpec, Column, Row, register


def _rounds(family: str, size: int) -> Iterator[Snapshot]:
    if family == "mid-size":
        yield from (midsize_round(seed)[0] for seed in range(1000, 1000 + size))
    elif family == "fleet":
        yield from (ks.generate(family, 0, nodes=size, shape=shape).snapshot for shape in SHAPES)
    elif family == "production":
        yield from (ks.generate(family, 1, nodes=size, situation=each).snapshot for each in SITUATIONS)
    elif not missing_data():
        for name in ("Tianchi, two fifths", "ROADEF b_04"):
            yield snapshot_of(list(READERS[name]().manifests()), name=name)


def measure_certified(family: str, size: int, seconds: float) -> dict[str, Any]:
    counts: Counter[str] = Counter()
    answers: Iterator[Tiers] = (
        ks.solve(each, time_limit=seconds).plan.tiers for each in _rounds(family, size)
    )
    if family == "planners":
        answers = (plan(seed, seconds)[0] for plan in PLANNERS.values() for seed in range(size))
    for tiers in answers:
        counts.update(["rounds", *(str(tier.proof) for tier in tiers if tier.proven)])
    return {"counts": dict(counts)}


def _shares_by_family(rows: Sequence[Row]) -> list[dict[str, Any]]:
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for row in (*rows, *({**row, "family": "all"} for row in rows)):
        totals[row["family"]].update(row["counts"])
    table = []
    for family, counts in totals.items():
        certified, proven = counts["certified"], counts["certified"] + counts["solver only"]
        share = f"{certified} ({certified / proven:.0%})" if proven else ""
        table.append({"family": family, "rounds": counts["rounds"], "proven": proven, "share": share})
    return table


def measure_faults(first: int, rounds: int) -> dict[str, Any]:
    start, n_faults = time.process_time(), 0
    for seed in range(first, first + rounds):
        try:
            messages = [fault.message for fault in faults_of(*midsize_round(seed), work_limit=1)]
        except Exception as error:  # a long run should report every faulty round
            messages = [repr(error)]
        for message in messages:
            print(f"  seed {seed}: {message}", file=sys.stderr, flush=True)
        n_faults += len(messages)
    return {"faults": n_faults, "seconds": time.process_time() - start}


def measure_mutants(rounds: int) -> dict[str, Any]:
    """Return, for each check, the first seed on which it finds each mutant."""
    by_veto: dict[str, int] = {}
    by_test: dict[str, int] = {}
    for seed in range(rounds):
        snapshot, _ = midsize_round(seed)
        model = array_model(problem := build_problem(build_cluster(snapshot)))
        survivors = [name for name in MUTANTS if name not in by_veto or name not in by_test]
        if not (survivors := [name for name in survivors if model and changes(name, model)]):
            continue
        print(f"  seed {seed}: {'; '.join(survivors)}", file=sys.stderr, flush=True)
        solved = solve_round(snapshot, SolveOptions(work_limit=1))
        for name in survivors if solved.outcome.admissible else ():
            with mutated(name):
                for fault in faults_of_relaxation(problem, solved.outcome):
                    (by_veto if fault.is_veto else by_test).setdefault(name, seed)
    return {
        "mutants": [
            {"error": name, "veto": by_veto.get(name, "missed"), "test": by_test.get(name, "missed")}
            for name in MUTANTS
        ]
    }


CERTIFIED = register(
    BenchSpec(
        name="certified",
        title="Certified proofs",
        description="""
Tiers that are proven by more than counting. Fleets and production-shaped clusters have 200 nodes and
30 s, or 1,000 nodes and 60 s. Mid-size rounds mix all constraint families on 10 to 60 nodes, and get 6 s.
The planners get as long, on up to 16 nodes that the best plan fills exactly.""",
        cases=(
            {"family": "mid-size", "size": 26, "seconds": 6.0},
            *(
                {"family": family, "size": nodes, "seconds": seconds}
                for family in ("fleet", "production")
                for nodes, seconds in ((200, 30.0), (1000, 60.0))
            ),
            {"family": "planners", "size": 8, "seconds": 6.0},
            {"family": "published", "size": 0, "seconds": 60.0},
        ),
        quick_cases=({"family": "mid-size", "size": 1, "seconds": 0.3},),
        measure=measure_certified,
        table_rows=_shares_by_family,
        columns=(
            Column("family", "{family}"),
            Column("rounds", "{rounds}"),
            Column("proven tiers", "{proven}"),
            Column("certified", "{share}"),
        ),
    )
)

BOUNDS = register(
    BenchSpec(
        name="bounds",
        title="Search for false bounds",
        description="""
Each bound of a mid-size round is compared with a planted plan, the plans of two seeds, and that of CP-SAT
alone. A fault is a beaten or withdrawn bound, a claim that `check` refutes, or a crash.""",
        cases=tuple({"first": first, "rounds": 25} for first in range(0, 800, 25)),
        quick_cases=({"first": 9, "rounds": 1},),
        measure=measure_faults,
        table_rows=lambda rows: [
            {key: sum(row[key] for row in rows) for key in ("rounds", "faults", "seconds")}
        ],
        columns=(
            Column("rounds", "{rounds}"),
            Column("faults", "{faults}"),
            Column("CPU, s", "{seconds:,.0f}"),
        ),
    )
)

WRONG_ROWS = register(
    BenchSpec(
        name="mutants",
        title="Wrong rows",
        description="""
One kind of row (linear constraint) of the node relaxation is made too strict at a time. The table has the
first of 60 mid-size rounds, counted from 0, on which each check notices a false bound.""",
        cases=({"rounds": 60},),
        quick_cases=({"rounds": 0},),
        measure=measure_mutants,
        table_rows=lambda rows: [mutant for row in rows for mutant in row["mutants"]],
        columns=(
            Column("error", "{error}"),
            Column("verifier rejects it", "{veto}"),
            Column("a known plan beats it", "{test}"),
        ),
    )
)
