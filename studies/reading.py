"""Read and validate a study file."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from pydantic import ValidationError

from ..instances.parsing.documents import load_document, single_document
from ..instances.parsing.files import read_file
from ..instances.parsing.raw_objects import to_json_value
from ..models.errors import InputError
from ..models.inputs.study_file import OpenbFiles, OwnScheduler, Source, StudyFile, StudyPart, Variant
from ..models.validation.reading import first_error
from .bundled import locate

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path


def read_study(path: str | Path) -> tuple[str, StudyFile]:
    """Read a study file, or the bundled study of that name.

    Returns
    -------
    file : str
        Its name, `-` for standard input.
    study : StudyFile

    Raises
    ------
    InputError
        If it is not a valid study file.
    """
    file, document = load_document(locate(path), "a study", "one study file")
    raw = _floats_as_text(document)
    if not isinstance(raw, dict) or "instances" not in raw:
        raise InputError(file, "", "instances", "required in a study file (docs/studies.md)")
    return file, validate_study(file, raw)


def validate_study(file: str, raw: Mapping[str, Any]) -> StudyFile:
    """Validate the fields of a study; raise InputError for the first invalid one."""
    try:
        return StudyFile.model_validate(raw)
    except ValidationError as error:
        location, message = first_error(error)
        details = error.errors(include_url=False)[0]
        if details["type"] == "extra_forbidden":
            message = f"unknown field; choose from {', '.join(_known_fields(details['loc'][:-1]))}"
        raise InputError(file, "", location, message) from None


def _floats_as_text(value: Any, key: str = "") -> Any:
    """Convert YAML floats to their text, as versions and quantities need: `1.30` must not become `1.3`.

    The YAML loader returns a subclass of float that remembers its spelling. `key` is the field that holds
    `value`. Under `with` and `control`, which hold a generator's arguments, floats stay numbers.
    """
    if isinstance(value, list):
        return [_floats_as_text(item) for item in value]
    if not isinstance(value, dict):
        return to_json_value(value)  # the spelling of a float; any other scalar as it is
    if key in ("with", "control"):
        return {name: _generator_argument(item) for name, item in value.items()}
    return {name: _floats_as_text(item, name) for name, item in value.items()}


def _generator_argument(value: Any) -> Any:
    """Convert the loader's floats to built-in floats, without their spelling."""
    if isinstance(value, list):
        return [_generator_argument(item) for item in value]
    return float(value) if isinstance(value, float) else value


def is_study(path: str | Path) -> bool:
    """Whether a file looks like a study file, valid or not: a map with `instances`."""
    try:
        raw = single_document(*read_file(locate(path), "one study file"), "a study")
    except InputError:
        return False
    return isinstance(raw, dict) and "instances" in raw and raw.get("kind", "Study") == "Study"


# The model of each nested section of a study file, by its key.
_PARTS: Final[Mapping[str, type[StudyPart]]] = {
    "instances": Source,
    "openb": OpenbFiles,
    "variants": Variant,
    "schedulers": OwnScheduler,
}


def _known_fields(steps: tuple[int | str, ...]) -> list[str]:
    """Return the known fields at a location in a study file."""
    section = next((step for step in reversed(steps) if isinstance(step, str)), "")
    part = _PARTS.get(section, StudyFile)
    return [field.alias or name for name, field in part.model_fields.items()]
