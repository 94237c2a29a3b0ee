"""Formats of names, labels and other short strings.

Each rule returns an error message, or the empty string if the text is valid, so a true result means
*invalid*. Results are cached, because many objects share few distinct label, image and node names.

Sources: apimachinery pkg/util/validation, pkg/api/validate/content; RFC 1123.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache

from ..faults import FieldError, FieldErrors, child_path

Rule = Callable[[str], str]

_LABEL = re.compile(r"[a-z0-9](?:[-a-z0-9]*[a-z0-9])?")
_SUBDOMAIN = re.compile(rf"{_LABEL.pattern}(?:\.{_LABEL.pattern})*")
_NAME_PART = re.compile(r"[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?")
_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_PORT = re.compile(r"(?=.*[a-z])[a-z0-9](?:-?[a-z0-9])*")
_DECIMAL = re.compile(r"0|-?[1-9][0-9]*")

_MAX_LABEL = 63
_MAX_SUBDOMAIN = 253
_MAX_IDENTIFIER = 32
_MAX_PORT_NAME = 15
_MAX_INT64_LENGTH = len(str(-(2**63)))
_IPV4_PARTS = 4
_MAX_OCTET_LENGTH = 69  # allows leading zeros, but keeps very long strings away from `int`
_MAX_QUOTED = 70  # characters of an invalid string that a message quotes


def _got_suffix(text: str) -> str:
    return f", not {text!r}" if len(text) <= _MAX_QUOTED else f", not '{text[:_MAX_QUOTED]}…'"


@lru_cache(maxsize=1 << 16)
def label_name_error(text: str) -> str:
    """Return why a string is not a DNS label."""
    if len(text) <= _MAX_LABEL and _LABEL.fullmatch(text):
        return ""
    return (
        f"must be a DNS label (at most {_MAX_LABEL} lower case letters, digits and hyphens, with a letter or "
        f"digit at either end){_got_suffix(text)}"
    )


@lru_cache(maxsize=1 << 16)
def subdomain_error(text: str) -> str:
    """Return why a string is not a DNS subdomain: labels of any length, joined by dots."""
    if len(text) <= _MAX_SUBDOMAIN and _SUBDOMAIN.fullmatch(text):
        return ""
    return (
        f"must be a DNS subdomain (at most {_MAX_SUBDOMAIN} lower case letters, digits, hyphens and dots, "
        f"with a letter or digit at either end){_got_suffix(text)}"
    )


def object_name_error(text: str) -> str:
    """Return why a string is not a valid name for most objects: a DNS subdomain, ignoring case."""
    # The lower-case form is tested, but the message quotes the text as it was written.
    return subdomain_error(text) if subdomain_error(text.lower()) else ""


def short_name_error(text: str) -> str:
    """Return why a string is not a name without dots: a DNS label, ignoring case."""
    return label_name_error(text) if label_name_error(text.lower()) else ""


@lru_cache(maxsize=1 << 16)
def driver_name_error(text: str) -> str:
    """Return why a string is not a driver name: a short subdomain, ignoring case."""
    if len(text) <= _MAX_LABEL and _SUBDOMAIN.fullmatch(text.lower()) and text.isascii():
        return ""
    return f"must be a DNS subdomain of at most {_MAX_LABEL} characters{_got_suffix(text)}"


@lru_cache(maxsize=1 << 16)
def qualified_name_error(text: str) -> str:
    """Return why a string is not a key: a name, optionally after a DNS subdomain and a slash."""
    prefix, slash, name = text.rpartition("/")
    if len(name) <= _MAX_LABEL and _NAME_PART.fullmatch(name) and not (slash and subdomain_error(prefix)):
        return ""
    return (
        f"must be a name of at most {_MAX_LABEL} letters, digits, '-', '_' and '.', with a letter or digit "
        f"at either end, optionally after a DNS subdomain and a slash{_got_suffix(text)}"
    )


@lru_cache(maxsize=1 << 16)
def label_value_error(text: str) -> str:
    """Return why a string is not a label value."""
    if not text or (len(text) <= _MAX_LABEL and _NAME_PART.fullmatch(text)):
        return ""
    return (
        f"must be empty or at most {_MAX_LABEL} letters, digits, '-', '_' and '.', with a letter or digit at "
        f"either end{_got_suffix(text)}"
    )


def annotation_key_error(text: str) -> str:
    """Return why a string is not an annotation key, ignoring case."""
    return qualified_name_error(text.lower())


@lru_cache(maxsize=1 << 12)
def attribute_name_error(text: str) -> str:
    """Return why a string is not the name of a device attribute or capacity."""
    domain, slash, name = text.rpartition("/")
    if (
        len(name) <= _MAX_IDENTIFIER
        and _IDENTIFIER.fullmatch(name)
        and not (slash and driver_name_error(domain))
    ):
        return ""
    return (
        f"must be at most {_MAX_IDENTIFIER} letters, digits and '_' with no leading digit, "
        f"optionally after a domain and a slash{_got_suffix(text)}"
    )


def full_attribute_name_error(text: str) -> str:
    """Return why a string is not an attribute name with its domain."""
    return attribute_name_error(text) if "/" in text else f"must be <domain>/<name>{_got_suffix(text)}"


@lru_cache(maxsize=1 << 12)
def pool_name_error(text: str) -> str:
    """Return why a string is not a pool name: DNS subdomains joined by slashes."""
    if len(text) <= _MAX_SUBDOMAIN and not any(subdomain_error(part) for part in text.split("/")):
        return ""
    return (
        f"must be DNS subdomains joined by slashes, of at most {_MAX_SUBDOMAIN} characters{_got_suffix(text)}"
    )


@lru_cache(maxsize=1 << 12)
def port_name_error(text: str) -> str:
    """Return why a string is not a container port name."""
    if len(text) <= _MAX_PORT_NAME and _PORT.fullmatch(text):
        return ""
    return (
        f"must be at most {_MAX_PORT_NAME} lower case letters, digits and single hyphens, with at least one "
        f"letter, and a letter or digit at either end{_got_suffix(text)}"
    )


def decimal_integer_error(text: str) -> str:
    """Return why a string is not a canonical 64-bit integer: no `+` sign, no leading zeros."""
    if _DECIMAL.fullmatch(text) and len(text) <= _MAX_INT64_LENGTH and -(2**63) <= int(text) < 2**63:
        return ""
    return f"must be a 64-bit integer without '+' or leading zeros{_got_suffix(text)}"


@lru_cache(maxsize=1 << 12)
def address_error(text: str) -> str:
    """Return why a string is not an IP address; legacy leading zeros are accepted."""
    # Here and not at the top: few inputs name an address, and the module takes long to import.
    from ipaddress import IPv6Address

    try:
        if ":" in text and "%" not in text:
            IPv6Address(text)
            return ""
    except ValueError:
        pass
    parts = text.split(".")
    if len(parts) == _IPV4_PARTS and all(
        part.isascii() and part.isdigit() and len(part) <= _MAX_OCTET_LENGTH and int(part) < 2**8
        for part in parts
    ):
        return ""
    return f"must be an IP address{_got_suffix(text)}"


def format_errors(text: str | None, rule: Rule, path: str) -> FieldErrors:
    """Find a string that breaks a naming rule; None and the empty string are left to other rules."""
    if text and (problem := rule(text)):
        yield FieldError(path, problem)


def list_format_errors(texts: Iterable[str], rule: Rule, path: str) -> FieldErrors:
    """Find the strings of a list that break a naming rule, including empty ones."""
    for index, text in enumerate(texts):
        if problem := rule(text):
            yield FieldError(f"{path}[{index}]", problem)


def label_errors(labels: Mapping[str, str], path: str) -> FieldErrors:
    """Validate labels, or a map that selects labels."""
    for key, value in labels.items():
        if problem := qualified_name_error(key):
            yield FieldError(path, problem)
        if problem := label_value_error(value):
            yield FieldError(child_path(path, key), problem)
