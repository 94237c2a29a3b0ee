"""How to recognise the real object behind a name that kubestow made up."""

from typing import NamedTuple


class NamePattern(NamedTuple):
    """An object whose name is not known until it is submitted.

    Attributes
    ----------
    kind, key : str
        The object, under kubestow's name for it.
    expression : str
        A regular expression that its real name matches.
    """

    kind: str
    key: str
    expression: str
