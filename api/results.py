"""Typed results of operations. Each holds the document of a command and renders its report.

A *document* is what the command prints with `-o json`. Report modules are imported inside the methods, to
keep `import kubestow` fast.
"""

from __future__ import annotations

from dataclasses import fields, replace
from functools import wraps
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakKeyDictionary

import orjson
from pydantic import BaseModel

from ..models.errors import KubestowError
from ..models.extensions import ACTIVE, Extension
from ..models.lazy_dataclass import dataclass
from ..models.plan_model import DocumentModel, VerdictCondition
from ..reports.terminal.view import EVERYTHING, View
from .frames import Frame, frame
from .notes import with_notes_and_conditions
from .shown import Shown

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from pathlib import Path

    from matplotlib.figure import Figure
    from rich.console import RenderableType

    from ..models.pending import PendingSummary
    from ..models.plan import Comparison, Plan, Upgrade
    from ..models.results.fit import Fit
    from ..models.snapshot import Snapshot
    from ..models.topology import Topology
    from .clusters import Cluster


@dataclass(frozen=True, eq=False, repr=False)
class Result(Shown):
    """Base of all results. The first field of a subclass is its document."""

    def __post_init__(self) -> None:
        """Put the document's facts into words."""
        from ..reports.diagnosis.wording import worded

        name = fields(self)[0].name
        object.__setattr__(self, name, worded(getattr(self, name)))

    @property
    def _document(self) -> DocumentModel | Mapping[str, Any]:
        document: DocumentModel | Mapping[str, Any] = getattr(self, fields(self)[0].name)
        return document

    @property
    def notes(self) -> tuple[str, ...]:
        """Warnings about the input, followed by the solver's notes."""
        document = self._document
        return document.notes if isinstance(document, DocumentModel) else tuple(document.get("notes", ()))

    @property
    def conditions(self) -> tuple[VerdictCondition, ...]:
        """Unmodelled features that could change the verdict on some pods; empty if there are none."""
        document = self._document
        if isinstance(document, DocumentModel):
            return document.conditions
        return tuple(map(VerdictCondition.model_validate, document.get("conditions", ())))

    @property
    def extensions(self) -> tuple[str, ...]:
        """The extensions that were registered when it was made, such as `tier onSpot`."""
        document = self._document
        return (
            document.extensions
            if isinstance(document, DocumentModel)
            else tuple(document.get("extensions", ()))
        )

    @property
    def interrupted(self) -> bool:
        """Whether Ctrl-C ended the search early."""
        document = self._document
        return (
            _is_interrupted(document)
            if isinstance(document, BaseModel)
            else bool(document.get("interrupted"))
        )

    def _frame(self, rows: Iterable[Mapping[str, Any]]) -> Frame:
        """Return rows as a data frame, with a column for the extensions if there are any."""
        if extensions := "\n".join(self.extensions):
            rows = ({**row, "extensions": row.get("extensions", extensions)} for row in rows)
        return frame(rows)

    def __init_subclass__(cls) -> None:
        """Put the conditions and extensions in the headline of every report."""
        if (report := vars(cls).get("report")) is None:
            return

        @wraps(report)
        def conditional(self: Result, *arguments: object, **options: object) -> RenderableType:
            from ..reports.rounds.conditions import with_conditions

            return with_conditions(report(self, *arguments, **options), self.conditions, self.extensions)

        setattr(cls, "report", conditional)  # noqa: B010

    def dump(self) -> dict[str, Any]:
        """Return the document for a serialiser; it may share data with the result."""
        document = self._document
        return document.model_dump(by_alias=True) if isinstance(document, DocumentModel) else dict(document)

    def to_dict(self) -> dict[str, Any]:
        """Return what the command prints with `-o json`, as plain dictionaries and lists."""
        from ..reports.files.document import as_json

        return dict(orjson.loads(as_json(self.dump(), compact=True)))


def _is_interrupted(model: BaseModel) -> bool:
    """Whether a document, or a part such as its statistics or its optimal plan, is marked as interrupted."""
    parts = (value for value in vars(model).values() if isinstance(value, BaseModel))
    return bool(vars(model).get("interrupted")) or any(map(_is_interrupted, parts))


ORIGINS: Final[WeakKeyDictionary[Result, tuple[Snapshot, tuple[Extension, ...]]]] = WeakKeyDictionary()
"""The input and the extensions of each result, for `check`. They are not pickled with the result."""


