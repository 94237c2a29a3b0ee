"""The command line imports pandas only if something uses it."""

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
