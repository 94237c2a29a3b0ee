"""API functions that operate on one round, one for each command.

Planners are imported inside each function, to keep `import kubestow` fast. The decorator `collecting_errors`
gathers a note on each internal error that the search survives, and `with_search_keywords` adds the search
keywords to a function's signature.

A caller's `progress` receives each tier's incumbent and bound. The command line passes an `Observer`, which
also receives phases (`watch`) and status lines (`announce`). `observer(progress)` gives access to those,
and is silent for a plain callback. `progress_arguments(progress)` passes `watch` on to a planner.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Unpack, overload

from ..comparison.harm.notes import rights_notes, shortfall_notes, victim_notes
from ..comparison.harm.preemptions import Preemptions
from ..comparison.harm.shortfall import losses_to
from ..diagnosis.causes.evidence import contradictions, observations, scheduler_faults
from ..models.conditions import claim_conditions, conditions_of
from ..models.errors import KubestowError
from ..models.eviction_limits import PodSelector
from ..models.lifecycle.missing_claims import CLAIMS_NOT_CREATED
from ..models.other_systems import baseline_notes
from ..models.plan_model import VerdictCondition
from ..reports.diagnosis.evidence import contradiction_notes
from ..reports.diagnosis.wording import root_cause_document
from ..runtime.deadline import NEVER, Deadline
from ..runtime.memory import bulk_allocation
from ..solver.failures import collecting_errors
from ..solver.proofs.certifier import certify
from .arguments import require_integer, require_string
from .clusters import Cluster, Instance, cluster_from, planner_cluster, release, weighted
from .notes import conditions_on, dict_with_notes, with_notes_and_conditions
from .observer import observer, progress_arguments
from .operations import operation
from .results import Answer, Compared, Fitted, Pending, Solution, Traced, Upgraded, made_from
from .search import Search, search_options, with_search_keywords

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..models.eviction_limits import EvictionLimits
    from ..models.inputs.placements import Placements
    from ..models.kubernetes.kube_version import KubeVersion
    from ..models.kubernetes.pod import Pod
    from ..models.moves import MoveOptions
    from ..models.pending import PendingCause
    from ..models.plan import Comparison, Plan, Upgrade
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from ..solver.options import ProgressCallback, SolveOptions
    from ..studies.external import ExternalScheduler, SchedulerFunction
    from .builders.pods import PodBuilder
    from .extension_blocks import ExtensionBlock

_PENDING_SECONDS: Final = 10.0
"""The default time limit of `pending`."""


@operation
@with_search_keywords
def solve(
    instance: Instance,
    *,
    scheduler: str | Path | Sequence[str] | SchedulerFunction = "optimal",
    export_model: str | Path | None = None,
    export_tier: str | None = None,
    weight_by: str | None = None,
    topology: bool | str = False,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Solution:
    """Find the optimal plan, with a bound for every tier.

    Parameters
    ----------
    instance : Cluster, Snapshot, str or Path
    scheduler : str, Path, sequence of str or callable
        `optimal`, `greedy`, or your own as in `Study`: a function, a command or the file of a
        KubeSchedulerConfiguration. Your own runs for at most `time_limit`, and its plan is replayed without
        a search for the optimum.
    weight_by : str, optional
        Maximise the weight of placed pods before their number: a resource, `annotation:KEY` or `gangs`.
    export_model : str or Path, optional
        Write the model of a tier to this `.mps`, `.pb` or `.pbtxt` file.
    export_tier : str, optional
        That tier; the first by default.
    topology : bool or str
        Also group pods and devices by topology domain. A string names the node label to group by.
    progress : callable, optional
        Called with each tier's incumbent and bound during the search.
    extensions : sequence, optional
        Results of `constraint`, `tier` and the plugin functions, which apply to this call only. The other
        operations take this argument too.
    **search
        Fields of `kubestow.solver.options.SolveOptions`: `time_limit` (seconds), `workers`, `seed`, `prefer`
        (none, scores, pack, spread), `engine`, `dask`, `limits`, `methods`.

    Raises
    ------
    KubestowError
        If the input is invalid or uses an unsupported feature, or your scheduler fails or breaks a rule.
    """
    from ..comparison.analyses import run_analysed
    from ..solver.round import RoundRequest

    options = replace(search_options(search, one_round=True), certifier=certify)
    cluster = weighted(cluster_from(instance), weight_by)
    if scheduler != "optimal" and export_model is not None:
        raise KubestowError("export_model: requires the optimal scheduler")
    if scheduler == "greedy":
        return greedy(
            cluster, prefer=options.prefer, limits=search.get("limits"), topology=topology, progress=progress
        )
    if scheduler != "optimal":
        return _solution_of_scheduler(cluster, scheduler, options, topology, progress)
    if export_model is not None:
        from ..runtime.output_file import output_file, require_writable
        from ..solver.model_export import exported, require_format

        require_format(str(export_model))
        require_writable(str(export_model))
    elif export_tier is not None:
        raise KubestowError("export_tier: requires export_model")
    watch, waited = observer(progress).watch, observer(progress).waited
    request = RoundRequest(progress=progress, listener=watch, loading_seconds=waited)
    answer = run_analysed(
        cluster.snapshot,
        options,
        request,
        lambda round_: (_explanation(cluster, round_.best, round_.time.deadline), None),
    )
    solved, losses = answer.best, losses_to(answer.greedy_runs, answer.best)
    if export_model is not None and not solved.plan.stats.interrupted:
        content = exported(solved, options, export_tier, str(export_model))
        with output_file(str(export_model)) as file:
            file.write_bytes(content)
    plan = solved.plan
    recorded = contradiction_notes(scheduler_faults(cluster.snapshot, plan))
    notes = *plan.notes, *shortfall_notes(solved, counts_pods=False), *recorded
    plan = plan.model_copy(update={"notes": notes, "losses": losses})
    return _solution(cluster, replace(solved, plan=plan), topology)


@operation
def greedy(
    instance: Instance,
    *,
    weight_by: str | None = None,
    prefer: str = "none",
    limits: EvictionLimits | None = None,
    topology: bool | str = False,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
) -> Solution:
    """Run the greedy baseline until nothing changes; arguments as in `solve`."""
    from ..solver.api import solve_greedy_round

    options = search_options({"prefer": prefer})
    cluster = weighted(cluster_from(instance), weight_by)
    solved = solve_greedy_round(_with_limits(cluster, limits), options.prefer, **progress_arguments(progress))
    with bulk_allocation():
        plan = solved.plan.model_copy(update=_explanation(cluster, solved))
        recorded = contradiction_notes(contradictions(cluster.snapshot, plan))
        plan = with_notes_and_conditions(plan, (*plan.notes, *recorded))
        return _solution(cluster, replace(solved, plan=plan), topology)


def _solution_of_scheduler(
    cluster: Cluster,
    scheduler: str | Path | Sequence[str] | SchedulerFunction,
    options: SolveOptions,
    topology: bool | str,
    progress: ProgressCallback | None,
) -> Solution:
    """Run a user's scheduler, and replay its decisions."""
    from .regressions import decisions_of, served_by

    timeout = options.time_limit
    cluster = served_by(cluster, scheduler, timeout)
    solved, notes = decisions_of(scheduler, timeout, cluster.snapshot, options, observer(progress).watch)
    plan = solved.plan.model_copy(update={"notes": tuple(notes)})
    return explained_solution(cluster, replace(solved, plan=plan), topology)