def made_from[R: Result](result: R, cluster: Cluster) -> R:
    """Return a result with its origin recorded, and with the load options in its document."""
    if options := cluster.load_options:
        name = fields(result)[0].name
        document = getattr(result, name)
        if isinstance(document, DocumentModel):
            document = document.model_copy(update={"load_options": options})
        else:
            document = {**document, "loadOptions": options.model_dump(by_alias=True)}
        result = replace(result, **{name: document})
    ORIGINS[result] = cluster.snapshot, tuple(ACTIVE)
    return result


@dataclass(frozen=True, eq=False, repr=False)
class Solution(Result):
    """A round that was solved.

    Solutions of one round are ordered by their tiers, and the better one is the greater: `a >= b` holds if
    `a` is at least as good. `==` compares identity.

    Attributes
    ----------
    plan : Plan
        The plan, replayed; the fields are those of `kubestow solve -o json` (docs/output.md).
    topology : Topology or None
        Pods and devices by topology domain, if requested.
    """

    plan: Plan
    topology: Topology | None = None

    @property
    def proven(self) -> bool:
        """Whether every tier is proven: no plan is better."""
        return self.plan.status == "OPTIMAL"

    @property
    def placed(self) -> dict[str, str]:
        """The node of each pod that is placed, by `namespace/name`."""
        return dict(self.plan.placed())

    @property
    def evicted(self) -> tuple[str, ...]:
        """The evicted pods."""
        return tuple(eviction.pod for eviction in self.plan.evictions)

    def _summary(self) -> str:
        plan = self.plan
        tiers = [f"{tier.name}={tier.value}" for tier in plan.tiers if tier.value or tier.sense == "max"]
        return f"of {plan.scheduler}: {', '.join(tiers) or 'no pending pods'}"

    def _is_behind(self, other: Solution) -> bool:
        if [tier.name for tier in self.plan.tiers] != [tier.name for tier in other.plan.tiers]:
            raise KubestowError("the plans have different tiers; compare plans of one round and objective")
        return self.plan.vector() > other.plan.vector()

    def __lt__(self, other: object) -> bool:
        return self._is_behind(other) if isinstance(other, Solution) else NotImplemented

    def __ge__(self, other: object) -> bool:
        return not self._is_behind(other) if isinstance(other, Solution) else NotImplemented

    def __gt__(self, other: object) -> bool:
        return other < self if isinstance(other, Solution) else NotImplemented

    def __le__(self, other: object) -> bool:
        return other >= self if isinstance(other, Solution) else NotImplemented

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of `kubestow solve`."""
        from ..reports.rounds.plan import plan_report

        if self.topology is not None:
            from ..reports.placement.diagram import topology_report

            return topology_report(self.plan, self.topology, view)
        return plan_report(self.plan, view)

    def dump(self) -> dict[str, Any]:
        """Return the plan, with the topology if there is one."""
        return super().dump() | (
            {"topology": self.topology.model_dump(by_alias=True)} if self.topology else {}
        )

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each pending pod: its node, or why it is unscheduled."""
        nominated = {nomination.pod for nomination in self.plan.nominations}
        placed = [
            {"pod": pod, "node": node, "nominated": pod in nominated, "message": None}
            for pod, node in self.placed.items()
        ]
        unscheduled = [
            {"pod": item.pod, "node": None, "nominated": False, "message": item.message}
            for item in self.plan.unschedulable
        ]
        return self._frame([*placed, *unscheduled])

    def to_manifest(
        self, *, plain: bool = False, bypass_pdbs: bool = False, accept_conditions: bool = False
    ) -> str:
        """Return the API requests that apply the plan, as YAML (docs/apply.md).

        Parameters
        ----------
        plain : bool
            Return its Bindings, nominations and Evictions instead. A plan without UIDs always does.
        bypass_pdbs : bool
            Delete the victims that the Eviction API refuses. By default such a plan is refused.
        accept_conditions : bool
            Apply a conditional plan. By default it is refused.

        Raises
        ------
        InputError
            If the plan may not be applied, for example because it is not admissible.
        """
        from .applying import plan_manifest

        return plan_manifest(
            self.plan, plain=plain, bypass_pdbs=bypass_pdbs, accept_conditions=accept_conditions
        )

    def cluster_after(self) -> Cluster:
        """Return the next round: placed and nominated pods run, and victims with a controller are pending.

        Raises
        ------
        KubestowError
            If the solution was pickled or read from a file, and so lacks its cluster.
        """
        from ..comparison.next_round import after_plan
        from .clusters import Cluster

        if self not in ORIGINS:
            raise KubestowError(
                "the solution lacks its cluster; call cluster_after in the process that solved it"
            )
        return Cluster(after_plan(ORIGINS[self][0], self.plan))


