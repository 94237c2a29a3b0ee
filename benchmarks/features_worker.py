"""Run each line of input with the `kubestow` on the path; print its CPU seconds, or `nan` if it fails."""

import gc
import os
import sys
from contextlib import redirect_stdout
from time import process_time
from typing import Any

import kubestow as ks


def _cpu_seconds() -> float:
    times = os.times()
    return process_time() + times.children_user + times.children_system


def main() -> None:
    variables: dict[str, Any] = {"ks": ks}
    for line in sys.stdin:
        gc.collect()  # so that no call pays for the objects of earlier ones
        start = _cpu_seconds()
        try:
            with redirect_stdout(sys.stderr):
                exec(line, variables)
        except Exception as error:  # an earlier revision may lack a feature
            print(f"{line.strip()}: {error!r}", file=sys.stderr)
            start = float("nan")
        print(_cpu_seconds() - start, flush=True)


if __name__ == "__main__":
    main()
