"""`python -m benchmarks [NAME ...]`, from a checkout with the package installed.

`python -m benchmarks gate --help` describes the regression gate, `features --help` the cost of each command,
and `enumerate --help` the search for false claims of the planners.
"""

import argparse
import os
import sys
from pathlib import Path

from kubestow.solver.failures import STRICT_ENV_VAR

from . import backlog, features, load_all, page
from .enumeration import command as enumeration
from .gate import command as gate
from .registry import BenchSpec, Row
from .runner import run, stored_rows_in_order


def main() -> None:
    if sys.argv[1:2] == ["gate"]:
        sys.exit(gate.main(sys.argv[2:]))
    if sys.argv[1:2] == ["enumerate"]:
        sys.exit(enumeration.main(sys.argv[2:]))
    if sys.argv[1:2] == ["features"]:
        features.main(sys.argv[2:])
        return
    os.environ[STRICT_ENV_VAR] = "1"
    specs = load_all()
    options = _parse_arguments(specs)
    if options.against:
        for line in backlog.compare_checkouts(options.against, options.nodes, quick=options.quick):
            print(line, flush=True)
        return
    for name in options.names or specs:
        print(f"{name}: {specs[name].title}", flush=True)
        if not options.list:
            _report(specs[name], options)


def _parse_arguments(specs: dict[str, BenchSpec]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m benchmarks", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"of {', '.join(specs)}; all by default")
    parser.add_argument("--quick", action="store_true", help="run only small cases, as a smoke test")
    parser.add_argument("--write", action="store_true", help=f"update the manual or {page.STORED.name}")
    parser.add_argument("--resume", action="store_true", help="reuse the rows measured at this commit")
    parser.add_argument("--kept", action="store_true", help="print the stored results without measuring")
    parser.add_argument("--list", action="store_true", help="list the benchmarks")
    parser.add_argument("--against", type=Path, metavar="DIR", help="backlog: compare with DIR/kubestow")
    parser.add_argument("--nodes", type=int, metavar="N", help="backlog, with --against: the size")
    options = parser.parse_args()
    if (options.against or options.nodes) and (options.names != ["backlog"] or not options.against):
        parser.error(
            "to compare checkouts, write: features --against DIR, or backlog --against DIR [--nodes N]"
        )
    if options.against and not (options.against / "kubestow" / "__init__.py").is_file():
        parser.error(f"--against: {options.against} has no checkout named kubestow; pass its parent")
    unknown = [name for name in options.names if name not in specs]
    if unknown:
        parser.error(f"no benchmark {unknown[0]!r}; there are {', '.join(specs)}")
    if options.quick and options.write:
        parser.error("--quick cannot be combined with --write")
    return options


def _report(spec: BenchSpec, options: argparse.Namespace) -> None:
    """Print a benchmark's table and, with `--write`, update its section."""
    if options.kept:
        rows: list[Row] = list(stored_rows_in_order(spec))
    elif not options.quick and spec.skip_reason and (reason := spec.skip_reason()):
        print(f"  skipped: {reason}", flush=True)
        return
    else:
        rows = []
        for row in run(spec, quick=options.quick, resume=options.resume):
            rows.append(row)
            print(f"  case {len(rows)} done", file=sys.stderr, flush=True)
    print("\n".join(page.tables(spec, rows)), flush=True)
    if options.write and rows:
        if spec.draw is not None:
            page.IMAGES.mkdir(exist_ok=True)
            spec.draw(rows, page.image_path(spec))
        page.write_section(spec.name, page.section(spec, rows))
    if faults := sum(row.get("faults", 0) for row in rows):
        sys.exit(f"{spec.name}: {faults} faults")


if __name__ == "__main__":
    main()
