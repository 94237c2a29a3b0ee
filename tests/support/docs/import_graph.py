"""The import graph of kubestow's modules and packages, read from the source.

To update the diagram in docs/architecture.md:

    PYTHONPATH=tests python -m support.docs.import_graph --write
"""

import ast
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

from support.docs.marked_page import replace_between_marks, run_generator

ROOT = Path(__file__).parents[3]
PAGE = ROOT / "docs" / "architecture.md"
MARK = "picture"

PACKAGES = (
    "commands",
    "api",
    "reports",
    "studies",
    "planners",
    "diagnosis",
    "comparison",
    "solver",
    "certificates",
    "outcomes",
    "runtime",
    "encoders",
    "simulation",
    "framework",
    "instances",
    "models",
)
"""Top-level packages, from the highest layer to the lowest."""

Graph = dict[str, set[str]]


def modules(root: Path = ROOT) -> set[str]:
    """Return the names of all modules of the package, relative to it: `solver.api`, `cli`."""
    files = [*root.glob("*.py"), *(file for name in PACKAGES for file in (root / name).rglob("*.py"))]
    return {name_of(file, root) for file in files}


def name_of(file: Path, root: Path = ROOT) -> str:
    """Return a module's name, relative to the package; that of a package's `__init__` is the package's."""
    parts = file.relative_to(root).with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" and len(parts) > 1 else parts)


def file_of(module: str, root: Path = ROOT) -> Path:
    """Return the file of a module."""
    path = root.joinpath(*module.split("."))
    return path / "__init__.py" if path.is_dir() else path.with_suffix(".py")


@cache
def imported(file: Path, root: Path = ROOT) -> set[str]:
    """Return the absolute names of everything that a file imports, including other libraries.

    `from a import b` gives both "a" and "a.b".
    """
    names = set()
    for statement in _import_statements(file, root):
        names.add(statement.module)
        names.update(f"{statement.module}.{name}" for name in statement.names)
    return names


class _Import(NamedTuple):
    """`from module import names`, with an absolute module name. A plain `import module` has no names."""

    module: str
    names: list[str]


def _statements(parent: ast.AST) -> Iterator[ast.AST]:
    """Yield all nested statements, without visiting their expressions."""
    for field in ("body", "orelse", "handlers", "finalbody", "cases"):
        for node in getattr(parent, field, ()):
            yield node
            yield from _statements(node)


@cache
def _imports_in(source: str) -> list[ast.AST]:
    return [node for node in _statements(ast.parse(source)) if isinstance(node, ast.Import | ast.ImportFrom)]


def _import_statements(file: Path, root: Path) -> Iterator[_Import]:
    """Yield all imports of a file, including those inside functions and those only for type checking."""
    package = ("kubestow", *file.relative_to(root).parent.parts)
    for node in _imports_in(file.read_text(encoding="utf-8")):
        if isinstance(node, ast.Import):
            yield from (_Import(alias.name, []) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            parts = [node.module] if node.module else []
            if node.level:  # the number of leading dots: one is this package, two is its parent
                parts = [*package[: len(package) - node.level + 1], *parts]
            yield _Import(".".join(parts), [alias.name for alias in node.names])


@cache
def graph(root: Path = ROOT) -> Graph:
    """Return which modules of the package each module imports.

    Importing a name that a package's `__init__` re-exports counts as an import of that package. Importing a
    submodule does not count as an import of its package.
    """
    module_by_absolute_name = {f"kubestow.{module}": module for module in modules(root)}
    imports: Graph = {}
    for module in module_by_absolute_name.values():
        targets = set()
        for statement in _import_statements(file_of(module, root), root):
            if not statement.names:
                targets.add(statement.module)
            for name in statement.names:
                submodule = f"{statement.module}.{name}"
                targets.add(submodule if submodule in module_by_absolute_name else statement.module)
        internal = {module_by_absolute_name[name] for name in targets if name in module_by_absolute_name}
        imports[module] = internal - {module}
    return imports


def package_of(module: str) -> str:
    """Cut a module's name after its second level.

    `outcomes.replay` gives the subpackage `outcomes`; `solver.api` and `cli` stay as they are.
    """
    return ".".join(module.split(".")[:2])


def package_graph(edges: Graph) -> Graph:
    """Return the graph between subpackages."""
    packages: Graph = defaultdict(set)
    for module, targets in edges.items():
        for target in targets:
            if package_of(module) != package_of(target):
                packages[package_of(module)].add(package_of(target))
    return dict(packages)


def reachable(edges: Graph, start: str) -> set[str]:
    """Return all modules that a module imports, directly or through others."""
    seen, stack = set(), [start]
    while stack:
        for target in edges.get(stack.pop(), ()):
            if target not in seen:
                seen.add(target)
                stack.append(target)
    return seen


def import_cycles(edges: Graph) -> list[set[str]]:
    """Return the sets of modules that form import cycles."""
    descendants = {module: reachable(edges, module) for module in edges}
    cycles: list[set[str]] = []
    for module in sorted(edges):
        cycle = {other for other in descendants[module] if module in descendants.get(other, ())}
        if cycle and cycle not in cycles:
            cycles.append(cycle)
    return cycles


# -- the diagram --


def box_of(module: str) -> str:
    """Return the diagram box that a module belongs to; modules in the repository root belong to `cli`."""
    top = module.partition(".")[0]
    return top if top in PACKAGES else "cli"


def reduced_graph(edges: Graph) -> Graph:
    """Return the edges of the diagram: the transitive reduction of the top-level graph."""
    boxes: Graph = {box_of(module): set() for module in edges}
    for module in edges.keys() - {"__init__"}:
        imported_boxes = {box_of(target) for target in edges[module] - {"__init__"}}
        boxes[box_of(module)] |= imported_boxes - {box_of(module)}
    return {
        box: {
            target
            for target in targets
            if not any(target in reachable(boxes, other) for other in targets - {target})
        }
        for box, targets in boxes.items()
    }


def picture(edges: Graph) -> str:
    """Return the diagram as Mermaid text."""
    shown = reduced_graph(edges)
    lines = ["```mermaid", "flowchart TD"]
    lines += [f"  {box} --> {target}" for box in sorted(shown) for target in sorted(shown[box])]
    return "\n".join([*lines, "```", ""])


def with_picture(page: str, edges: Graph) -> str:
    """Return the page with its diagram up to date."""
    return replace_between_marks(page, MARK, picture(edges))


if __name__ == "__main__":
    run_generator(PAGE, __doc__.partition("\n")[0], lambda page: with_picture(page, graph()))
