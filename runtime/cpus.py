"""The number of CPUs that this process may use, which in a container is fewer than the host has."""

import os
from collections.abc import Iterator
from contextlib import suppress
from math import ceil
from pathlib import Path, PurePosixPath


def available_cpus(root: Path = Path("/")) -> int:
    """Return the CPUs of the process's affinity mask, or its cgroup's quota rounded up if that is lower."""
    n_cpus = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return max(min([n_cpus, *map(ceil, _quotas(root))]), 1)


def _quotas(root: Path) -> Iterator[float]:
    """Yield the CPU quota of the process's cgroup and of each ancestor that has one."""
    try:
        lines = (root / "proc/self/cgroup").read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        return
    for line in lines:
        controllers, _, path = line.partition(":")[2].partition(":")
        if controllers and "cpu" not in controllers.split(","):
            continue
        # In a container, the mount may start at the process's own cgroup. It is then found as the root.
        group = PurePosixPath(path.lstrip("/"))
        for folder in (root / "sys/fs/cgroup" / controllers / each for each in (group, *group.parents)):
            files = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if controllers else ("cpu.max",)
            with suppress(OSError, ValueError):  # a missing file, or the quota "max"
                text = " ".join((folder / name).read_text(encoding="utf-8") for name in files)
                quota, period = map(int, text.split())
                if quota > 0 and period > 0:
                    yield quota / period
