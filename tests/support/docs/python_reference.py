"""The Python reference, from the source. Run as a module (`make examples`), it writes the page."""

import ast
import inspect
import re
from enum import Enum
from functools import cached_property
from textwrap import dedent

import kubestow
from kubestow.api.builders.nodes import NodeBuilder
from kubestow.api.builders.pods import PodBuilder
from kubestow.api.builders.policies import BudgetBuilder
from kubestow.api.results import Result
from kubestow.api.search import Search
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.moves import MoveOptions
from kubestow.models.snapshot import Snapshot
from kubestow.planners.policies.device_views import DeviceRequestView, DeviceView
from kubestow.planners.policies.views import JobView, NodeView, PodView
from kubestow.solver.model.user_model import ModelTier, PodCount
from kubestow.solver.options import SolveOptions
from support.paths import ROOT

PAGE = ROOT / "docs" / "reference" / "python.md"
INTRODUCTION = """\
# Python reference

<!-- Generated from the docstrings by `make examples`. -->
<!-- fmt:off -->

Signatures of the public API, after `import kubestow as ks`. [Use the Python API](../python.md) has examples.

- An `Instance` is a `Cluster`, a `Snapshot`, a path or the name of a bundled example.
- `**search` takes the keys of [`Search`](#search), with the defaults of [`SolveOptions`](#solveoptions)."""
WIDTH = 100


def sections():
    """Return the documented objects under their headings."""
    exported = [getattr(kubestow, name) for name in kubestow.__all__]
    classes = [item for item in exported if inspect.isclass(item)]
    return {
        "Functions": [item for item in exported if item not in classes],
        "Classes": [
            *(item for item in classes if not issubclass(item, Result)),
            ModelTier,
            PodCount,
            NodeView,
            PodView,
            JobView,
            DeviceView,
            DeviceRequestView,
        ],
        "Results": [Result, *(item for item in classes if issubclass(item, Result))],
        "Builders": [NodeBuilder, PodBuilder, BudgetBuilder],
        "Argument types": [Search, SolveOptions, MoveOptions, EvictionLimits, Snapshot],
    }


def definition(item):
    """Return the syntax tree of a function or class, whose annotations are as the source writes them."""
    return ast.parse(dedent(inspect.getsource(item))).body[0]


def default_text(value, node):
    """Return a simple default as its value, and any other as its source."""
    value = value.value if isinstance(value, Enum) else value
    return repr(value) if isinstance(value, str | int | float) else ast.unparse(node)


def signature(function, name, *, method=False):
    """Format a function's signature under `name`; for a `method`, omit the first parameter."""
    node, parameters = definition(function), inspect.signature(function).parameters
    args = node.args
    positional = [*args.posonlyargs, *args.args]
    # The defaults belong to the last positional parameters.
    defaults = dict(zip(reversed(positional), reversed(args.defaults), strict=False))
    defaults |= dict(zip(args.kwonlyargs, args.kw_defaults, strict=True))

    def text(arg):
        if (default := defaults.get(arg)) is None:
            return ast.unparse(arg)
        return f"{ast.unparse(arg)} = {default_text(parameters[arg.arg].default, default)}"

    parts = [*map(text, args.posonlyargs), "/"] if args.posonlyargs else []
    parts += map(text, args.args)
    if args.vararg or args.kwonlyargs:
        parts.append(f"*{text(args.vararg) if args.vararg else ''}")
    parts += map(text, args.kwonlyargs)
    if args.kwarg:
        parts.append(f"**{text(args.kwarg)}")
    parts = parts[1:] if method else parts
    returns = f" -> {ast.unparse(node.returns)}" if node.returns and node.name != "__init__" else ""
    line = f"{name}({', '.join(parts)}){returns}"
    if len(line) <= WIDTH:
        return line
    return "\n".join([f"{name}(", *(f"    {part}," for part in parts), f"){returns}"])


def markdown(docstring):
    """Convert a docstring in NumPy's style: each section becomes a list."""
    # Splitting at underlined headings gives [summary, title, body, title, body, ...].
    summary, *rest = re.split(r"\n\n(\w+)\n-{3,}\n", docstring)
    blocks = [summary]
    for title, body in zip(rest[::2], rest[1::2], strict=True):
        entries = []
        # An entry is an unindented line, such as "name : type", and the indented lines below it.
        for term, description in re.findall(r"(?m)^(\S.*)\n?((?: +.*\n?)*)", body):
            if description.strip():
                entries.append(f"- `{term.partition(' : ')[0]}`: {' '.join(description.split())}")
        if entries:
            blocks += [f"**{title}**", "\n".join(entries)]
    return "\n\n".join(blocks)


def code(text):
    return f"```python\n{text}\n```"


def members(cls, documented):
    """Yield the code and description of each public member that no documented base class has."""
    # What a documented base class has, itself or by inheritance, is shown in that class's section.
    documented_bases = [base for base in cls.__mro__[1:] if base in documented]
    shown_elsewhere = {ancestor for base in documented_bases for ancestor in base.__mro__}
    shown_names = {name for ancestor in shown_elsewhere for name in vars(ancestor)}
    # That leaves the class itself and its undocumented bases, such as mixins.
    for owner in cls.__mro__:
        if owner in shown_elsewhere or not owner.__module__.startswith("kubestow"):
            continue
        for node in definition(owner).body:
            if not isinstance(node, ast.FunctionDef) or node.name in shown_names or node.name.startswith("_"):
                continue
            shown_names.add(node.name)
            member, name = vars(owner)[node.name], f"{cls.__name__}.{node.name}"
            if inspect.isroutine(member) and not isinstance(member, cached_property):
                function = getattr(member, "__func__", member)  # unwraps class and static methods
                yield code(signature(function, name, method=not isinstance(member, staticmethod)))
            else:  # a property
                yield code(f"{name}: {ast.unparse(node.returns)}")
            yield markdown(ast.get_docstring(node) or "")


def class_blocks(cls, documented):
    """Yield the Markdown blocks of a class: its header and fields, its docstring, and its members."""
    body = definition(cls).body
    fields = [
        f"    {ast.unparse(node)}"
        for node in body
        if isinstance(node, ast.AnnAssign) and not node.target.id.startswith("_")
    ]
    if any(isinstance(node, ast.FunctionDef) and node.name == "__init__" for node in body):
        header = signature(cls.__init__, f"class {cls.__name__}", method=True)
    else:
        bases = ", ".join(base.__name__ for base in cls.__bases__ if base in documented)
        header = f"class {cls.__name__}" + (f"({bases})" if bases else "")
    yield code("\n".join([f"{header}:", *fields]) if fields else header)
    if cls.__name__ not in kubestow.__all__:
        yield f"In `{cls.__module__}`."
    yield markdown(inspect.getdoc(cls))
    yield from members(cls, documented)


def page():
    blocks, contents = [INTRODUCTION], sections()
    documented = [item for items in contents.values() for item in items]
    for heading, items in contents.items():
        blocks.append(f"## {heading}")
        for item in items:
            name = f"ks.{item.__name__}" if item.__name__ in kubestow.__all__ else item.__name__
            blocks.append(f"### {name}")
            if inspect.isclass(item):
                blocks += class_blocks(item, documented)
            else:
                blocks += [code(signature(item, name)), markdown(inspect.getdoc(item))]
    return "\n\n".join(filter(None, blocks)) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
