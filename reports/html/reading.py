"""Recognise a result document by its fields and validate it, for `kubestow report`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from pydantic import BaseModel, Field

from ...models.errors import InputError
from ...models.plan import Comparison, Plan, Upgrade
from ...models.plan_model import PlanModel
from ...models.results.consolidation import Consolidation
from ...models.results.documents import SimulatedRun, SimulationSummary
from ...models.results.drain import Drain
from ...models.results.provision import Provision
from ...models.results.rebalance import Rebalance
from ...models.results.study import Study
from ...models.results.what_if import WhatIf
from ..files.document import validated
from ..rounds.outcomes import SAME_RULES

if TYPE_CHECKING:
    from collections.abc import Mapping


class DeviceEntry(PlanModel):
    """A device in a plan's allocations."""

    request: str
    driver: str
    pool: str
    device: str


class AllocationEntry(PlanModel):
    """The allocation of one claim."""

    claim: str
    node: str | None = None
    devices: tuple[DeviceEntry, ...]


class AllocationList(PlanModel):
    """A plan's device allocations."""

    allocations: tuple[AllocationEntry, ...]


class Simulated(SimulationSummary):
    """A document of `kubestow simulate` that has a run to show."""

    title: str = ""
    runs: dict[str, SimulatedRun] = Field(min_length=1)


@dataclass(frozen=True)
class Rounds:
    """Plans of one round.

    Attributes
    ----------
    plans : mapping
        Keyed by scheduler or release. The first is the subject of the report.
    comparison : Comparison or None
        Set if the document is a comparison.
    upgrade : Upgrade or None
        Set if the document compares two releases.
    """

    plans: Mapping[str, Plan]
    comparison: Comparison | None = None
    upgrade: Upgrade | None = None

    @property
    def notes(self) -> list[str]:
        """The notes of the document and its plans, each once."""
        parts = (self.comparison, self.upgrade, *self.plans.values())
        return list(dict.fromkeys(note for part in parts if part for note in part.notes))

    @property
    def extensions(self) -> tuple[str, ...]:
        """The extensions that were registered when the plans were made."""
        return next(iter(self.plans.values())).extensions

    @property
    def instance(self) -> str:
        """Name of the instance, as the document has it."""
        return next(iter(self.plans.values())).instance


Document = Rounds | Study | Simulated
"""The results that have both a page and figures."""

ChangeAnswer = Drain | Rebalance | Provision | Consolidation | WhatIf
"""The results of the planners that change a cluster. They share one kind of page (`changes`)."""

INSTALL: Final = "pip install 'kubestow[report]'"
"""The command that installs the dependencies of pages and figures."""

EXPECTED_DOCUMENT: Final = (
    "a document that solve, compare, drain, rebalance, provision, what-if, study or simulate "
    "prints with -o json, or the folder of study --into"
)

WHY_OUTPUT_ERROR: Final = "is output of explain --why; pass it with a plan: `kubestow report PLAN --why FILE`"

_KINDS: Final[dict[str, tuple[str, type[BaseModel]]]] = {
    "inNameOrder": ("drain", Drain),
    "goal": ("rebalance", Rebalance),
    "purchase": ("provision", Provision),
    "priceNow": ("provision --consolidate", Consolidation),
    "scenarios": ("what-if", WhatIf),
    "optimal": ("compare", Comparison),
    "before": ("compare --against", Upgrade),
    "instances": ("study", Study),
    "runs": ("simulate", Simulated),
    "steps": ("solve", Plan),
}
"""Maps an identifying field to a document's command and model. The first field that is present decides."""


def read_document(name: str, raw: Any) -> Document | ChangeAnswer:
    """Recognise a document of `-o json` or `-o yaml`.

    Parameters
    ----------
    name : str
        The source, for error messages.
    raw : object
        The parsed document.

    Raises
    ------
    InputError
        If it is not a supported result.
    """
    if isinstance(raw, dict) and "answer" in raw:
        raise InputError(name, "", "", WHY_OUTPUT_ERROR)
    identifying_fields = [field for field in _KINDS if isinstance(raw, dict) and field in raw]
    if not identifying_fields or "podsPerCopy" in raw:  # a result of `fit` also has `optimal`
        raise InputError(name, "", "", f"is not {EXPECTED_DOCUMENT}")
    command, model = _KINDS[identifying_fields[0]]
    return _validate(name, command, model, raw)


def _plans(document: BaseModel) -> tuple[Plan, ...]:
    if isinstance(document, Comparison):
        return tuple(filter(None, (document.optimal, document.greedy, document.equal_rights)))
    if isinstance(document, Upgrade):
        return document.before, document.after
    return (document,) if isinstance(document, Plan) else ()


def _named_plans(document: Comparison | Upgrade, names: tuple[str, ...]) -> dict[str, Plan]:
    """Return a document's plans by name, each with the document's extensions."""
    origin = {"extensions": document.extensions}
    return {name: plan.model_copy(update=origin) for name, plan in zip(names, _plans(document), strict=True)}


def _validate(name: str, command: str, model: type[BaseModel], raw: Any) -> Document | ChangeAnswer:
    """Parse a document with its model. Plans and comparisons of plans are returned as `Rounds`."""
    document = validated(name, command, model, raw)
    for plan in _plans(document):
        validated(name, command, AllocationList, {"allocations": plan.allocations})
    if isinstance(document, Comparison):
        if document.hindsight is not None:
            raise InputError(name, "", "hindsight", "cannot be rendered; compare without --reschedule")
        for field, other in (("greedy", document.greedy), ("equalRights", document.equal_rights)):
            if other and [tier.name for tier in document.optimal.tiers] != [
                tier.name for tier in other.tiers
            ]:
                raise InputError(name, "", f"{field}.tiers", "do not match the tiers of optimal")
        names = ("optimal", "greedy", *([SAME_RULES] if document.equal_rights else []))
        return Rounds(_named_plans(document, names), document)
    if isinstance(document, Upgrade):
        if document.kube_version == document.against:
            raise InputError(name, "", "against", "must differ from the release before the upgrade")
        return Rounds(_named_plans(document, (document.kube_version, document.against)), upgrade=document)
    if isinstance(document, Plan):
        return Rounds({document.scheduler: document})
    assert isinstance(document, Study | Simulated | ChangeAnswer)
    return document
