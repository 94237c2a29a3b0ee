"""`python -m benchmarks gate`: print one line per round and seed, and exit with 1 if any fails."""

import argparse
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from fnmatch import fnmatch
from pathlib import Path
from tempfile import TemporaryDirectory

from kubestow.models.search_methods import METHODS

from .measurement import MeasurementError, measure, prepare_input
from .records import BEST_KNOWN, Record, Verdict, judge, read_records, updated_record, write_records
from .rounds import ROUNDS, SEEDS, GateRound


def main(arguments: Sequence[str]) -> int:
    """Run the gate and return its exit code."""
    options = _parse(arguments)
    records = read_records(options.best_known)
    verdicts = []
    rows = [(gate_round, seed) for seed in options.seeds for gate_round in options.rounds]
    with TemporaryDirectory() as folder, ThreadPoolExecutor(1 if options.update else options.jobs) as pool:

        def run(row: tuple[GateRound, int]) -> tuple[Verdict, str]:
            try:
                return _run_row(*row, Path(folder), records, options)
            except MeasurementError as error:
                return Verdict("FAILED", str(error)), ""

        for (gate_round, seed), (verdict, cpu_time) in zip(rows, pool.map(run, rows), strict=True):
            key = f"{gate_round.name}/{seed}"
            print(f"{key:<22} {verdict.label:<9} {cpu_time:>18}  {verdict.reason}", flush=True)
            verdicts.append(verdict)
    print(", ".join(f"{count} {label}" for label, count in Counter(v.label for v in verdicts).most_common()))
    return 1 if any(verdict.fails for verdict in verdicts) else 0


def _run_row(
    gate_round: GateRound, seed: int, folder: Path, records: dict[str, Record], options: argparse.Namespace
) -> tuple[Verdict, str]:
    """Measure one round and seed, update its record if requested, and return its verdict and CPU time."""
    key = f"{gate_round.name}/{seed}"
    source, digest = prepare_input(gate_round, seed, folder)
    variant = _without(gate_round, options.without)
    if options.disruption and gate_round.operation == "solve":
        variant = replace(variant, options={**variant.options, "disruption": options.disruption})
    result = measure(variant, source, seed, options.scale)
    cpu_time = f"{result.cpu_seconds:.1f} CPU s"
    reference_tiers = None
    if options.against is not None:
        reference = measure(gate_round, source, seed, options.scale, options.against)
        reference_tiers = reference.tiers
        cpu_time = f"{reference.cpu_seconds:.1f} -> {cpu_time}"
    verdict = judge(digest, result.tiers, records.get(key), reference_tiers)
    if options.update and verdict.label != "UNSOUND":
        record = updated_record(
            digest,
            result.tiers,
            records.get(key),
            scaled=options.scale != 1,
            accept_worse=options.accept_worse,
        )
        if record is not None:
            records[key] = record
            write_records(options.best_known, records)
    return verdict, cpu_time


def _without(gate_round: GateRound, excluded: Sequence[str] | None) -> GateRound:
    """Return a round that is solved without some methods, and without those that need them."""
    if not excluded:
        return gate_round
    omitted = set(excluded)
    for name, needed in METHODS.items():  # a method comes after the one that it needs
        if needed in omitted:
            omitted.add(name)
    methods = [name for name in METHODS if name not in omitted]
    return replace(gate_round, options={**gate_round.options, "methods": methods})


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m benchmarks gate", description=__doc__)
    add = parser.add_argument
    add("patterns", nargs="*", metavar="ROUND", help=f"names or globs of {', '.join(r.name for r in ROUNDS)}")
    add("--quick", action="store_true", help="run the quick subset, with the first seed")
    add("--jobs", type=int, default=1, help="rows to run at once; this inflates their CPU times")
    add("--seeds", type=int, nargs="+", metavar="SEED", help=f"default: {' '.join(map(str, SEEDS))}")
    add(
        "--against", type=Path, metavar="DIR", help="compare with DIR/kubestow instead of the stored baseline"
    )
    add("--scale", type=float, default=1.0, metavar="FACTOR", help="multiply every limit")
    add("--without", choices=METHODS, nargs="+", metavar="METHOD", help="omit methods, to see what they win")
    add("--disruption", choices=["any"], help="lift the default limits; needs another --best-known file")
    add("--update", action="store_true", help="store new and improved results")
    add("--accept-worse", action="store_true", help="with --update: also store worse and changed baselines")
    add("--best-known", type=Path, default=BEST_KNOWN, metavar="FILE", help="the file of stored results")
    options = parser.parse_args(arguments)
    for pattern in options.patterns:
        if not any(fnmatch(r.name, pattern) for r in ROUNDS):
            parser.error(f"no round matches {pattern!r}; --help lists them")
    if options.against is not None:
        options.against = options.against.resolve()
        if not (options.against / "kubestow" / "__init__.py").is_file():
            parser.error(f"--against: {options.against} has no checkout named kubestow; pass its parent")
    if not options.scale > 0:
        parser.error("--scale must be positive")
    if options.accept_worse and not options.update:
        parser.error("--accept-worse needs --update")
    if options.without and options.update:
        parser.error("--without cannot be combined with --update")
    if options.disruption and options.best_known == BEST_KNOWN:
        parser.error(
            "--disruption needs its own --best-known, since the stored bounds assume the default limits"
        )
    options.seeds = options.seeds or (SEEDS[:1] if options.quick else SEEDS)
    if options.patterns:
        options.rounds = [r for r in ROUNDS if any(fnmatch(r.name, p) for p in options.patterns)]
    elif options.quick:
        options.rounds = [r for r in ROUNDS if r.quick]
    else:
        options.rounds = ROUNDS
    if options.without:
        options.rounds = [r for r in options.rounds if r.operation == "solve"]
    return options
