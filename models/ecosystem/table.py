"""The form of a support table, which classifies the fields, keys and kinds of one project.

A *key* is that of a label or annotation. A field's *path* starts below `spec` and has no list indices. Tables
list names separated by spaces, with braces for a common prefix: `a.{b c}` stands for `a.b a.c`.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import field
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Final, Literal, get_args

from ..lazy_dataclass import dataclass

Support = Literal["modelled", "partial", "harmless", "evictions", "purchases", "simulations", "unmodelled"]
QUIET: Final = ("modelled", "partial", "harmless")
"""The levels of support for which a table gives no condition."""

# Common reasons why a name is harmless.
RECORD: Final = "written by the project to record its own state"
RUNTIME: Final = "configures only what runs inside the containers"
NETWORK: Final = "configures only Services, DNS or network policies"
CLEANUP: Final = "applies only once the job has ended or is deleted"
PREFERENCE: Final = "orders the allowed placements, and forbids none"
FOREIGN: Final = "set by other software, and never read by the project's controllers"


def expanded(text: str) -> Iterator[str]:
    """Yield the names in a table's list."""
    prefixes: list[str] = []
    for token in re.findall(r"[^\s{}]+\{?|\}", text):
        if token == "}":
            prefixes.pop()
        elif token.endswith("{"):
            prefixes.append(token[:-1])
        else:
            yield "".join(prefixes) + token


@dataclass(frozen=True, eq=False)
class Names:
    """Names by their support. A name that is not listed is unmodelled; `*` matches any text.

    Attributes
    ----------
    partial : str
        Names for which an adapter reports a condition only if the cluster's state makes them matter.
    harmless : mapping
        Names that change no answer, by the reason for that.
    evictions, purchases, simulations : str
        Names that are harmless for placing a pod, but unmodelled for answers that delete running pods, that
        buy nodes, or in which time passes. A simulation also deletes pods.
    neutral : mapping
        The values for which an unmodelled name has no effect. For a field without an entry, 0 and false.
    patterns : mapping
        For an unmodelled field of free text, a regular expression without which it has no effect.
    values : mapping
        The modelled values of an enumeration in a kind that has no typed model.
    status : tuple of str
        The unmodelled fields of the status that override the spec.
    maps : tuple of str
        The fields that are maps of objects. Paths omit their keys, like list indices.
    """

    modelled: str = ""
    partial: str = ""
    harmless: Mapping[str, str] = field(default_factory=dict)
    evictions: str = ""
    purchases: str = ""
    simulations: str = ""
    unmodelled: str = ""
    neutral: Mapping[str, tuple[object, ...]] = field(default_factory=dict)
    patterns: Mapping[str, str] = field(default_factory=dict)
    values: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    status: tuple[str, ...] = ()
    maps: tuple[str, ...] = ()

    def listed(self, level: Support) -> list[str]:
        """Return the names that have one level of support."""
        return list(
            expanded(" ".join(self.harmless.values()) if level == "harmless" else getattr(self, level))
        )

    @cached_property
    def support(self) -> dict[str, Support]:
        """The support of each listed name."""
        return {name: level for level in get_args(Support) for name in self.listed(level)}

    @cached_property
    def parents(self) -> frozenset[str]:
        """The paths that have listed paths below them."""
        return frozenset(name[: dot.start()] for name in self.support for dot in re.finditer(r"\.", name))

    def entry(self, name: str) -> str:
        """Return the listed name or pattern that covers a name; empty if there is none."""
        if name in self.support:
            return name
        return next((item for item in self.support if _matches(name, item)), "")


def _matches(name: str, entry: str) -> bool:
    """Whether an entry is a pattern that covers a name. The prefix saves compiling most patterns."""
    prefix, star, _ = entry.partition("*")
    return bool(star) and name.startswith(prefix) and fnmatchcase(name, entry)


@dataclass(frozen=True, kw_only=True, eq=False)
class Project:
    """The support table of one project.

    Attributes
    ----------
    version : str
        The upstream release that the table describes. It also has the names of earlier releases.
    domains : tuple of str
        The project owns these API groups and key prefixes, and their subdomains.
    scheduler : str
        The default `schedulerName` of its pods.
    image : str
        The last two parts of its controller's image name, whose tag shows the installed release.
    fields : mapping
        The fields of each kind that is read, by `Kind.group`.
    kinds : Names
        Its other kinds, as `Kind.group`.
    triggers : mapping
        For an unmodelled kind, the path of a field without which an object has no effect.
    """

    name: str
    version: str = ""
    domains: tuple[str, ...] = ()
    scheduler: str = ""
    image: str = ""
    fields: Mapping[str, Names] = field(default_factory=dict)
    keys: Names = field(default_factory=Names)
    kinds: Names = field(default_factory=Names)
    triggers: Mapping[str, str] = field(default_factory=dict)

    def owns(self, domain: str) -> bool:
        """Whether an API group or key prefix is the project's."""
        return any(domain == item or domain.endswith(f".{item}") for item in self.domains)
