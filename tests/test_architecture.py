"""Import direction, import cycles and other rules of docs/architecture.md."""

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

pytestmark = pytest.mark.quick

BASE = {"models", "runtime"}
ROUND = {*BASE, "framework", "outcomes"}
ALLOWED_IMPORTS = {
    "models": set(),
    "runtime": {"models"},
    "instances": BASE,
    "framework": BASE,
    "outcomes": ROUND,
    "encoders": ROUND,
    "certificates": {*ROUND, "instances"},
    "simulation": {*ROUND, "instances"},
    "solver": {*ROUND, "certificates", "encoders"},
    "comparison": {*ROUND, "instances", "encoders", "solver"},
    "diagnosis": {*ROUND, "instances", "solver", "comparison"},
    "planners": {*PACKAGES} - {"commands", "api", "reports", "studies"},
    "studies": {*BASE, "instances", "outcomes", "solver", "comparison", "planners", "__init__"},
    "reports": {*ROUND, "solver", "diagnosis", "planners", "studies"},
    "api": {*PACKAGES} - {"commands"},
    "commands": {*PACKAGES, "__init__"},
    "cli": {*PACKAGES, "__init__"},
    "entry": {"cli", "commands"},
    "__main__": {"entry"},
    "__init__": {"api", "framework", "models", "planners", "simulation"},
}
"""Allowed internal imports by package, besides itself. Each root module counts as a package."""

IMPORT_GRAPH = graph()


def small_package(folder, **files):
    """Write a package of a few modules below a folder; names are `package__module`."""
    for name, text in files.items():
        path = folder.joinpath(*name.split("__")).with_suffix(".py")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return folder


def test_import_graph_includes_relative_and_nested_imports(tmp_path):
    folder = small_package(
        tmp_path,
        solver__api="from ..models.plan import Plan\nfrom . import tiers\ndef f():\n    import ortools.sat\n",
        solver__tiers="from kubestow.models import plan\nimport kubestow.models.plan\n",
        models__plan="",
    )
    assert graph(folder)["solver.api"] == {"models.plan", "solver.tiers"}
    assert graph(folder)["solver.tiers"] == {"models.plan"}
    assert "ortools.sat" in imported(folder / "solver" / "api.py", folder)


def test_indirect_import_cycle_is_detected(tmp_path):
    folder = small_package(
        tmp_path,
        models__a="from .b import x\n",
        models__b="def f():\n    from ..models.c import y\n",
        models__c="from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from .a import z\n",
        models__d="from .a import z\n",
    )
    assert import_cycles(graph(folder)) == [{"models.a", "models.b", "models.c"}]


def test_modules_have_no_import_cycles():
    assert import_cycles(IMPORT_GRAPH) == []


@pytest.mark.slow
def test_packages_have_no_import_cycles():
    assert import_cycles(package_graph(IMPORT_GRAPH)) == []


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
def test_only_backends_and_independent_checker_run_solvers(pattern, owners):
    assert modules_matching(pattern) == owners


def test_searches_read_one_clock():
    readers = modules_matching(r"time(\.| import )(monotonic|perf_counter|time)\b")
    searching = ("solver.", "certificates.", "comparison.", "diagnosis.", "planners.")
    assert [name for name in readers if name.startswith(searching)] == []


DIRECT_WRITES = (
    # `Path.write_text` and `write_bytes`. The atomic helper has a `write_bytes` too, so these
    # patterns match only a receiver that looks like a path: `(folder / name)`, `path`, `target` or `file`.
    r"\)\.write_(text|bytes)\(",
    r"\b(path|target)\.write_",
    r"\bfile\.write_text\(",
    r"\bopen\([^)]*\"[wxa]b?\"",  # `open` in a mode that writes
    r"\.savefig\((?!image)",  # a figure, unless it goes to the in-memory buffer `image`
    r"NamedTemporaryFile",
)