@dataclass(frozen=True, eq=False, repr=False)
class Compared(Result):
    """Both schedulers on one round.

    Attributes
    ----------
    comparison : Comparison
        The document of `kubestow compare`.
    """

    comparison: Comparison

    @property
    def optimal(self) -> Solution:
        """The optimal scheduler's solution."""
        return self._solution(self.comparison.optimal)

    @property
    def greedy(self) -> Solution:
        """The greedy baseline's solution."""
        return self._solution(self.comparison.greedy)

    @property
    def given(self) -> Solution | None:
        """The plan of `placements`, or today's placement with `reschedule`."""
        plan = self.comparison.given
        return None if plan is None else self._solution(plan)

    def _summary(self) -> str:
        plans = filter(None, (self.comparison.optimal, self.comparison.greedy, self.comparison.given))
        counts = (
            f"{plan.scheduler} places {len(plan.placed())} and evicts {len(plan.evictions)}" for plan in plans
        )
        return f"on {self.comparison.optimal.instance}: {', '.join(counts)}"

    def _solution(self, plan: Plan) -> Solution:
        plan = with_notes_and_conditions(plan, self.notes)
        origin = {"extensions": self.comparison.extensions, "load_options": self.comparison.load_options}
        solution = Solution(plan.model_copy(update=origin))
        if self in ORIGINS:
            snapshot, extensions = ORIGINS[self]
            if hindsight := self.comparison.hindsight:
                from ..models.lifecycle.pod_removal import without_pods

                snapshot = without_pods(snapshot, (), frozenset(hindsight.rescheduled))
            ORIGINS[solution] = snapshot, extensions
        return solution

    @property
    def first_difference(self) -> str | None:
        """The first tier in which the plans differ, or None."""
        return self.comparison.first_difference

    def regressions(self, earlier: Compared | Comparison | Mapping[str, Any] | str | Path) -> list[str]:
        """Return a line for each scheduler that is worse than before, as `--fail-on-regression` does.

        Parameters
        ----------
        earlier : Compared, Comparison, mapping, str or Path
            An earlier result, its document, or a file of its JSON or YAML output.

        Raises
        ------
        KubestowError
            If it is of another instance or has other weights.
        """
        from .regressions import regressions_since

        before = earlier.comparison if isinstance(earlier, Compared) else earlier
        return regressions_since(before, self.comparison)

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of `kubestow compare`."""
        from ..reports.rounds.comparison import comparison_report

        return comparison_report(self.comparison, view)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each tier: each plan's value, the bound and its proof."""
        rows = [tier.model_dump() for tier in self.comparison.tiers]
        without = self.comparison.without_evictions
        for name, plan in (
            ("given", self.comparison.given),
            ("without_evictions", without.plan if without else None),
        ):
            if plan is not None:
                values = {tier.name: tier.value for tier in plan.tiers}
                rows = [row | {name: values.get(row["name"], 0)} for row in rows]
        return self._frame(rows)


