"""The package as a whole: what is shipped, and what an import costs."""

import ast
import runpy
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from support.docs.import_graph import PACKAGES

import kubestow

ROOT = Path(kubestow.__file__).parent
PYPROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())
SETUPTOOLS = PYPROJECT["tool"]["setuptools"]

# These are slow to import, and `--help` does not need them.
HEAVY = ("ortools", "numpy", "pandas", "pydantic", "yaml", "rich", "orjson")


def test_importing_command_line_is_light():
    code = "import sys, kubestow.cli; print('\\n'.join(sys.modules))"
    run = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    roots = {name.partition(".")[0] for name in run.stdout.split()}
    assert not roots.intersection(HEAVY)


def test_every_package_is_listed():
    packages = {
        ".".join(("kubestow", *path.parent.relative_to(ROOT).parts))
        for top_package in PACKAGES
        for path in (ROOT / top_package).rglob("*.py")
    }
    assert sorted(packages | {"kubestow"}) == SETUPTOOLS["packages"]


def test_every_package_has_init_with_docstring():
    for name in SETUPTOOLS["packages"]:
        init = ROOT.joinpath(*name.split(".")[1:]) / "__init__.py"
        assert ast.get_docstring(ast.parse(init.read_text())), f"{init} has no docstring"


def test_every_data_file_is_shipped():
    """A data file that no package-data pattern matches would work in a checkout, but not in the wheel."""
    shipped = set()
    for package, patterns in SETUPTOOLS["package-data"].items():
        folder = ROOT.joinpath(*package.split(".")[1:])
        shipped |= {path for pattern in patterns for path in folder.glob(pattern)}
    package_dirs = [ROOT / top_package for top_package in PACKAGES]
    files = (p for top_package in package_dirs for p in top_package.rglob("*") if p.is_file())
    data = {p for p in files if p.suffix != ".py" and "__pycache__" not in p.parts}
    assert data <= shipped
    assert ROOT / "py.typed" in shipped


@pytest.mark.slow
def test_wheel_contains_typing_marker_and_catalogue():
    """Ask setuptools which files it would put into a wheel."""
    code = (
        "from setuptools import Distribution\n"
        "d = Distribution({'script_name': 'setup.py'}); d.parse_config_files()\n"
        "b = d.get_command_obj('build_py'); b.build_lib = 'wheel'; b.ensure_finalized()\n"
        "print('\\n'.join(b.get_outputs(include_bytecode=0)))"
    )
    run = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True)
    files = {Path(line).relative_to("wheel").as_posix() for line in run.stdout.split()}
    assert {"kubestow/py.typed", "kubestow/cli.py", "kubestow/instances/catalogue/index.yaml"} <= files
    assert not [f for f in files if f.startswith("kubestow/tests") or "conftest" in f]


def test_pins_satisfy_declared_requirements():
    """constraints.txt has one version of each dependency, every extra included, within its range."""
    lines = (ROOT / "constraints.txt").read_text().splitlines()
    pins = [Requirement(line) for line in lines if not line.startswith("#")]
    extras = PYPROJECT["project"]["optional-dependencies"]
    declared = [*PYPROJECT["project"]["dependencies"], *(line for name in extras for line in extras[name])]
    for requirement in map(Requirement, declared):
        matching_pins = [
            pin for pin in pins if canonicalize_name(pin.name) == canonicalize_name(requirement.name)
        ]
        assert matching_pins, f"{requirement} is not pinned: make constraints"
        for pin in matching_pins:
            [version] = [spec.version for spec in pin.specifier]
            assert version in requirement.specifier, f"{pin} is stale: make constraints"


def test_lower_bounds_for_users_are_the_tested_versions():
    lines = (ROOT / "constraints.txt").read_text().splitlines()
    extras = PYPROJECT["project"]["optional-dependencies"]
    for_users = (line for name in extras.keys() - {"dev", "docs", "bench"} for line in extras[name])
    for requirement in map(Requirement, [*PYPROJECT["project"]["dependencies"], *for_users]):
        for bound in (spec.version for spec in requirement.specifier if spec.operator == ">="):
            assert f"{canonicalize_name(requirement.name)}=={bound}" in lines, f"raise {requirement}"


def test_all_files_name_the_same_python():
    version = (ROOT / ".python-version").read_text().strip()
    assert sys.version.startswith(f"{version}.")
    assert PYPROJECT["project"]["requires-python"].startswith(f">={version},")
    assert (ROOT / "Containerfile").read_text().count(f"FROM python:{version}-slim") == 2
    for page in ("README.md", "docs/install.md"):
        assert f"Python {version}" in (ROOT / page).read_text()


def test_root_module_imports_without_package():
    """pytest imports it like that from a checkout whose name is not an identifier."""
    assert runpy.run_path(str(ROOT / "__init__.py"))["__version__"] == kubestow.__version__
