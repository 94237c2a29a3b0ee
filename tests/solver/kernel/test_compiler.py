"""The cache of the compiled kernels, and runs without them."""

import io
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod
from support.docs.import_graph import graph
from support.runners.kernels import ensure_compiled
from support.runners.search_params import only_methods, set_search_parameters

from kubestow.framework.loops.active import INTERPRETED
from kubestow.models.errors import KubestowError
from kubestow.reports.terminal.progress import ProgressReport
from kubestow.runtime.deadline import NEVER, use_clock
from kubestow.solver.api import solve
from kubestow.solver.kernel import compiler, relaxation, search
from kubestow.solver.search import array_search
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.relaxation_methods import RelaxedMethod

CROWDED = cluster(
    [node(name, cpu="3") for name in "ab"], *(pod(f"p{cpu}").req(cpu=cpu).times(3) for cpu in "12")
)

# Prints whether the smaller kernel is ready; argument 1 says whether it may be compiled.
LOAD = """
import sys
from kubestow.solver.kernel import compiler, relaxation
print(compiler._load(relaxation, compiling=sys.argv[1] == "True") is not None)
"""
READ_ONLY = """
import tempfile
def refuse(*arguments, **keywords):
    raise OSError("Read-only file system")
tempfile.TemporaryFile = refuse
"""


def loads(variables, *, compiling=False, script=LOAD):
    """Whether a new process with these environment variables gets the kernel."""
    command, environment = [sys.executable, "-c", script, str(compiling)], {**os.environ, **variables}
    return subprocess.run(command, env=environment, capture_output=True, check=True).stdout == b"True\n"


@pytest.fixture
def _array_methods_only(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0)
    only_methods(monkeypatch, LocalSearchMethod, RelaxedMethod)


def source_modules(kernel):
    """Return the kernel package's modules that a kernel imports, directly or not, itself included."""
    imports = graph()
    found = {"solver.kernel.numba_support"}  # its imports are not followed, as it imports both kernels
    to_visit = [kernel.__name__.removeprefix("kubestow.")]
    while to_visit:
        module = to_visit.pop()
        if module.startswith("solver.kernel.") and module not in found:
            found.add(module)
            to_visit += imports[module]
    return found


@pytest.mark.slow
@pytest.mark.parametrize("kernel", [search, relaxation], ids=["search", "relaxation"])
def test_the_cache_key_changes_with_every_source_that_a_kernel_imports(kernel, monkeypatch):
    read_bytes, key, modules = Path.read_bytes, compiler.source_digest(kernel), source_modules(kernel)

    def pretend_edit_of(stem):
        monkeypatch.setattr(
            Path,
            "read_bytes",
            lambda path: read_bytes(path) + b"#" if path.stem == stem else read_bytes(path),
        )

    assert len(modules) > 4
    for module in sorted(modules):
        pretend_edit_of(module.rpartition(".")[2])
        assert compiler.source_digest(kernel) != key, module


@pytest.mark.parametrize("loop", INTERPRETED, ids=lambda loop: loop.__name__)
@pytest.mark.parametrize("edited", ["its module", "types", "numba_support"])
def test_the_cache_key_of_a_loop_changes_with_its_sources(loop, edited, monkeypatch):
    read_bytes, key = Path.read_bytes, compiler.source_digest(loop)
    stem = loop.__module__.rpartition(".")[2] if edited == "its module" else edited
    monkeypatch.setattr(Path, "read_bytes", lambda path: read_bytes(path) + b"#" * (path.stem == stem))
    assert compiler.source_digest(loop) != key


@pytest.mark.slow
def test_a_damaged_cache_does_not_load_until_it_is_recompiled(tmp_path):
    variables = {"NUMBA_CACHE_DIR": str(tmp_path)}
    assert loads(variables, compiling=True)
    [index], [data] = tmp_path.rglob("*.nbi"), tmp_path.rglob("*.nbc")
    assert compiler.source_digest(relaxation) in index.name
    intact = {file: file.read_bytes() for file in (index, data)}

    def damage_only(damaged_file, content):
        for file, original in intact.items():
            file.write_bytes(content if file == damaged_file else original)

    inside, page = 20_000, 4096  # an arbitrary offset within the data file, and the bytes to lose there
    damage_only(index, intact[index][:100])
    assert not loads(variables)
    damage_only(data, intact[data][:inside] + bytes(page) + intact[data][inside + page :])
    assert not loads(variables)
    damage_only(data, intact[data][:inside])
    assert loads(variables, compiling=True)
    assert loads(variables)


@pytest.mark.slow
@pytest.mark.skipif("NUMBA_CACHE_DIR" in os.environ, reason="the cache is not in the package")
def test_read_only_installation_loads_its_kernels():
    ensure_compiled(relaxation)
    assert loads({}, script=READ_ONLY + LOAD)


@pytest.mark.slow
def test_disabled_jit_means_no_kernel():
    assert not loads({"NUMBA_DISABLE_JIT": "1"}, compiling=True)


