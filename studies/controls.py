"""Pair each instance of a study with its *control*, which differs from it only in one swept argument."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from .axes import arguments_of, axes_of, typed

if TYPE_CHECKING:
    from collections.abc import Mapping


def controls_of(families: Mapping[str, str], control: Mapping[str, object]) -> dict[str, str]:
    """Return the name of each instance's control, given each instance's family. A control is its own.

    An instance without a control in its family is left out.
    """
    [(argument, value)] = typed({name: str(value) for name, value in control.items()}).items()
    groups: dict[str, _Group] = {}
    controls: dict[_Group, str] = {}
    for instance, family in families.items():
        arguments = typed(arguments_of(instance))
        if argument in arguments:
            is_control = arguments.pop(argument) == value
            groups[instance] = _Group(family, instance.split(" ")[0], frozenset(arguments.items()))
            if is_control:
                controls[groups[instance]] = instance
    return {instance: controls[group] for instance, group in groups.items() if group in controls}


class _Group(NamedTuple):
    """All that an instance shares with its control; `arguments` include the seed."""

    family: str
    source: str
    arguments: frozenset[tuple[str, int | float | str]]


def problem_of(families: Mapping[str, str], control: Mapping[str, object]) -> str | None:
    """Say why a study's `control` is the control of no other instance, if that is so."""
    if any(instance != other for instance, other in controls_of(families, control).items()):
        return None
    [(argument, value)] = control.items()
    axes = axes_of(families).values()
    if not (values := dict.fromkeys(each[argument] for each in axes if argument in each)):
        swept = dict.fromkeys(name for each in axes for name in each)
        return f"{argument} is not swept; choose from {', '.join(swept) or 'the lists under `with`'}"
    return (
        f"no instance differs from another only in having {argument}={value}; "
        f"choose from {', '.join(values)}, with equal seeds"
    )
