"""The process in which `studies.external` calls a Python scheduler.

It prints the placements as CSV, and writes the function's seconds to the file that its argument names.
"""

import csv
import os
import pickle
import sys
import time
from collections.abc import Mapping
from contextlib import ExitStack
from pkgutil import resolve_name

from .. import RoundView  # noqa: F401 - keeps the import out of the function's time
from ..models.extensions import INHERITED, registered
from ..models.output_file import write_file


def main() -> None:
    """Unpickle the function and the snapshot from standard input, and print the function's placements."""
    path, function, packed_round = pickle.load(sys.stdin.buffer)
    sys.path[:0] = [os.getcwd(), *path]
    with os.fdopen(os.dup(1), "w", encoding="utf-8", newline="") as output, ExitStack() as stack:
        os.dup2(2, 1)  # Send anything that the function prints to stderr, to keep it out of the CSV.
        sys.stdout = sys.stderr
        schedule = resolve_name(function) if isinstance(function, str) else pickle.loads(function)
        snapshot, rules = pickle.loads(packed_round)
        for rule in rules:
            stack.enter_context(registered(rule))
            INHERITED.add(str(rule))
        start = time.monotonic()
        placements = schedule(snapshot)
        write_file(sys.argv[1], repr(time.monotonic() - start))
        if not isinstance(placements, Mapping):
            sys.exit(f"must return a mapping of pods to nodes, not {type(placements).__name__}")
        csv.writer(output).writerows([("pod", "node"), *placements.items()])


if __name__ == "__main__":
    main()
