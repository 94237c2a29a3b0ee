"""Kubernetes' CEL libraries as function declarations: quantity, semver, lists, sets, regex, URL, IP and CIDR.

CEL's own functions, optionals, `cel.bind` and the strings library come with the runtime. `indexOf` and
`lastIndexOf` of the lists library are omitted, because the runtime's strings library owns these names.

Source: k8s.io/apiserver/pkg/cel/library (quantity.go, semverlib.go, lists.go, regex.go), cel-go ext/sets.go.
"""

from collections.abc import Callable
from itertools import pairwise
from operator import eq
from typing import Any, Final, NamedTuple

import re2

from . import network
from .values import (
    Packed,
    is_quantity,
    is_version,
    pack_quantity,
    read_quantity,
    read_version,
    unpack_quantity,
    unpack_version,
)

_MAX_INT64: Final = 2**63 - 1

_REGEX_OPTIONS: Final = re2.Options()
_REGEX_OPTIONS.log_errors = False  # an invalid pattern raises an exception


class Function(NamedTuple):
    """One overload of a CEL function. Types are given by short names, such as `quantity`.

    `program` maps these names to CEL types. A `member` function is called as a method of its first
    parameter. `run` is the implementation.
    """

    name: str
    returns: str
    parameters: tuple[str, ...]
    member: bool
    run: Callable[..., Any]


def _function(name: str, returns: str, parameters: tuple[str, ...], run: Callable[..., Any]) -> Function:
    """Declare a global function: `name(parameters)`."""
    return Function(name, returns, parameters, member=False, run=run)


def _method(name: str, returns: str, parameters: tuple[str, ...], run: Callable[..., Any]) -> Function:
    """Declare a method of the first parameter: `first.name(others)`."""
    return Function(name, returns, parameters, member=True, run=run)


def _compare(left: Any, right: Any) -> int:
    return int(left > right) - int(left < right)


def _is_integer(value: Packed) -> bool:
    amount = unpack_quantity(value)
    return amount.denominator == 1 and -_MAX_INT64 - 1 <= amount <= _MAX_INT64


def _as_integer(value: Packed) -> int:
    if not _is_integer(value):
        raise ValueError("cannot convert value to integer")
    return int(unpack_quantity(value))


def _sign(value: Packed) -> int:
    return _compare(unpack_quantity(value), 0)


def _quantities() -> list[Function]:
    """Return the quantity library. Arguments arrive encoded as CEL maps (`values`), and `q` decodes them."""
    q = unpack_quantity

    def member(name: str, returns: str, arguments: tuple[str, ...], run: Callable[..., Any]) -> Function:
        return _method(name, returns, ("quantity", *arguments), run)

    return [
        _function("quantity", "quantity", ("string",), read_quantity),
        _function("isQuantity", "bool", ("string",), is_quantity),
        member("compareTo", "int", ("quantity",), lambda a, b: _compare(q(a), q(b))),
        member("isGreaterThan", "bool", ("quantity",), lambda a, b: q(a) > q(b)),
        member("isLessThan", "bool", ("quantity",), lambda a, b: q(a) < q(b)),
        member("add", "quantity", ("quantity",), lambda a, b: pack_quantity(q(a) + q(b))),
        member("add", "quantity", ("int",), lambda a, b: pack_quantity(q(a) + b)),
        member("sub", "quantity", ("quantity",), lambda a, b: pack_quantity(q(a) - q(b))),
        member("sub", "quantity", ("int",), lambda a, b: pack_quantity(q(a) - b)),
        member("sign", "int", (), _sign),
        member("isInteger", "bool", (), _is_integer),
        member("asInteger", "int", (), _as_integer),
        member("asApproximateFloat", "double", (), lambda a: float(q(a))),
    ]


def _versions() -> list[Function]:
    """Return the semver library. Arguments arrive encoded as CEL lists (`values`), and `v` decodes them."""
    v = unpack_version

    def member(name: str, returns: str, arguments: tuple[str, ...], run: Callable[..., Any]) -> Function:
        return _method(name, returns, ("semver", *arguments), run)

    def part(name: str) -> Function:
        return member(name, "int", (), lambda value: getattr(v(value), name))

    return [
        _function("semver", "semver", ("string",), read_version),
        _function("semver", "semver", ("string", "bool"), read_version),
        _function("isSemver", "bool", ("string",), is_version),
        _function("isSemver", "bool", ("string", "bool"), is_version),
        member("compareTo", "int", ("semver",), lambda a, b: _compare(v(a), v(b))),
        member("isGreaterThan", "bool", ("semver",), lambda a, b: v(a) > v(b)),
        member("isLessThan", "bool", ("semver",), lambda a, b: v(a) < v(b)),
        part("major"),
        part("minor"),
        part("patch"),
    ]


