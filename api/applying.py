"""Turn a stored result into the requests or operations that apply it, for `kubestow apply-plan`."""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, NamedTuple

from rich.console import RenderableType

from ..models.errors import InputError, KubestowError
from ..models.extensions import recorded_extensions
from ..models.moves import conditions_to_accept
from ..models.plan_model import VerdictCondition
from ..outcomes.applying.deferred import admission_conditions, deferral, deferred_pods
from ..planners.apply.move_reading import moves_in
from ..planners.apply.move_script import move_script
from ..planners.apply.operations import Steering, operations_of
from ..planners.apply.reading import plan_in, read_answer, require_unconditional
from ..planners.apply.requests import requests_of
from ..planners.apply.script import script_of
from ..reports.rounds.apply import apply_report, operations_report
from ..reports.rounds.conditions import condition_text
from .notes import recorded_conditions


class Steps(NamedTuple):
    """The steps that apply a result, in each output form of `apply-plan`.

    `report` and `script` build their output when called.
    """

    documents: list[Mapping[str, Any]]
    report: Callable[[], RenderableType]
    script: Callable[[], str]
    warning: str = ""
    extensions: tuple[str, ...] = ()


def steps_of(
    path: str,
    scheduler: str | None,
    steering: Steering | None,
    nodes: Mapping[str, str],
    *,
    bypass_pdbs: bool = False,
    accept_conditions: bool = False,
) -> Steps:
    """Read a plan or a move answer; the arguments are the options of `apply-plan`."""
    file, document = read_answer(path)
    conditions = recorded_conditions(file, document)
    extensions = recorded_extensions(document)

    def header_notes(to_accept: Iterable[VerdictCondition]) -> dict[str, tuple[str, ...]]:
        """Refuse conditions that are not accepted, and return the script's further header sections."""
        texts = tuple(map(condition_text, to_accept))
        require_unconditional(file, () if accept_conditions else texts)
        return {"Extensions": extensions, "Accepted conditions": texts}

    if moves := moves_in(file, document, steering or "gates", nodes):
        if scheduler:
            raise KubestowError("--scheduler requires a plan of solve or compare")
        notes = header_notes(conditions_to_accept(conditions))
        operations = operations_of(moves)
        report = partial(operations_report, moves.instance, operations)
        return Steps(
            [item.document() for item in operations],
            report,
            partial(move_script, moves, notes),
            extensions=extensions,
        )
    # These fields identify the results of provision, what-if, fit and suggest.
    if document.keys() & {"purchase", "scenarios", "podsPerCopy", "answers"}:
        supported = "solve, compare, drain, rebalance or provision --consolidate"
        raise KubestowError(f"{file}: cannot be applied; pass the output of {supported}")
    if steering or nodes:
        raise KubestowError("--steering and --node require a drain, rebalance or consolidation answer")
    plan = plan_in(file, document, scheduler, bypass_pdbs=bypass_pdbs)
    notes = header_notes((*conditions, *admission_conditions(plan)))
    requests, deferred = requests_of(plan), deferred_pods(plan)

    def script() -> str:
        if plan.placed() and not plan.preconditions:
            message = "is missing, so no node can be checked; solve the round again"
            raise InputError(file, "", "preconditions", message)
        return script_of(plan.instance, requests, notes, plan.open_nodes)

    return Steps(
        [item.document() for item in requests],
        partial(apply_report, plan, requests),
        script,
        warning=f"these steps {deferral(deferred)}" if deferred else "",
        extensions=extensions,
    )
