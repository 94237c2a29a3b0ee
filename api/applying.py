"""Turn a stored result into the requests or operations that apply it, for `kubestow apply-plan`."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from rich.console import RenderableType

from ..models.errors import InputError, KubestowError
from ..models.extensions import recorded_extensions
from ..models.moves import conditions_to_accept
from ..models.plan import Plan
from ..models.plan_model import VerdictCondition, versioned
from ..outcomes.applying.deferred import admission_conditions, deferral, deferred_pods
from ..planners.apply.move_reading import moves_in
from ..planners.apply.move_script import move_script
from ..planners.apply.operations import Steering, operations_of
from ..planners.apply.plain_objects import Manifest, caveats, plain_objects
from ..planners.apply.reading import has_uids, plan_in, read_answer, refuse, require_unconditional
from ..planners.apply.requests import requests_of
from ..planners.apply.script import script_of
from ..planners.apply.shell import comment
from ..reports.files.document import as_yaml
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


class PlainObjects(NamedTuple):
    """A plan's Kubernetes `objects`, and `remarks` on what they rely on or do not achieve."""

    objects: list[Manifest]
    remarks: list[str]

    @classmethod
    def of(cls, plan: Plan, header: Mapping[str, Sequence[str]]) -> PlainObjects:
        """Convert a plan; `header` has its extensions and accepted conditions, by title."""
        titled = (f"{title}: {', '.join(items)}" for title, items in header.items() if items)
        return cls(plain_objects(plan), [*titled, *caveats(plan)])

    def yaml(self) -> str:
        """Return a YAML document for each object, after the remarks as comments."""
        return "".join((*(f"{comment(line)}\n" for line in self.remarks), *map(as_yaml, self.objects)))


def plan_manifest(plan: Plan, *, plain: bool, bypass_pdbs: bool, accept_conditions: bool) -> str:
    """Return a plan's requests or plain objects as YAML; see `Solution.to_manifest`."""
    refuse(plan.instance, plan, bypass_pdbs=bypass_pdbs, needs_uids=False)
    conditions = list(map(condition_text, (*plan.conditions, *admission_conditions(plan))))
    require_unconditional(plan.instance, () if accept_conditions else conditions)
    if plain or not has_uids(plan):
        return PlainObjects.of(
            plan, {"Extensions": plan.extensions, "Accepted conditions": conditions}
        ).yaml()
    requests = as_yaml([versioned(request.document()) for request in requests_of(plan)])
    if not plan.extensions:
        return requests
    return comment(f"Extensions: {', '.join(plan.extensions)}") + "\n" + requests


def steps_of(
    path: str,
    scheduler: str | None,
    steering: Steering | None,
    nodes: Mapping[str, str],
    *,
    bypass_pdbs: bool = False,
    accept_conditions: bool = False,
    output: str = "script",
) -> Steps | PlainObjects:
    """Read a plan or a move answer; the arguments are the options of `apply-plan`.

    The result is plain objects for the `output` manifest, and for a plan without UIDs unless it is script.
    """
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
        if output == "manifest":
            raise KubestowError("-o manifest requires a plan of solve or compare; use -o script")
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
    plan = plan_in(file, document, scheduler, bypass_pdbs=bypass_pdbs, needs_uids=output == "script")
    notes = header_notes((*conditions, *admission_conditions(plan)))
    if output == "manifest" or not has_uids(plan):
        return PlainObjects.of(plan, notes)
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
