"""The command line imports slow modules only if something uses them."""

import subprocess
import sys

import pytest

SCRIPT = """
import contextlib, sys
from kubestow.entry import main
with contextlib.suppress(SystemExit):
    main()
cp_model = sys.modules["ortools.sat.python.cp_model"]
was_imported = "pandas" in sys.modules
import pandas
print(was_imported, len(cp_model.CpModel().new_bool_var_series("x", pandas.Index([1, 2]))))
"""


@pytest.mark.slow
def test_solve_skips_pandas_and_series_methods_still_work():
    output = subprocess.check_output([sys.executable, "-P", "-c", SCRIPT, "solve"], text=True)
    assert output.splitlines()[-1] == "False 2"


def run_after_solve(code):
    script = SCRIPT.partition("cp_model =")[0] + code
    return subprocess.check_output([sys.executable, "-P", "-c", script, "solve"], text=True).splitlines()[-1]


@pytest.mark.slow
def test_small_round_imports_no_unused_feature():
    unused = {
        *("concurrent.futures", "importlib.metadata", "multiprocessing", "numba", "scipy", "tarfile"),
        *(f"kubestow.{name}" for name in ("planners", "simulation", "studies")),
        *(f"kubestow.framework.dra.{name}" for name in ("cel", "inventory", "search")),
    }
    assert unused.intersection(run_after_solve("print(*sys.modules)").split()) == set()


@pytest.mark.slow
def test_yaml_reader_still_refuses_control_characters():
    code = """
import pytest, yaml
with pytest.raises(yaml.reader.ReaderError) as error:
    yaml.load("a: \\x00", yaml.SafeLoader)
print(error.value.reason)
"""
    assert run_after_solve(code) == "special characters are not allowed"
