"""`dataclasses.dataclass`, but each method is compiled on its first use.

The standard library compiles up to six methods for each class at import, which would take a tenth of a small
round's time. It still collects the fields here, so `fields`, `replace` and `asdict` work as usual.
"""

import dataclasses
from annotationlib import Format, get_annotations
from collections.abc import Callable
from functools import partial
from reprlib import recursive_repr
from typing import TYPE_CHECKING, Any, Final

_Scope = dict[str, Any]
_DEFAULTS: Final = {"init": True, "repr": True, "eq": True, "unsafe_hash": False, "frozen": False}


class _Factory:
    """The default of a parameter whose field has a `default_factory`."""

    def __repr__(self) -> str:
        return "<factory>"


def _init(cls: Any, scope: _Scope) -> str:
    parameters: dict[bool, list[str]] = {False: [], True: []}  # by whether they are keyword-only
    is_frozen = cls.__dataclass_params__.frozen
    scope |= {"_FACTORY": _Factory(), "_set": object.__setattr__}
    lines = []
    for field in dataclasses.fields(cls):
        name = parameter = value = field.name
        if field.default_factory is not dataclasses.MISSING:
            scope[f"_make_{name}"] = field.default_factory
            parameter += " = _FACTORY"
            value = f"_make_{name}() if {name} is _FACTORY else {name}" if field.init else f"_make_{name}()"
        elif field.default is not dataclasses.MISSING:
            scope[f"_default_{name}"] = field.default
            parameter += f" = _default_{name}"
            value = name if field.init else f"_default_{name}"
        elif not field.init:
            continue
        if field.init:
            parameters[field.kw_only is True].append(parameter)
        lines.append(f"_set(self, {name!r}, {value})" if is_frozen else f"self.{name} = {value}")
    lines.append("self.__post_init__()" if hasattr(cls, "__post_init__") else "pass")
    keywords = ["*", *parameters[True]] if parameters[True] else []
    return f"def __init__({', '.join(['self', *parameters[False], *keywords])}): {'; '.join(lines)}"


def _compared(cls: Any, owner: str) -> str:
    return (
        "(" + "".join(f"{owner}.{field.name}, " for field in dataclasses.fields(cls) if field.compare) + ")"
    )


def _eq(cls: Any, _scope: _Scope) -> str:
    equal = f"{_compared(cls, 'self')} == {_compared(cls, 'other')}"
    return f"def __eq__(self, other): return {equal} if other.__class__ is self.__class__ else NotImplemented"


def _hash(cls: Any, _scope: _Scope) -> str:
    return f"def __hash__(self): return hash({_compared(cls, 'self')})"


class _LazyMethod:
    """Replaces itself with the method whose source `write` returns."""

    def __init__(self, cls: type, name: str, write: Callable[[type, _Scope], str]) -> None:
        self._cls, self._name, self._write = cls, name, write

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        scope: _Scope = {"__name__": self._cls.__module__}
        exec(self._write(self._cls, scope), scope)
        method = scope[self._name]
        method.__qualname__ = f"{self._cls.__qualname__}.{self._name}"
        if self._name == "__init__":
            method.__annotations__ = {field.name: field.type for field in dataclasses.fields(self._cls)}
        setattr(self._cls, self._name, method)
        return method.__get__(instance, owner)


@recursive_repr()
def _repr(self: Any) -> str:
    values = (
        f"{field.name}={getattr(self, field.name)!r}" for field in dataclasses.fields(self) if field.repr
    )
    return f"{type(self).__qualname__}({', '.join(values)})"


def _frozen_method(cls: Any, method: str) -> Callable[..., None]:
    """Return `__setattr__` or `__delattr__`. A plain subclass may still change attributes of its own."""

    def change(self: object, name: str, *value: object) -> None:
        if type(self) is cls or name in cls.__dataclass_fields__:
            raise dataclasses.FrozenInstanceError(f"cannot change field {name!r}")
        getattr(super(cls, self), method)(name, *value)

    return change


def _restore_slots(self: object, state: tuple[None, dict[str, Any]]) -> None:
    for name, value in state[1].items():
        object.__setattr__(self, name, value)


def _lazy_dataclass(cls: Any = None, /, **options: bool) -> Any:
    if cls is None:
        return partial(_lazy_dataclass, **options)
    hints = get_annotations(cls, format=Format.FORWARDREF)
    has_init_only_fields = any("InitVar" in str(hint) for hint in hints.values())
    if dataclasses.is_dataclass(cls) or has_init_only_fields or "order" in options:
        return dataclasses.dataclass(cls, **options)  # these are rare
    wanted = {name: options.pop(name, default) for name, default in _DEFAULTS.items()}
    cls.__doc__ = cls.__doc__ or cls.__name__  # or else it is derived from the signature, which is slow
    cls = dataclasses.dataclass(cls, init=False, repr=False, eq=False, **options)
    methods: dict[str, object] = {}
    if wanted["init"]:
        methods["__init__"] = _LazyMethod(cls, "__init__", _init)
    if wanted["repr"]:
        methods["__repr__"] = _repr
    if wanted["eq"]:
        methods["__eq__"] = _LazyMethod(cls, "__eq__", _eq)
        methods["__hash__"] = None
    if wanted["unsafe_hash"] or (wanted["eq"] and wanted["frozen"]):
        methods["__hash__"] = _LazyMethod(cls, "__hash__", _hash)
    if wanted["frozen"]:
        methods |= {name: _frozen_method(cls, name) for name in ("__setattr__", "__delattr__")}
        if options.get("slots"):
            methods["__setstate__"] = _restore_slots
    for name, method in methods.items():
        if vars(cls).get(name) is None:
            setattr(cls, name, method)
    for name, is_wanted in wanted.items():
        setattr(cls.__dataclass_params__, name, is_wanted)
    return cls


if TYPE_CHECKING:
    from dataclasses import dataclass as dataclass
else:
    dataclass = _lazy_dataclass