@pytest.fixture
def compilations(monkeypatch):
    """Empty the cache, and let compiling take a minute; return the progress line at each compilation."""
    ensure_compiled(search)
    ensure_compiled(relaxation)
    kernels, lines, now = dict(compiler._loaded), [], [0.0]  # noqa: SLF001

    def compile_all():
        now[0] += 60
        lines.append(str(ProgressReport(io.StringIO())._line(0)))  # noqa: SLF001
        compiler._loaded.update(kernels)  # noqa: SLF001

    monkeypatch.setattr(compiler, "_loaded", {})
    monkeypatch.setattr(compiler, "_load", lambda module, compiling: compiler._loaded.get(module.__name__))  # noqa: SLF001
    monkeypatch.setattr(compiler, "compile_all", compile_all)
    with use_clock(lambda: now[0] + time.monotonic()):
        yield lines


def test_small_round_does_not_wait_for_the_compiler(compilations):
    assert solve(CROWDED, OPTIONS).status == "OPTIMAL"
    assert not compilations


@pytest.mark.usefixtures("_array_methods_only")
def test_large_round_waits_for_the_compiler_outside_its_time_limit(compilations):
    plan = solve(CROWDED, replace(OPTIONS, time_limit=50))
    [line] = compilations
    assert "compiling the search" in line
    assert (plan.status, plan.notes) == ("OPTIMAL", ())


def test_a_compiler_holds_the_lock_of_its_cache(monkeypatch):
    fcntl, blocked = pytest.importorskip("fcntl"), []

    def load(module, *, compiling):
        folder = os.open(compiler._dispatcher(search).stats.cache_path, os.O_RDONLY)  # noqa: SLF001
        with pytest.raises(BlockingIOError):
            fcntl.flock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.close(folder)
        blocked.append(module)

    monkeypatch.setattr(compiler, "_load", load)
    compiler.compile_all()
    assert blocked == [
        search,
        relaxation,
        *INTERPRETED,
        compiler.reinsert,
        compiler.cheapest_starts,
        compiler.explore,
    ]


@pytest.mark.usefixtures("_array_methods_only")
def test_a_run_without_the_compiled_search_says_so(monkeypatch):
    monkeypatch.setattr(array_search, "load_kernel", lambda *_, **__: None)
    plan = solve(CROWDED, OPTIONS)
    assert plan.stats.verified
    assert plan.notes == (compiler.NOT_COMPILABLE,)


@pytest.mark.usefixtures("_array_methods_only")
@pytest.mark.parametrize("cause", ["no array model", "no time to load it"])
def test_compile_note_is_absent_if_kernel_is_skipped_otherwise(cause, monkeypatch):
    ensure_compiled(search)
    if cause == "no array model":
        monkeypatch.setattr("kubestow.solver.arrays.round_model._MAX_AMOUNT", 0)
    plan = solve(CROWDED, replace(OPTIONS, work_limit=0.2 if cause == "no time to load it" else 5))
    assert (plan.status, plan.notes) == ("FEASIBLE", ())


def test_guard_ignores_a_compilation_in_another_thread():
    from numba.core.event import trigger_event

    from kubestow.solver.kernel.numba_support import run_relaxation

    def start_compiling():
        with trigger_event("numba:compile", data={}):
            return "compiled"

    def load(signature):
        with ThreadPoolExecutor(1) as pool:
            assert pool.submit(start_compiling).result() == "compiled"
        start_compiling()

    with pytest.raises(compiler._NotCached) as raised:  # noqa: SLF001
        compiler._compile(Mock(compile=load, py_func=run_relaxation), compiling=False)  # noqa: SLF001
    assert "result" not in [entry.name for entry in raised.traceback]  # it came from the loader's own thread


def test_lack_of_memory_for_numba_is_an_error_instead_of_a_weaker_search(monkeypatch):
    def fail(*_):
        raise OSError("cannot load libllvmlite.so") from OSError("failed to map segment from shared object")

    monkeypatch.setattr(compiler, "_loaded", {})
    monkeypatch.setattr(compiler, "_dispatcher", fail)
    assert compiler.load_kernel(compiler.search, NEVER, optional=True) is None
    with pytest.raises(KubestowError, match=r"^out of memory"):
        compiler.load_kernel(compiler.search, NEVER)


def test_indices_do_not_wrap_around_in_a_kernel_but_do_in_other_numba_code():
    import numba
    import numpy as np

    from kubestow.solver.kernel import numba_support

    def element_getter():
        return numba.njit("int64(int64[:, :], int64, int64)", boundscheck=True)(lambda rows, i, j: rows[i, j])

    with numba_support._without_negative_indices():  # noqa: SLF001
        in_kernel = element_getter()
    table = np.arange(6).reshape(2, 3)
    assert in_kernel(table, 1, 2) == element_getter()(table, -1, -1) == 5
    with pytest.raises(IndexError):
        in_kernel(table, -1, 0)