def explained_solution(cluster: Cluster, solved: SolvedRound, topology: bool | str = False) -> Solution:
    """Wrap another scheduler's replayed plan, with its causes and notes."""
    plan = solved.plan.model_copy(update=_explanation(cluster, solved))
    return _solution(cluster, replace(solved, plan=plan), topology)


def _explanation(cluster: Cluster, solved: SolvedRound, deadline: Deadline = NEVER) -> dict[str, Any]:
    """Return a plan's preconditions, root causes, harm and notes."""
    from ..outcomes.applying.preconditions import with_preconditions

    plan, causes = with_preconditions(solved.plan, solved.cluster), _causes(solved, deadline=deadline)
    preemptions = Preemptions.of_plan(solved.cluster, plan)
    notes = (*cluster.notes, *victim_notes(preemptions, deadline), *plan.notes)
    return {
        **{name: value for name, value in plan if value is not getattr(solved.plan, name)},
        "pending_causes": causes,
        "notes": notes,
        **preemptions.harm_fields(),
    }


def _causes(
    solved: SolvedRound, better: Plan | None = None, deadline: Deadline = NEVER
) -> tuple[PendingCause, ...]:
    if not solved.plan.unschedulable:
        return ()
    from ..diagnosis.conflicts import causes_with_conflicts

    return causes_with_conflicts(solved, better, deadline)


