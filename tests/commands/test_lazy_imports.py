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
def test_dependencies_with_stand_ins_still_work():
    code = """
import annotated_types, pickle, pydantic, pytest, typing, yaml
with pytest.raises(yaml.reader.ReaderError):
    yaml.load("a: \\x00", yaml.SafeLoader)
limit = annotated_types.Ge(1)
with pytest.raises(pydantic.ValidationError):
    pydantic.TypeAdapter(typing.Annotated[int, limit]).validate_python(0)
print(limit, pickle.loads(pickle.dumps(limit)) == limit, hash(pydantic.Strict()) == hash(pydantic.Strict()))
"""
    assert run_after_solve(code) == "Ge(ge=1) True True"
