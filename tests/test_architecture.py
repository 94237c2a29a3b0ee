"""The house: which way imports point, and that nothing goes round in a circle (docs/architecture.md)."""

import re
import subprocess
import sys

import pytest
from support.docs.import_graph import (
    PACKAGES,
    PAGE,
    ROOT,
    file_of,
    graph,
    import_cycles,
    imported,
    modules,
    package_graph,
    reachable,
    with_picture,
)

BELOW = {
    "models": set(),
    "instances": {"models"},
    "framework": {"models"},
    "encoders": {"models", "framework"},
    "simulation": {"models", "framework"},
    "solver": {"models", "framework", "encoders"},
    "planners": {"models", "instances", "framework", "simulation", "encoders", "solver"},
    "studies": {"models", "instances", "solver", "planners", "__init__"},
    "reports": {"models", "framework", "simulation", "encoders", "solver", "planners", "studies"},
    "api": {
        *("models", "instances", "framework", "simulation", "encoders", "solver", "planners", "reports"),
        "studies",
    },
    "commands": {*PACKAGES, "__init__"},
    "cli": {*PACKAGES, "__init__"},
    "entry": {"cli"},
    "__main__": {"entry"},
    "__init__": {"api", "models", "_aliases"},
    "_aliases": set(),
}
"""What each room may import of ours; itself is always allowed.  Every file at the root is a room here."""

ARROWS = graph()


def small_package(folder, **files):
    """Write a package of a few modules below a folder; names are `room__module`."""
    for name, text in files.items():
        path = folder.joinpath(*name.split("__")).with_suffix(".py")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return folder


def test_imports_are_read_wherever_they_stand(tmp_path):
    folder = small_package(
        tmp_path,
        solver__api="from ..models.plan import Plan\nfrom . import tiers\ndef f():\n    import ortools.sat\n",
        solver__tiers="from kubestow.models import plan\nimport kubestow.models.plan\n",
        models__plan="",
    )
    assert graph(folder)["solver.api"] == {"models.plan", "solver.tiers"}
    assert graph(folder)["solver.tiers"] == {"models.plan"}
    assert "ortools.sat" in imported(folder / "solver" / "api.py", folder)


def test_a_circle_is_seen_however_long(tmp_path):
    folder = small_package(
        tmp_path,
        models__a="from .b import x\n",
        models__b="def f():\n    from ..models.c import y\n",
        models__c="from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from .a import z\n",
        models__d="from .a import z\n",
    )
    assert import_cycles(graph(folder)) == [{"models.a", "models.b", "models.c"}]


def test_no_modules_import_each_other_in_a_circle():
    assert import_cycles(ARROWS) == []


@pytest.mark.slow
def test_no_rooms_import_each_other_in_a_circle():
    assert import_cycles(package_graph(ARROWS)) == []


@pytest.mark.parametrize(
    "pattern, owners",
    [
        (r"CpSolver\(|best_objective_bound|SolutionCallback", ["solver.backends.cpsat"]),
        (r"math_opt|linear_solver|linprog|highspy", ["solver.backends.lp"]),
        (
            r"\b_?solver\.solve\(.*model\b|cp_model\.(OPTIMAL|FEASIBLE|INFEASIBLE|UNKNOWN)",
            ["planners.check.booleans.model", "solver.backends.cpsat"],
        ),
    ],
)
def test_only_the_backends_and_the_independent_checker_run_solvers(pattern, owners):
    assert matching(pattern) == owners


def test_searches_read_one_clock():
    readers = matching(r"time(\.| import )(monotonic|perf_counter|time)\b")
    assert [name for name in readers if name.startswith(("solver.", "planners."))] == ["solver.deadline"]