def _solution(cluster: Cluster, solved: SolvedRound, topology: bool | str) -> Solution:
    """Wrap a finished plan; `topology` is as in `solve`."""
    domains = None
    if topology:
        from ..reports.placement.domains import topology as by_domain

        domains = by_domain(solved, topology if isinstance(topology, str) else None)
    return made_from(Solution(with_notes_and_conditions(solved.plan, ()), domains), cluster)


def _with_limits(cluster: Cluster, limits: EvictionLimits | None) -> Snapshot:
    if limits is None:
        return cluster.snapshot
    return replace(cluster.snapshot, limits=search_options({"limits": limits}).limits)


@overload
def compare(
    instance: Instance,
    *,
    against: None = None,
    weight_by: str | None = None,
    placements: str | Path | Mapping[str, str | None] | Cluster | Solution | None = None,
    reschedule: bool | str | Callable[[Pod], bool] = False,
    moves: MoveOptions | None = None,
    without_evictions: bool = False,
    scheduler: str | Sequence[str] | SchedulerFunction | ExternalScheduler | None = None,
    scheduler_timeout: float = 60.0,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Compared: ...
@overload
def compare(
    instance: Instance,
    *,
    against: str,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Upgraded: ...
@operation
@with_search_keywords
def compare(
    instance: Instance,
    *,
    against: str | None = None,
    weight_by: str | None = None,
    placements: str | Path | Mapping[str, str | None] | Cluster | Solution | None = None,
    reschedule: bool | str | Callable[[Pod], bool] = False,
    moves: MoveOptions | None = None,
    without_evictions: bool = False,
    scheduler: str | Sequence[str] | SchedulerFunction | ExternalScheduler | None = None,
    scheduler_timeout: float = 60.0,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Compared | Upgraded:
    """Compare both schedulers, or kube-scheduler with its release `against`; `search` as in `solve`.

    Parameters
    ----------
    placements : str, Path, mapping, Cluster or Solution, optional
        Another scheduler's result: a file, the node of each pod, the cluster at a later time, or a plan.
    reschedule : bool, str or callable
        Treat the movable running pods as pending. `[NAMESPACE:]SELECTOR` or a predicate selects some.
    moves : MoveOptions, optional
        Which pods `reschedule` regards as movable. Without `reschedule` it is ignored, with a note.
    without_evictions : bool
        Also find the best plan that evicts no pod. With `reschedule` it is ignored, with a note.
    scheduler, scheduler_timeout
        In place of `placements`, a scheduler to run, as in `Study`.
    """
    from ..models.moves import MoveOptions
    from ..planners.rebalance.reschedule import compare_rescheduled

    options = replace(search_options(search, one_round=True), certifier=certify)
    cluster = weighted(cluster_from(instance), weight_by)
    if sum((against is not None, placements is not None, bool(reschedule))) > 1:
        raise KubestowError("against, placements and reschedule cannot be combined; choose one")
    if scheduler is not None:
        from .regressions import decisions_of, served_by

        if against is not None or placements is not None or reschedule:
            raise KubestowError("scheduler cannot be combined with against, placements or reschedule")
        cluster = served_by(cluster, scheduler, scheduler_timeout)
    notes = list(cluster.notes)
    if scheduler is not None:
        watch = observer(progress).watch
        given, scheduler_notes = decisions_of(scheduler, scheduler_timeout, cluster.snapshot, options, watch)
        placements, notes = Solution(given.plan), notes + scheduler_notes
    if moves not in (None, MoveOptions()) and not reschedule:
        notes.append("moves is ignored, because it applies only with reschedule")
    if without_evictions and reschedule:
        notes.append("without_evictions is ignored, because reschedule evicts no pod")
    if against is not None:
        version = release(against, "against")
        if without_evictions:
            raise KubestowError("against: cannot be combined with without_evictions")
        changes = _compare_releases(_with_limits(cluster, search.get("limits")), version, progress)
        return Upgraded(with_notes_and_conditions(changes, notes, conditions_on(cluster.snapshot)))
    if reschedule:
        comparison = compare_rescheduled(
            cluster.snapshot,
            _selection(reschedule),
            moves or MoveOptions(),
            options,
            progress,
            **progress_arguments(progress),
        )
    else:
        comparison = _compare_schedulers(
            cluster.snapshot, placements, options, progress, without_evictions=without_evictions
        )
    if not reschedule:
        notes += contradiction_notes(contradictions(cluster.snapshot, comparison.greedy))
    return made_from(Compared(with_notes_and_conditions(comparison, notes)), cluster)


def _compare_releases(snapshot: Snapshot, version: KubeVersion, progress: ProgressCallback | None) -> Upgrade:
    """Compare kube-scheduler's results in the cluster's release and in another."""
    from ..comparison.upgrade import upgrade

    if version == snapshot.kube_version:
        raise KubestowError(f"against: must differ from the cluster's release, {version}")
    return upgrade(snapshot, version, observer(progress).watch)


def _compare_schedulers(
    snapshot: Snapshot,
    placements: object,
    options: SolveOptions,
    progress: ProgressCallback | None,
    *,
    without_evictions: bool,
) -> Comparison:
    """Compare the optimal plan with kube-scheduler's, and with another scheduler's `placements` if given."""
    from ..comparison.compare import compare as compare_both
    from ..outcomes.applying.preconditions import with_preconditions

    return compare_both(
        snapshot,
        options,
        progress,
        without_evictions=without_evictions,
        given=None if placements is None else _read_placements(snapshot, placements),
        diagnose=partial(
            _causes, deadline=NEVER if options.work_limit else Deadline.after(options.time_limit)
        ),
        prepare=with_preconditions,
        without_violations=True,
        with_variants=options.methods is None,
        **progress_arguments(progress),
    )


def _selection(reschedule: bool | str | Callable[[Pod], bool]) -> Callable[[Pod], bool]:
    if callable(reschedule):
        return reschedule
    try:
        selector = PodSelector.parse(reschedule) if isinstance(reschedule, str) else PodSelector("")
    except ValueError as error:
        raise KubestowError(f"reschedule: {error}") from None
    return lambda pod: selector.matches(pod.namespace, pod.metadata.labels)


def _read_placements(snapshot: Snapshot, placements: object) -> Placements | Plan:
    from ..instances.inputs.placements import named_placements, observed_placements, parse_placements
    from ..instances.parsing.files import read_files

    match placements:
        case Solution():
            return placements.plan
        case Cluster():
            return observed_placements(snapshot, placements.snapshot)
        case Mapping():
            return named_placements(snapshot, "placements", placements.items())
        case str() | Path():
            return parse_placements(snapshot, str(placements), read_files([placements]))
    raise KubestowError("placements: must be a path, a mapping of pods to nodes, a Cluster or a Solution")


@operation
def trace(
    instance: Instance, *, progress: ProgressCallback | None = None, extensions: Sequence[ExtensionBlock] = ()
) -> Traced:
    """Return every scheduling cycle of one greedy pass: rejections, scores and victims."""
    from ..framework.runs.trace import trace as trace_round

    cluster = cluster_from(instance)
    document = trace_round(cluster.snapshot, observer(progress).watch)
    cycles = (*document["cycles"], *document.get("groups", ()))
    victims = [key for cycle in cycles for key in cycle.get("victims", ())]
    conditions = conditions_on(cluster.snapshot, victims=victims)
    placed = {cycle["pod"]: cycle["node"] for cycle in document["cycles"] if cycle.get("node")}
    notes = (*cluster.notes, *victim_notes(Preemptions("this pass", cluster.snapshot, placed, victims)))
    return Traced(dict_with_notes(document, notes, conditions), cluster.name)


@operation
@collecting_errors()
@with_search_keywords
def why(
    instance: Instance,
    name: str,
    *,
    headline: bool = False,
    cores: int = 1,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Answer:
    """Prove whether any plan places a pod or group (docs/explain.md); `search` as in `solve`.

    Parameters
    ----------
    name : str
        `namespace/name` of a pending pod or pod group, or a unique name.
    headline : bool
        Stop once it is proven whether any plan places the pod.
    cores : int
        The maximum number of minimal sets of blocking rules to find.
    """
    from ..diagnosis.why.question import why as ask
    from ..reports.diagnosis.why import describe_placement

    def placeable(partial_answer: dict[str, Any]) -> None:
        observer(progress).announce(f"{describe_placement(partial_answer)}; computing the cost to other pods")

    require_string("name", name)
    require_integer("cores", cores, 1)
    options, cluster = search_options(search), cluster_from(instance)
    document = ask(
        cluster.snapshot,
        name,
        options,
        progress,
        on_placeable=placeable,
        headline=headline,
        cores=cores,
        describe=root_cause_document,
    )
    placed = None if document["answer"] == "open" else document["answer"] != "impossible"
    victims = (*document.get("victims", ()), *document.get("evicted", ()))
    conditions = conditions_on(cluster.snapshot, set(document["pods"]), placed=placed, victims=victims)
    snapshot = options.applied_to(cluster.snapshot)
    preemptions = Preemptions.of_evidence("this plan", snapshot, document.get("evidence", {}))
    notes = (*cluster.notes, *rights_notes(preemptions, document["pods"]), *victim_notes(preemptions))
    return made_from(Answer(dict_with_notes(document, notes, conditions)), cluster)


@operation
@collecting_errors()
def explain(
    instance: Instance,
    pod: str,
    *,
    alone: bool = False,
    limits: EvictionLimits | None = None,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
) -> Answer:
    """Return kube-scheduler's verdict on every node for a pod (docs/explain.md).

    Parameters
    ----------
    pod : str
        `namespace/name`, or a unique name.
    alone : bool
        Whether the pod is tried before all others instead of at its turn.
    """
    from ..diagnosis.causes.root_cause import root_cause
    from ..diagnosis.causes.summary import cause_of_pod
    from ..diagnosis.trace import explain as explain_pod
    from ..instances.notes.missing_kinds import missing_kinds_for_pod

    require_string("pod", pod)
    cluster = cluster_from(instance)
    snapshot = _with_limits(cluster, limits)
    cause_of = root_cause if alone else cause_of_pod
    document = explain_pod(
        snapshot,
        pod_key(cluster, pod),
        alone=alone,
        watch=observer(progress).watch,
        diagnose=lambda *pod_in_state: root_cause_document(cause_of(*pod_in_state)),
    )
    predicted = {document["pod"]: None if document["node"] else document["message"]}
    if recorded := observations(snapshot, predicted):
        document["observations"] = [each.model_dump(mode="json", by_alias=True) for each in recorded]
    if document["node"] is None:
        missing = missing_kinds_for_pod(snapshot, document["pod"])
        document["causes"] = [{"kind": "missingKind", "text": line} for line in missing] + document["causes"]
    victims = document.get("victims", ())
    conditions = conditions_on(
        snapshot, {document["pod"]}, placed=document["node"] is not None, victims=victims
    )
    placed = {document["pod"]: document["node"]} if document["node"] else {}
    notes = (*cluster.notes, *victim_notes(Preemptions("this cycle", snapshot, placed, victims)))
    return Answer(dict_with_notes(document, notes, conditions))


@operation
@collecting_errors()
@with_search_keywords
def pending(
    instance: Instance,
    *,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Pending:
    """Group the pods that kube-scheduler leaves pending by root cause, with fixes (docs/explain.md).

    `search` is as in `solve`, but the time limit is 10 seconds by default.
    """
    from ..diagnosis.causes.summary import pending_summary
    from ..planners.suggest.fixes import with_fixes

    search.setdefault("time_limit", _PENDING_SECONDS)
    options, cluster = search_options(search), cluster_from(instance)
    summary = pending_summary(cluster.snapshot, options, progress, observer(progress).watch, with_fixes)
    return Pending(with_notes_and_conditions(summary, (*cluster.notes, *baseline_notes(cluster.snapshot))))


def pod_key(cluster: Cluster, pod: str, namespace: str | None = None) -> str:
    """Resolve a pod's name to `namespace/name`, as kubectl does."""
    from ..framework.runs.pod_names import full_name

    return full_name(cluster.snapshot, pod, namespace)


@operation
@collecting_errors()
@with_search_keywords
def fit(
    instance: Instance,
    pod: PodBuilder | str | Path,
    *,
    most: int | None = None,
    evict: bool = False,
    ignore_pending: bool = False,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Fitted:
    """Return how many copies of a pod fit; `search` as in `solve`.

    Parameters
    ----------
    pod : PodBuilder, str or Path
        The template: a builder, a pod or workload (`deploy/web`) of the instance, or a file.
    most : int, optional
        Stop at this number of copies.
    evict : bool
        Allow preemption of lower-priority pods.
    ignore_pending : bool
        Whether to ignore the pending pods in the input.
    """
    from ..instances.inputs.template import load_template, template_of
    from ..models.inputs.template import Template
    from ..models.kubernetes.admission import PriorityClasses
    from ..models.lifecycle.pod_factory import PodFactory
    from ..planners.fit.copies import FitOptions
    from ..planners.fit.copies import fit as fit_copies
    from .builders.pods import PodBuilder
    from .checks import with_defaults_and_priority

    if most is not None:
        require_integer("most", most, 1)
    options, cluster = search_options(search), planner_cluster(instance)
    snapshot = cluster.snapshot
    if isinstance(pod, Path) or (isinstance(pod, str) and _names_file(pod, snapshot)):
        template = load_template(Path(pod), snapshot)
    elif isinstance(pod, str):
        template = template_of(snapshot, pod)
    elif isinstance(pod, PodBuilder):
        defaulted = with_defaults_and_priority(pod.build(), PriorityClasses(snapshot.priority_classes))
        template = Template(PodFactory(snapshot).with_admission_changes(defaulted))
    else:
        raise KubestowError(f"{pod!r} is not a pod; pass a builder, a pod name or a Path")
    request = FitOptions(most=most, evict=evict, ignore_pending=ignore_pending)
    answer = fit_copies(snapshot, template, request, options, progress, **progress_arguments(progress))
    with_template_profile = replace(snapshot, configuration=template.configuration or snapshot.configuration)
    # Each pod comes with whether it is placed. That is None here: some of its copies fit, and the next fails.
    verdicts = ((member, None) for member in template.members or (template.pod,))
    evicted = {eviction.pod for eviction in (*answer.optimal.evictions, *answer.greedy.evictions)}
    victims = (running for running in snapshot.pods if running.key in evicted)
    # The copies get their claims, but the pending pods that go before them may still lack theirs.
    conditions = conditions_of(with_template_profile, verdicts, victims)
    conditions = tuple(item for item in conditions if item.cause != CLAIMS_NOT_CREATED)
    conditions += () if ignore_pending else claim_conditions(snapshot, snapshot.pods)
    conditions += tuple(VerdictCondition(cause=doubt, pods=()) for doubt in template.volume_doubts(snapshot))
    notes = (*cluster.notes, *template.notes, *baseline_notes(snapshot))
    return Fitted(with_notes_and_conditions(answer, notes, conditions))


def _names_file(name: str, snapshot: Snapshot) -> bool:
    """Whether a string names a file. A pod of the same name wins."""
    if any(name in (pod.key, pod.name) for pod in snapshot.pods):
        return False
    return name == "-" or name.endswith((".yaml", ".yml", ".json", ".gz")) or Path(name).exists()
