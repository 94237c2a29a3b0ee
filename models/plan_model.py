"""Base classes of the documents that kubestow writes, and their format version."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, Any, ClassVar, Final

from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    SerializerFunctionWrapHandler,
    model_serializer,
)
from pydantic.alias_generators import to_camel
from pydantic.json_schema import SkipJsonSchema

from .errors import InputError

FORMAT_VERSION: Final = 1
"""Increases when a field is removed or changes its meaning, not when one is added."""


class FormerRule(StrEnum):
    """A definition by which a stored result may have been made. `instances/stored_results.py` sets them."""

    PACK_COUNTS_ALL_PODS = "packCountsAllPods"
    RUNNING_BY_POD_PRIORITY = "runningByPodPriority"
    CLASSES_BY_ALL_LABELS = "classesByAllLabels"
    CORE_OMITS_PREEMPTION_POLICY = "coreOmitsPreemptionPolicy"


def supported_version(version: object) -> int:
    """Return a document's format version, or raise ValueError if this release cannot read it."""
    if version != FORMAT_VERSION or isinstance(version, bool):
        raise ValueError(
            f"this release reads format version {FORMAT_VERSION}, not {version!r}; upgrade kubestow"
        )
    return FORMAT_VERSION


def check_version(file: str, document: object) -> None:
    """Raise InputError if a stored document has a format version that this release cannot read."""
    try:
        if isinstance(document, Mapping):
            supported_version(document.get("formatVersion", 1))
    except ValueError as error:
        raise InputError(file, "", "formatVersion", str(error)) from None


def versioned(document: Mapping[str, Any]) -> dict[str, Any]:
    """Add the format version to a document that has no model."""
    return {"formatVersion": FORMAT_VERSION, **document}


class PlanModel(BaseModel):
    """Part of a document: frozen, camelCase in JSON, snake_case in Python."""

    model_config = ConfigDict(
        frozen=True, alias_generator=to_camel, populate_by_name=True, extra="ignore", defer_build=True
    )

    sentence_field: ClassVar[str | None] = None
    """In a part that has a `fact` and a `remedy`, the field for that fact's sentence."""
    is_instruction: ClassVar[bool] = False
    """Whether it only says how to carry an answer out, and so has no notes or conditions inside."""


class SparseModel(PlanModel):
    """Part of a document with fields that are written only if they are set."""

    omitted_if_none: ClassVar[tuple[str, ...]] = ()

    @model_serializer(mode="wrap")
    def _omit_none(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        unset = {to_camel(name) for name in self.omitted_if_none if getattr(self, name) is None}
        return {key: value for key, value in write(self).items() if to_camel(key) not in unset}


class VerdictCondition(PlanModel):
    """Something that is not modelled, and the pods whose verdict it could change."""

    cause: str
    pods: tuple[str, ...]


class LoadOptions(PlanModel):
    """The arguments with which a result's input was loaded; `now` is in ISO 8601.

    `expand_hand_written` is true if, without `expand`, hand-written objects got their pods or claims.
    """

    kube_version: str | None = None
    now: str | None = None
    expand: bool = False
    expand_hand_written: bool = False
    feature_gates: str = ""
    scheduler_profiles: dict[str, str] = {}


class DocumentModel(PlanModel):
    """A whole document. One that was stored without a version is version 1."""

    omitted_if_empty: ClassVar[tuple[str, ...]] = ()

    format_version: Annotated[int, BeforeValidator(supported_version)] = FORMAT_VERSION
    notes: tuple[str, ...] = ()
    conditions: tuple[VerdictCondition, ...] = ()
    extensions: tuple[str, ...] = ()
    load_options: LoadOptions | None = None
    former_rules: SkipJsonSchema[tuple[FormerRule, ...]] = Field(default=(), exclude=True, repr=False)

    @model_serializer(mode="wrap")
    def _omit_empty(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        document: dict[str, Any] = write(self)
        # Keys are in camelCase or snake_case, depending on `by_alias`.
        for name in ("notes", "conditions", "extensions", "load_options", *self.omitted_if_empty):
            if not getattr(self, name):
                document.pop(name, None)
                document.pop(to_camel(name), None)
        return document