def _extreme(pick: Callable[[list[Any]], Any], name: str) -> Callable[[list[Any]], Any]:
    """Return `pick` (min or max) as a function that fails on an empty list with upstream's message."""

    def run(values: list[Any]) -> Any:
        if not values:
            raise ValueError(f"{name} called on empty list")
        return pick(values)

    return run


def _is_sorted(values: list[Any]) -> bool:
    return all(not later < earlier for earlier, later in pairwise(values))


def _lists() -> list[Function]:
    def on_list(name: str, returns: str, run: Callable[..., Any]) -> Function:
        return _method(name, returns, ("list",), run)

    def on_two(name: str, run: Callable[..., Any]) -> Function:
        return _function(name, "bool", ("list", "list"), run)

    return [
        on_list("isSorted", "bool", _is_sorted),
        on_list("sum", "dyn", sum),
        on_list("min", "dyn", _extreme(min, "min")),
        on_list("max", "dyn", _extreme(max, "max")),
        on_two("sets.contains", lambda a, b: all(item in a for item in b)),
        on_two("sets.intersects", lambda a, b: any(item in a for item in b)),
        on_two("sets.equivalent", lambda a, b: all(x in b for x in a) and all(x in a for x in b)),
    ]


def _pattern(text: str) -> Any:
    try:
        return re2.compile(text, _REGEX_OPTIONS)
    except re2.error as error:
        raise ValueError(f"Illegal regex: {error.args[0].decode()}") from None


def _find(text: str, pattern: str) -> str:
    match = _pattern(pattern).search(text)
    return match.group() if match else ""


def _find_all(text: str, pattern: str, max_matches: int = -1) -> list[str]:
    """Return the matches, except an empty one directly after another (Go's Regexp.FindAllString)."""
    matches: list[str] = []
    previous_end = -1
    for match in _pattern(pattern).finditer(text):
        if len(matches) == max_matches:
            break
        start, end = match.span()
        if start < end or start != previous_end:
            matches.append(match.group())
        previous_end = end
    return matches


def _regex() -> list[Function]:
    return [
        _method("find", "string", ("string", "string"), _find),
        _method("findAll", "strings", ("string", "string"), _find_all),
        _method("findAll", "strings", ("string", "string", "int"), _find_all),
    ]


def _network() -> list[Function]:
    return [
        _function("ip", "ip", ("string",), network.read_ip),
        _function("isIP", "bool", ("string",), network.is_ip),
        _function("ip.isCanonical", "bool", ("string",), network.is_canonical_ip),
        _method("family", "int", ("ip",), network.family),
        _method("isUnspecified", "bool", ("ip",), network.is_unspecified),
        _method("isLoopback", "bool", ("ip",), network.is_loopback),
        _method("isLinkLocalMulticast", "bool", ("ip",), network.is_link_local_multicast),
        _method("isLinkLocalUnicast", "bool", ("ip",), network.is_link_local_unicast),
        _method("isGlobalUnicast", "bool", ("ip",), network.is_global_unicast),
        _function("cidr", "cidr", ("string",), network.read_cidr),
        _function("isCIDR", "bool", ("string",), network.is_cidr),
        _method("containsIP", "bool", ("cidr", "ip"), network.contains_ip),
        _method("containsIP", "bool", ("cidr", "string"), network.contains_ip),
        _method("containsCIDR", "bool", ("cidr", "cidr"), network.contains_cidr),
        _method("containsCIDR", "bool", ("cidr", "string"), network.contains_cidr),
        _method("ip", "ip", ("cidr",), network.ip_of),
        _method("masked", "cidr", ("cidr",), network.masked),
        _method("prefixLength", "int", ("cidr",), network.prefix_length),
        _function("url", "url", ("string",), network.read_url),
        _function("isURL", "bool", ("string",), network.is_url),
        _method("getScheme", "string", ("url",), network.get_scheme),
        _method("getHost", "string", ("url",), network.get_host),
        _method("getHostname", "string", ("url",), network.get_hostname),
        _method("getPort", "string", ("url",), network.get_port),
        _method("getEscapedPath", "string", ("url",), network.get_escaped_path),
        _method("getQuery", "query", ("url",), network.get_query),
    ]


def _includes(values: Any, value: Any) -> bool:
    """Whether a list contains a value or equals it, since a single version is also encoded as a list."""
    return bool(values == value or value in values)


def _attributes() -> list[Function]:
    """Return the overloads of `includes`, for both single-valued and list attributes (KEP-5491)."""
    single = ("bool", "int", "string")
    return [
        *(_method("includes", "bool", ("list", kind), _includes) for kind in (*single, "semver")),
        *(_method("includes", "bool", (kind, kind), eq) for kind in single),
    ]


def functions() -> list[Function]:
    """Return every overload."""
    return [*_quantities(), *_versions(), *_lists(), *_regex(), *_network(), *_attributes()]
