"""Parameter types and helpers for defining click options, shared by all commands."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Final

import click
from click.core import ParameterSource

if TYPE_CHECKING:
    from collections.abc import Callable


FILE: Final = click.Path(dir_okay=False, allow_dash=True)


class FiniteRange(click.FloatRange):
    """A finite number within a range. NaN and infinity would disable a limit."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the number, or refuse it in one line."""
        number = super().convert(value, param, ctx)
        if not math.isfinite(number):
            self.fail(f"{value!r} is not a finite number.", param, ctx)
        return number


class Duration(click.types.FloatParamType):
    """Seconds, written as a number or as a duration such as `30s` or `5m`."""

    def __init__(self, limits: FiniteRange | None = None) -> None:
        self._limits = limits

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the number of seconds."""
        try:
            seconds = float(value)
        except ValueError:
            from ..models.kubernetes.base import parse_duration

            try:
                seconds = parse_duration(value)
            except ValueError:
                self.fail(f"{value!r} is not a duration such as 30, 30s or 5m.", param, ctx)
        return self._limits.convert(seconds, param, ctx) if self._limits else seconds


def options[F: "Callable[..., Any]"](*decorators: Callable[[F], F]) -> Callable[[F], F]:
    """Combine decorators, listed from outermost to innermost."""

    def apply(function: F) -> F:
        for decorator in reversed(decorators):
            function = decorator(function)
        return function

    return apply


def was_given(name: str) -> bool:
    """Whether a parameter of the command was given, on the command line or by the environment."""
    source = click.get_current_context().get_parameter_source(name)
    return source not in (None, ParameterSource.DEFAULT, ParameterSource.DEFAULT_MAP)
