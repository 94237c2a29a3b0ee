"""Find the *axes* of a study: the generator arguments in which the instances of one family differ.

An instance's name ends in its arguments, as in `packing nodes=8 seed=0`. Every release has stored names in
this form, so the axes of any study folder can be read from its rows.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ..instances.generators.registry import FAMILIES

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

_ARGUMENT: Final = re.compile(r"\w+=.*")
_REPETITIONS: Final = ("seed", "shuffle")  # arguments that only repeat an experiment, and so are never axes


def with_arguments(name: str, arguments: Mapping[str, object]) -> str:
    """Return the name of an instance or a family, followed by its arguments."""
    return name + "".join(f" {key}={value}" for key, value in arguments.items())


def axes_of(families: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Return each instance's values on the axes of its family, given the family of each instance."""
    members: dict[str, dict[str, dict[str, str]]] = {}
    for instance, family in families.items():
        members.setdefault(family, {})[instance] = {
            name: value for name, value in arguments_of(instance).items() if name not in _REPETITIONS
        }
    values = {}
    for arguments in members.values():
        axes = _varying(list(arguments.values()))
        for instance, instance_arguments in arguments.items():
            values[instance] = {axis: instance_arguments[axis] for axis in axes if axis in instance_arguments}
    return values


def typed(axes: Mapping[str, str]) -> dict[str, int | float | str]:
    """Return an instance's values on the axes, as numbers if they are."""
    return {name: _number_or_text(text) for name, text in axes.items()}


def _number_or_text(text: str) -> int | float | str:
    for convert in (int, float):
        with suppress(ValueError):
            return convert(text)
    return text


def arguments_of(instance: str) -> dict[str, str]:
    """Return the arguments in a name, with its seed and a generator's defaults."""
    # A generator's argument may have spaces; a file's name has no seed.
    tokens = re.split(r" (?=\w+=)" if re.search(r" seed=\d+$", instance) else " ", instance)
    start = len(tokens)  # moves left over the trailing `name=value` tokens
    while start > 1 and _ARGUMENT.fullmatch(tokens[start - 1]):
        start -= 1
    arguments = dict(token.split("=", 1) for token in tokens[start:])
    is_generated = start == 1 and "seed" in arguments and tokens[0] in FAMILIES
    if is_generated:
        defaults = {
            parameter.name: str(parameter.check(parameter.default))
            for parameter in FAMILIES[tokens[0]].parameters
        }
        arguments = defaults | arguments
    return arguments


def _varying(arguments: Iterable[Mapping[str, str]]) -> list[str]:
    """Return the names of the arguments that do not have the same value in all instances."""
    arguments = list(arguments)
    names = dict.fromkeys(name for each in arguments for name in each)
    return [name for name in names if len({each.get(name) for each in arguments}) > 1]