def test_files_are_written_through_atomic_helper():
    direct_write = "|".join(DIRECT_WRITES)
    assert modules_matching(direct_write) == [
        "commands.group",  # opens the null device
        "runtime.output_file",  # the helper itself
        "studies.folder",  # opens a lock file
        "studies.function_host",  # passes jobs through a private folder
        "studies.process_group",  # opens the standard streams of a child process
    ]
    benchmarks = (ROOT / "benchmarks").rglob("*.py")
    writers = [path.name for path in benchmarks if re.search(direct_write, path.read_text(encoding="utf-8"))]
    assert writers == []


def modules_matching(pattern):
    return sorted(name for name in modules() if re.search(pattern, file_of(name).read_text(encoding="utf-8")))


TAKEN_APART = r"\.(startswith|endswith|removeprefix|removesuffix|r?partition|r?split|find)\((?!\)\))"
OUR_WORDS = r"\b(note|cause|condition|caveat|remedy|(cause|step|fix|reason)\.text|\w+\.reason)"


def test_notes_causes_and_conditions_are_not_parsed():
    """Their words may change. Decide on a `Fact`, a `Note`'s fields or another value instead."""
    parsing = (
        OUR_WORDS + TAKEN_APART,
        rf"\.(match|fullmatch|search|findall|sub)\(.*{OUR_WORDS}\)",
        rf'(?<!\bfor )"[^"]+" (not )?in (\w+\.)?{OUR_WORDS}\b(?![.\[])',
    )
    assert modules_matching("|".join(parsing)) == [
        "models.lifecycle.startup",  # reads the kubelet's reasons, which are input
        "studies.report",  # merges the notes of stored runs, which have only their text
    ]


def test_errors_are_not_stripped_of_their_field():
    """`OptionError` and `InputError` have the field and the problem apart."""
    assert modules_matching(r"str\(\w*error\)\.remove(prefix|suffix)") == []


def test_only_the_tiers_module_parses_their_names():
    parsing = rf'LEVEL_TIER_PATTERN|\btier(\.name)?{TAKEN_APART}|"(weight|scheduled|violations|evicted)\["'
    assert modules_matching(parsing) == ["models.tiers"]


def test_every_top_level_module_has_import_rule():
    assert {name for name in modules() if "." not in name} == {*ALLOWED_IMPORTS}


@pytest.mark.parametrize("package", ALLOWED_IMPORTS)
def test_package_imports_only_allowed_packages(package):
    violations = [
        f"{module} imports {target}"
        for module, targets in IMPORT_GRAPH.items()
        if module.partition(".")[0] == package
        for target in sorted(targets)
        if target.partition(".")[0] not in ALLOWED_IMPORTS[package] | {package}
    ]
    assert not violations


def test_commands_run_operations_only_through_api():
    """From the packages that compute, commands take only the two types that they parse options into."""
    computing = tuple({*PACKAGES} - {"commands", "api", "reports", "instances", *BASE})
    names = {
        name.removeprefix("kubestow.")
        for module in IMPORT_GRAPH
        if module.partition(".")[0] in ("cli", "commands")
        for name in imported(file_of(module))
        if name.startswith(tuple(f"kubestow.{package}" for package in computing))
    }
    assert names == {
        *("solver.options", "solver.options.SolveOptions"),
        *("studies.external", "studies.external.ExternalScheduler"),
    }


@pytest.mark.parametrize("package", sorted(ALLOWED_IMPORTS.keys() - {"solver", "encoders", "planners"}))
def test_only_encoders_solver_and_planners_import_ortools(package):
    package_modules = [module for module in IMPORT_GRAPH if module.partition(".")[0] == package]
    assert package_modules
    assert not [m for m in package_modules if any(n.startswith("ortools") for n in imported(file_of(m)))]


@pytest.mark.parametrize(
    "module",
    [
        *sorted(m for m in IMPORT_GRAPH if m.startswith("outcomes.")),
        "planners.moves.replay",
        "planners.moves.sequence",
    ],
)
def test_replay_imports_no_encoder_or_ortools(module):
    """The replay shares no code with the search, even transitively."""
    dependencies = reachable(IMPORT_GRAPH, module) | {module}
    assert not {m for m in dependencies if m.startswith("encoders")}
    assert not [m for m in dependencies if any(n.startswith("ortools") for n in imported(file_of(m)))]


