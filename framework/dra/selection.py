"""The devices that match the selectors of a class and a request.

Each distinct expression is compiled once and evaluated once per distinct value of what it reads. A
`Selection` is a class's selectors followed by a request's; equivalent requests share one.

Source: k8s.io/dynamic-resource-allocation/structured (selectorsMatch).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.kubernetes.semver import parse_version
from .cel.program import DeviceValues, EvaluationError, Program, attributes_of, compiled, device_values
from .cel.values import pack_quantity, pack_version
from .devices import Device, qualified

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ...models.kubernetes import resource_api as api


class AllocatorError(NamedTuple):
    """An error that ends the scheduling attempt. If `of_claim`, the message starts with the claim's key."""

    text: str
    of_claim: bool = False

    def message(self, claim: str) -> str:
        """Return the message for a claim."""
        return f"claim {claim}{self.text}" if self.of_claim else self.text


Match = bool | AllocatorError
"""Whether a device matches, or the error with which a selector failed on it."""


class Selection:
    """The selectors of a class and of a request.

    Attributes
    ----------
    number : int
        The index of the selection in its cluster.
    attributes : tuple of str, or None
        The attributes that its selectors read; None if they may read any.
    positions : dict
        The cache of `candidates`, by `View.shape`.
    """

    __slots__ = (
        "_by_values",
        "_class_name",
        "_class_programs",
        "_matches",
        "_request_programs",
        "_values",
        "attributes",
        "number",
        "positions",
    )

    def __init__(
        self,
        number: int,
        values: ContentValues,
        class_name: str,
        class_programs: Sequence[Program],
        request_programs: Sequence[Program],
    ) -> None:
        self.number = number
        self._values = values
        self._class_name = class_name
        self._class_programs = tuple(class_programs)
        self._request_programs = tuple(request_programs)
        self._matches: dict[int, Match] = {}
        self.attributes = attributes_of((*class_programs, *request_programs))
        self.positions: dict[int, list[tuple[int | None, AllocatorError | None]]] = {}
        self._by_values: dict[Hashable, Match] = {}

    def match(self, device: Device) -> Match:
        """Return whether a device matches, or the error of a selector."""
        match = self._matches.get(device.content)
        if match is None:
            key: Hashable = device.content
            if self.attributes is not None:  # the capacity class includes the driver
                key = device.capacity_class, device.shared, *map(device.attributes.get, self.attributes)
            match = self._by_values.get(key)
            if match is None:
                match = self._by_values[key] = self._evaluate(self._values.of(device))
            self._matches[device.content] = match
        return match

    def _evaluate(self, values: DeviceValues) -> Match:
        # An error names its source: the class, or else the claim, which `AllocatorError.message` prefixes.
        for programs, where, of_claim in (
            (self._class_programs, f"class {self._class_name}", False),
            (self._request_programs, "", True),
        ):
            for k, program in enumerate(programs):
                try:
                    if not program.matches(values):
                        return False
                except EvaluationError as error:
                    return AllocatorError(f"{where}: selector #{k}: CEL runtime error: {error}", of_claim)
        return True


class ContentValues:
    """The CEL values of devices, built once for each distinct content."""

    def __init__(self) -> None:
        self._by_content: dict[int, DeviceValues] = {}

    def of(self, device: Device) -> DeviceValues:
        """Return a device's variables."""
        values = self._by_content.get(device.content)
        if values is None:
            values = self._by_content[device.content] = _values(device)
        return values


def _values(device: Device) -> DeviceValues:
    driver = device.id.driver
    attributes: dict[str, dict[str, Any]] = {}
    for name, (kind, value) in device.attributes.items():
        domain, _, key = name.partition("/")
        attributes.setdefault(domain, {})[key] = _packed(kind, value)
    capacity: dict[str, dict[str, Any]] = {}
    # "memory" and "<driver>/memory" are the same capacity. The qualified name comes last, so that it wins.
    for name, amount in sorted(device.spec.capacity.items(), key=lambda item: "/" in item[0]):
        domain, _, key = qualified(name, driver).partition("/")
        capacity.setdefault(domain, {})[key] = pack_quantity(amount.value)
    return device_values(driver, attributes, capacity, shared=device.shared)


def _packed(kind: str, value: Any) -> Any:
    if isinstance(value, tuple):  # a list attribute, whose kind is a plural such as "versions"
        return [_packed(kind.removesuffix("s"), item) for item in value]
    return pack_version(parse_version(value)) if kind == "version" else value


def programs(selectors: Sequence[api.DeviceSelector]) -> list[Program]:
    """Return the compiled forms of selectors.

    Raises
    ------
    CompileError
        If one does not compile.
    """
    return [compiled(item.cel.expression) for item in selectors if item.cel is not None]


class Selections:
    """All selections of a cluster.

    Parameters
    ----------
    classes : mapping
        Device classes by name.
    """

    def __init__(self, classes: Mapping[str, api.DeviceClass]) -> None:
        self._classes = classes
        self._selections: dict[tuple[str | None, tuple[str, ...]], Selection] = {}
        self._values = ContentValues()

    def of(self, class_name: str | None, selectors: Sequence[api.DeviceSelector]) -> Selection | None:
        """Return the selection of a class (None for no class) and of further selectors.

        None if the class does not exist.
        """
        class_selectors: Sequence[api.DeviceSelector] = ()
        if class_name is not None:
            item = self._classes.get(class_name)
            if item is None:
                return None
            class_selectors = item.spec.selectors
        request_programs = programs(selectors)
        key = (class_name, tuple(program.expression for program in request_programs))
        selection = self._selections.get(key)
        if selection is None:
            of_class = programs(class_selectors)
            selection = self._selections[key] = Selection(
                len(self._selections), self._values, class_name or "", of_class, request_programs
            )
        return selection
