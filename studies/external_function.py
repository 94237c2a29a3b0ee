"""The process in which `studies.external` calls a Python scheduler. It prints the placements as CSV."""

import csv
import os
import pickle
import sys
from collections.abc import Mapping
from pkgutil import resolve_name


def main() -> None:
    """Read the function and the snapshot that the parent process pickled, and call one with the other."""
    path, function, snapshot = pickle.load(sys.stdin.buffer)
    sys.path[:0] = [os.getcwd(), *path]
    with os.fdopen(os.dup(1), "w", encoding="utf-8", newline="") as output:
        os.dup2(2, 1)  # whatever the function prints is its log
        sys.stdout = sys.stderr
        schedule = resolve_name(function) if isinstance(function, str) else pickle.loads(function)
        placements = schedule(pickle.loads(snapshot))
        if not isinstance(placements, Mapping):
            sys.exit(f"must return a mapping of pods to nodes, not {type(placements).__name__}")
        csv.writer(output).writerows([("pod", "node"), *placements.items()])


if __name__ == "__main__":
    main()
