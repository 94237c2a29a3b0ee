"""The default number of workers follows CPU affinity and cgroup quotas."""

import os

import pytest

from kubestow.runtime.cpus import available_cpus
from kubestow.solver.options import SolveOptions

V1 = {"cpu,cpuacct/cpu.cfs_period_us": "100000\n"}


@pytest.fixture(autouse=True)
def host_with_64_cpus_of_which_8_are_allowed(monkeypatch):
    monkeypatch.setattr(os, "cpu_count", lambda: 64)
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(8)), raising=False)


@pytest.mark.parametrize(
    "groups, files, expected",
    [
        pytest.param(None, {}, 8, id="no cgroups"),
        pytest.param("0::/\n", {"cpu.max": "max 100000\n"}, 8, id="no quota"),
        pytest.param("0::/\n", {"cpu.max": "150000 100000\n"}, 2, id="a fraction is rounded up"),
        pytest.param("0::/\n", {"cpu.max": "1000 100000\n"}, 1, id="less than one"),
        pytest.param("0::/\n", {"cpu.max": "1600000 100000\n"}, 8, id="above the affinity"),
        pytest.param(
            "0::/a/b\n", {"a/cpu.max": "300000 100000", "a/b/cpu.max": "max 100000"}, 3, id="ancestor"
        ),
        pytest.param(
            "3:cpu,cpuacct:/host/pod\n", V1 | {"cpu,cpuacct/cpu.cfs_quota_us": "400000"}, 4, id="v1"
        ),
        pytest.param(
            "3:cpu,cpuacct:/\n", V1 | {"cpu,cpuacct/cpu.cfs_quota_us": "-1"}, 8, id="v1 without quota"
        ),
    ],
)
def test_available_cpus_are_the_lower_of_affinity_and_quota(tmp_path, groups, files, expected):
    texts = {f"sys/fs/cgroup/{name}": text for name, text in files.items()}
    for name, text in (texts | ({"proc/self/cgroup": groups} if groups else {})).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert available_cpus(tmp_path) == expected


def test_default_workers_do_not_exceed_the_affinity():
    assert SolveOptions().workers == available_cpus() <= 8