def test_files_are_written_through_the_atomic_helper():
    direct = r"\)\.write_(text|bytes)\(|\b(path|target)\.write_|\bopen\([^)]*\"[wxa]b?\"|\.savefig\((?!image)"
    direct += r"|NamedTemporaryFile|\bfile\.write_text\("
    # The others open the null device, a lock, and the standard streams of a child process.
    others = ["commands.group", "studies.durable", "studies.external"]
    assert matching(direct) == sorted(["models.output_file", *others])
    benchmarks = (ROOT / "benchmarks").rglob("*.py")
    writers = [path.name for path in benchmarks if re.search(direct, path.read_text(encoding="utf-8"))]
    # This one runs in another environment, which lacks kubestow.
    assert writers == ["rebalancer_worker.py"]


def matching(pattern):
    return sorted(name for name in modules() if re.search(pattern, file_of(name).read_text(encoding="utf-8")))


def test_every_file_at_the_root_is_under_the_rule():
    assert {name for name in modules() if "." not in name} == {*BELOW}


@pytest.mark.parametrize("room", BELOW)
def test_imports_point_down(room):
    wrong = [
        f"{module} imports {target}"
        for module, targets in ARROWS.items()
        if module.partition(".")[0] == room
        for target in sorted(targets)
        if target.partition(".")[0] not in BELOW[room] | {room}
    ]
    assert not wrong


def test_commands_run_operations_only_through_the_api():
    """From the packages that compute, commands take only the two types that they parse options into."""
    computing = ("framework", "encoders", "solver", "simulation", "planners", "studies")
    names = {
        name.removeprefix("kubestow.")
        for module in ARROWS
        if module.partition(".")[0] in ("cli", "commands")
        for name in imported(file_of(module))
        if name.startswith(tuple(f"kubestow.{package}" for package in computing))
    }
    assert names == {
        *("solver.options", "solver.options.SolveOptions"),
        *("studies.external", "studies.external.ExternalScheduler"),
    }


@pytest.mark.parametrize("room", sorted(BELOW.keys() - {"solver", "encoders", "planners"}))
def test_only_encoders_and_solver_know_ortools(room):
    inside = [module for module in ARROWS if module.partition(".")[0] == room]
    assert inside
    assert not [m for m in inside if any(n.startswith("ortools") for n in imported(file_of(m)))]


@pytest.mark.parametrize(
    "module",
    [
        *sorted(m for m in ARROWS if m.startswith("solver.plans.")),
        "planners.disruption.moves.replay",
        "planners.disruption.moves.sequence",
    ],
)
def test_the_replay_never_meets_the_encoders(module):
    """What judges a plan shares no code with what made it, not even through others."""
    behind = reachable(ARROWS, module) | {module}
    assert not {m for m in behind if m.startswith("encoders")}
    assert not [m for m in behind if any(n.startswith("ortools") for n in imported(file_of(m)))]


@pytest.mark.parametrize("module", sorted(m for m in ARROWS if m.startswith("planners.check")))
def test_a_check_meets_no_encoder_and_one_solver(module):
    """What is checked is checked without what made it, not even through others."""
    behind = reachable(ARROWS, module) | {module}
    assert not {m for m in behind if m.startswith("encoders")}
    asking = {m for m in behind if any(n.startswith("ortools") for n in imported(file_of(m)))}
    assert {m for m in asking if not m.startswith("planners.check.booleans")} <= {"solver.backends.cpsat"}


@pytest.mark.slow
def test_a_check_of_sums_loads_no_solver():
    """The second model is there only once a core is asked about that nothing else proves."""
    code = "import sys, kubestow.planners.check.documents; sys.exit('ortools' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_the_recount_stands_on_the_objects_alone():
    """A sum is added up by other code than that which made it: no index, no filter, no proof."""
    behind = reachable(ARROWS, "planners.check.recount")
    parts = {"planners.check.proof_input", "planners.check.recount_pods"}
    assert {module.partition(".")[0] for module in behind - parts} == {"models"}


def test_the_picture_is_current():
    """`make picture` draws it anew."""
    page = PAGE.read_text(encoding="utf-8")
    assert page == with_picture(page, ARROWS), f"{PAGE.relative_to(ROOT)} is stale: make picture"