@pytest.mark.parametrize("module", sorted(m for m in IMPORT_GRAPH if m.startswith("planners.check")))
def test_checker_imports_no_encoder_and_only_cpsat_backend(module):
    """The checker shares no code with the encoders, even transitively."""
    dependencies = reachable(IMPORT_GRAPH, module) | {module}
    assert not {m for m in dependencies if m.startswith("encoders")}
    ortools_users = {m for m in dependencies if any(n.startswith("ortools") for n in imported(file_of(m)))}
    assert {m for m in ortools_users if not m.startswith("planners.check.booleans")} <= {
        "solver.backends.cpsat"
    }


@pytest.mark.slow
def test_importing_checker_loads_no_solver():
    """The checker imports its own CP-SAT model only when it needs it.

    That is when an answer claims that a set of rules is infeasible, and no simpler proof confirms it.
    """
    code = "import sys, kubestow.planners.check.documents; sys.exit('ortools' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_solving_a_round_imports_no_further_command():
    code = (
        "import atexit, sys; from kubestow.entry import main; sys.argv[1:] = ['solve', '-q'];"
        "atexit.register(lambda: print(*sys.modules, file=sys.stderr)); main()"
    )
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stderr
    extras = ("planners", "simulation", "studies", "diagnosis.why", "commands.drain")
    unneeded = (*(f"kubestow.{name}" for name in extras), "numba", "pandas", "scipy")
    assert "kubestow.solver.round" in loaded.split()
    assert [name for name in loaded.split() if name.startswith(unneeded)] == []


VERIFIERS = {
    "Certificates of rounds": ("certificates.knapsacks.verifier", "certificates.pools.verifier"),
    "Certificates of planners": ("certificates.node_choice.verifier",),
    "The replays": ("outcomes.replay", "planners.moves.replay"),
    "`check`": ("planners.check.documents",),
}
VERIFYING_CODE = (
    *("certificates", "planners.check", "framework.dra.checker"),
    *("outcomes.replay", "outcomes.role_errors", "planners.moves.replay"),
)


def test_manual_lists_the_code_that_verifiers_share_with_the_search():
    """A bug there could fool both. Everything trusts the readers and the model of kube-scheduler."""
    rows = [line.strip("| ").split(" | ") for line in (ROOT / "docs/proof.md").read_text().splitlines()]
    listed = {row[0]: sorted(re.findall(r"`([\w./]+)`", row[1])) for row in rows if row[0] in VERIFIERS}
    known = {"framework.build", *(m for m in IMPORT_GRAPH if m.startswith(("models", "instances")))}
    known |= reachable(IMPORT_GRAPH, "framework.runs.greedy") | reachable(IMPORT_GRAPH, "framework.build")
    actual = {}
    for verifier, entries in VERIFIERS.items():
        own = {m for entry in entries for m in (entry, *reachable(IMPORT_GRAPH, entry))}
        imports = {target for m in own if m.startswith(VERIFYING_CODE) for target in IMPORT_GRAPH[m]}
        shared = {m for m in imports - known if not m.startswith(VERIFYING_CODE)}
        actual[verifier] = sorted("/".join(m.split(".")[-2:]) for m in shared)
        known |= shared
    assert listed == actual, str(actual)


def test_recount_depends_only_on_models():
    """The checker recomputes an answer's totals without the index, filters or proofs that produced them."""
    dependencies = reachable(IMPORT_GRAPH, "planners.check.recount")
    own_helpers = {"planners.check.proof_input", "planners.check.recount_pods"}
    assert {module.partition(".")[0] for module in dependencies - own_helpers} == {"models"}


def test_architecture_diagram_is_current():
    """`make picture` regenerates it."""
    page = PAGE.read_text(encoding="utf-8")
    assert page == with_picture(page, IMPORT_GRAPH), f"{PAGE.relative_to(ROOT)} is stale: make picture"
