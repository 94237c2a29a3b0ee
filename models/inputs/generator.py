"""The definition of an instance generator: its name, parameters and their ranges."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ..errors import KubestowError

type Value = int | float | str


@dataclass(frozen=True, kw_only=True)
class Parameter:
    """A generator parameter.

    Attributes
    ----------
    name : str
        The name in `NAME=VALUE` on the command line.
    default : int, float or str
        Also determines the parameter's type.
    description : str
        Its effect, and the distribution of the values drawn with it.
    unit : str
        The unit; "share" for a fraction.
    minimum, maximum : float
        The inclusive range of a numeric parameter.
    choices : tuple of str
        The allowed values of a string parameter.
    """

    name: str
    default: Value
    description: str
    unit: str = ""
    minimum: float = 0
    maximum: float = 1
    choices: tuple[str, ...] = ()

    @property
    def values(self) -> str:
        """A description of the accepted values."""
        if self.choices:
            return ", ".join(self.choices)
        return f"{self.minimum:,g} to {self.maximum:,g}"

    def parse(self, text: str) -> Value:
        """Parse a value from the command line.

        Raises
        ------
        KubestowError
            If it has the wrong type for the parameter, or is out of range.
        """
        if self.choices:
            return self.check(text)
        try:
            return self.check(int(text) if isinstance(self.default, int) else float(text))
        except ValueError:
            raise self._range_error(text) from None

    def check(self, value: Value) -> Value:
        """Return a value that is in range.

        Raises
        ------
        KubestowError
            If it has the wrong type for the parameter, or is out of range.
        """
        if self.choices:
            valid = value in self.choices
        elif isinstance(value, bool) or not isinstance(value, int | type(self.default)):
            valid = False
        else:
            valid = not isinstance(value, str) and self.minimum <= value <= self.maximum
        if not valid:
            raise self._range_error(value)
        return float(value) if isinstance(self.default, float) else value

    def _range_error(self, value: object) -> KubestowError:
        number = "an integer" if isinstance(self.default, int) else "a number"
        expected = "one of" if self.choices else f"{number} from"
        return KubestowError(f"{self.name}={str(value)[:40]}: the value must be {expected} {self.values}")


@dataclass(frozen=True, kw_only=True)
class GeneratorFamily:
    """A generator of random rounds, with its parameters.

    Attributes
    ----------
    name, title : str
        Its name and description.
    parameters : tuple of Parameter
        Its parameters, other than the seed.
    make : callable
        Maps the seed and a keyword argument for each parameter to Kubernetes objects as JSON values.
    """

    name: str
    title: str
    parameters: tuple[Parameter, ...]
    make: Callable[..., list[dict[str, Any]]]

    def parameter(self, name: str) -> Parameter:
        """Return the parameter with this name.

        Raises
        ------
        KubestowError
            If there is none.
        """
        for parameter in self.parameters:
            if parameter.name == name:
                return parameter
        names = ", ".join(parameter.name for parameter in self.parameters)
        raise KubestowError(f"{self.name} has no parameter '{name}'; it has {names}")
