"""Read the flags, metrics and JSON fields of a release, in the form in which data/compat records them."""

import json

from support.stored_files import COMPAT, RELEASES

SURFACES = {release: json.loads((COMPAT / release / "surface.json").read_text()) for release in RELEASES}
"""What each release added to the earlier ones, or changed, in three sections:

commands    command name -> {"flags": [{"names", "value": whether it takes one, "choices", "required"}]}
metrics     metric name -> {"type", "labels"}
uses        [{"run": a command line, "fields": the paths in its JSON output, "values": {path: value}}];
            a use without "fields" only has to succeed. Each release repeats the uses of its own files
"""


def recorded(section):
    """Return the names and records of one section of all releases."""
    return [item for surface in SURFACES.values() for item in surface[section].items()]


def fields(value, path=""):
    """Yield the path of everything in a JSON value, such as ".tiers[].name"."""
    yield path
    if isinstance(value, dict):
        for key, item in value.items():
            yield from fields(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from fields(item, f"{path}[]")


def value_at(document, path):
    """Return the value at a dotted path, in the form in which `SURFACES` records it.

    A list of tiers is recorded as {name: value} without the zeros, so that a new tier breaks nothing.
    """
    value = document
    for key in path.split("."):
        value = value[key]
    if path.endswith("tiers"):
        return {tier["name"]: tier["value"] for tier in value if tier["value"]}
    return value