@dataclass(frozen=True, eq=False, repr=False)
class Fitted(Result):
    """How many copies of a pod or gang fit.

    Attributes
    ----------
    fit : Fit
        The document of `kubestow fit`.
    """

    fit: Fit

    def report(self) -> RenderableType:
        """Return the report of `kubestow fit`."""
        from ..reports.changes.fit import fit_report

        return fit_report(self.fit)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each node that receives copies in the optimum."""
        return self._frame(node.model_dump() for node in self.fit.optimal.nodes)


@dataclass(frozen=True, eq=False, repr=False)
class Answer(Result):
    """An answer that is a plain document: of `why` or `explain`.

    Attributes
    ----------
    document : mapping
        The document of the command of the same name (docs/explain.md).
    """

    document: Mapping[str, Any]

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of the command."""
        from ..reports.diagnosis.explain import explain_report
        from ..reports.diagnosis.why import why_report

        return (why_report if self._is_from_why else explain_report)(self.document, view)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each blocking rule, or for each node."""
        if not self._is_from_why:
            return self._frame(self.document["nodes"])
        return self._frame({name: rule[name] for name in ("kind", "object", "text")} for rule in self._core)

    @property
    def _is_from_why(self) -> bool:
        return "answer" in self.document

    @property
    def _core(self) -> list[dict[str, Any]]:
        core: list[dict[str, Any]] = self.document.get("core", [])
        return core


@dataclass(frozen=True, eq=False, repr=False)
class Pending(Result):
    """The pods that kube-scheduler leaves pending, by root cause.

    Attributes
    ----------
    summary : PendingSummary
        The document of `kubestow explain` without a pod.
    """

    summary: PendingSummary

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of `kubestow explain` without a pod."""
        from ..reports.diagnosis.pending import pending_report

        return pending_report(self.summary, view)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each pod that stays pending."""
        causes = self.summary.causes
        return self._frame({"pod": pod, "kind": c.kind, "cause": c.text} for c in causes for pod in c.pods)


@dataclass(frozen=True, eq=False, repr=False)
class Simulated(Result):
    """The result of a simulation.

    Attributes
    ----------
    document : mapping
        The document of `kubestow simulate` (docs/simulate.md).
    """

    document: Mapping[str, Any]
    _metric_rows: tuple[Mapping[str, object], ...] = ()
    _job_rows: Callable[[], Iterable[Mapping[str, object]]] = tuple

    def jobs(self) -> Frame:
        """Return the table of `--jobs` as a data frame, with a row for each scheduler and job."""
        return self._frame(self._job_rows())

    def metrics(self) -> Frame:
        """Return the samples of `--metrics` as a data frame: scheduler, name, labels and value."""
        return self._frame(self._metric_rows)

    def tiers(self) -> Frame:
        """Return the custom tiers over time as a data frame: scheduler, tier, seconds and value."""
        return self._frame(
            {"scheduler": scheduler, "tier": name, "seconds": seconds, "value": value}
            for scheduler, run in self.document["runs"].items()
            for name, tier in run.get("tiers", {}).items()
            for seconds, value in zip(tier["seconds"], tier["values"], strict=True)
        )

    def plot(self, path: str | Path | None = None, figure: str = "") -> Figure:
        """Return a figure of `completion` times or custom `tiers`; write it to any `.svg`, `.png` or `.pdf`.

        The default is `tiers` if the simulation has any.
        """
        from ..reports.plots.completion_times import completion_times
        from ..reports.plots.figures import tiers_over_time
        from ..reports.plots.images import save, with_extensions

        runs = self.document["runs"]
        figures = {
            "completion": lambda: completion_times(self._job_rows()),
            "tiers": lambda: tiers_over_time(runs),
        }
        figure = figure or ("tiers" if any(run.get("tiers") for run in runs.values()) else "completion")
        if figure not in figures:
            raise KubestowError(f"figure: must be completion or tiers, not {figure!r}")
        return save(path, lambda: with_extensions(figures[figure](), self.extensions))

    def report(self) -> RenderableType:
        """Return the report of `kubestow simulate`."""
        from ..reports.simulation import simulation_report

        return simulation_report(self.document)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each scheduler's run."""
        runs: Mapping[str, Mapping[str, Any]] = self.document["runs"]
        return self._frame({"scheduler": name, **_flatten(run)} for name, run in runs.items())


@dataclass(frozen=True, eq=False, repr=False)
class Upgraded(Result):
    """The greedy baseline under two Kubernetes releases."""

    upgrade: Upgrade

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of `kubestow compare --against`."""
        from ..reports.rounds.upgrade import upgrade_report

        return upgrade_report(self.upgrade, view)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each pod that the releases treat differently."""
        return self._frame(pod.model_dump() for pod in self.upgrade.pods)


@dataclass(frozen=True, eq=False, repr=False)
class Traced(Result):
    """The scheduling cycles of the greedy baseline on an instance."""

    document: Mapping[str, Any]
    instance: str

    def report(self, view: View = EVERYTHING) -> RenderableType:
        """Return the report of `kubestow trace`."""
        from ..reports.rounds.trace import trace_report

        return trace_report(self.instance, self.document, view)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each cycle."""
        columns = ("pod", "result", "node", "victims", "message")
        return self._frame({name: cycle.get(name) for name in columns} for cycle in self.document["cycles"])


@dataclass(frozen=True, eq=False, repr=False)
class Checked(Result):
    """The claims of an earlier result, checked against its input."""

    document: Mapping[str, Any]

    @property
    def holds(self) -> bool:
        """Whether every claim that was checked holds."""
        return bool(self.document["holds"])

    def report(self) -> RenderableType:
        """Return the report of `kubestow check`."""
        from ..reports.rounds.check import check_report

        return check_report(self.document)

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each claim."""
        return self._frame(self.document["claims"])


def _flatten(document: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Return the numbers of a document by their paths, such as `pods.created`."""
    flat: dict[str, Any] = {}
    for name, value in document.items():
        if isinstance(value, dict):
            flat |= _flatten(value, f"{prefix}{name}.")
        else:
            flat[prefix + name] = value
    return flat
