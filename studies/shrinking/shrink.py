"""Choose a scheduler's reference, and shrink a round on which it is behind."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION
from ...models.kubernetes.snapshot_info import SnapshotInfo
from ...models.results.regress import ShrunkCase
from ...runtime.deadline import Deadline
from ..regress.changed_pods import changed_pods, family_of
from .cases import case_of, keys_of, written_case_of
from .contest import Contest, OutOfTime, is_random
from .reduction import Reduction

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.snapshot import Snapshot
    from ...runtime.progress import ProgressListener
    from ...solver.options import SolveOptions
    from ..external import ExternalScheduler
    from .cases import Case
    from .contest import Contender, Loss

OTHER_VERSION = "the other version"


class Shrunk(NamedTuple):
    """A result and the manifests of its case, which are empty if there is none."""

    result: ShrunkCase
    manifests: Case
    interrupted: bool = False


def shrink(
    snapshot: Snapshot,
    scheduler: Contender,
    options: SolveOptions,
    seconds: float,
    watch: ProgressListener,
    *,
    other: ExternalScheduler | None = None,
    tier: str | None = None,
    failures: bool = False,
) -> Shrunk:
    """Shrink a round for at most `seconds`. After Ctrl-C, the result is the smallest case so far.

    Parameters
    ----------
    scheduler : str or ExternalScheduler
        `greedy`, or a user's.
    other : ExternalScheduler, optional
        Another version. The reference is the first of it, greedy and the optimum that beats the scheduler.
    tier : str, optional
        The tier in which an earlier version did better. A reference that wins in its kind is preferred.
    failures : bool
        Whether to keep a failure of the scheduler, instead of a loss.
    """
    name = scheduler if isinstance(scheduler, str) else scheduler.name
    result = ShrunkCase(instance=snapshot.name, scheduler=name)
    case = (written_case_of if not isinstance(scheduler, str) and scheduler.is_binary else case_of)(snapshot)
    deadline = Deadline.after(seconds)
    references = (
        ["greedy"]
        if failures
        else [each for each in (other, "greedy", "optimal") if each and each != scheduler]
    )
    contests = [Contest(snapshot, scheduler, each, options, deadline, failures) for each in references]
    watch(f"shrinking {snapshot.name}: choosing a reference")
    try:
        first = _first_loss(contests, case, tier)
    except OutOfTime:
        return Shrunk(result.model_copy(update={"error": "time ran out; raise --shrink-time-limit"}), [])
    if first is None:
        runs = " in every run" if any(map(is_random, (scheduler, *references))) else ""
        error = "it did not fail again" if failures else f"it is not behind {_listed(references)}{runs}"
        return Shrunk(result.model_copy(update={"error": error}), [])

    def on_trial(activity: str) -> None:
        nodes, pods = (len(keys_of(reduction.case, kind)) for kind in ("Node", "Pod"))
        watch(f"shrinking {snapshot.name} ({nodes} nodes, {pods} pods), {activity}: trials", reduction.trials)

    contest, loss = first
    # Without the version that did better, no trial shows which labels it needs to do so.
    is_unconfirmed = tier is not None and scheduler != "greedy" and contest.reference != other
    reduction = Reduction(contest, case, loss, on_trial, keeps_free_form=is_unconfirmed)
    is_minimal = is_interrupted = False
    try:
        reduction.run()
        is_minimal = True
    except OutOfTime:
        pass
    except KeyboardInterrupt:
        is_interrupted = True
    small = reduction.loss.snapshot
    fields = {
        "nodes": (len(snapshot.nodes), len(small.nodes)),
        "pods": (len(snapshot.pods), len(small.pods)),
        "trials": reduction.trials,
        "minimal": is_minimal,
        "unconfirmed": is_unconfirmed and other is None,
        **_described(reduction.loss, contest),
    }
    return Shrunk(result.model_copy(update=fields), _with_release(reduction.case, small), is_interrupted)


def _first_loss(contests: list[Contest], case: Case, tier: str | None) -> tuple[Contest, Loss] | None:
    losses: list[tuple[Contest, Loss]] = []
    for contest in contests:
        if contest.reference == "optimal" and losses:
            break
        if loss := contest.loss_on(case):
            if tier is None or loss.kind == family_of(tier):
                return contest, loss
            losses.append((contest, loss))
    return losses[0] if losses else None


def _name_of(reference: Contender) -> str:
    return (
        {"greedy": "greedy", "optimal": "the optimum"}[reference]
        if isinstance(reference, str)
        else OTHER_VERSION
    )


def _listed(references: Sequence[Contender]) -> str:
    return " or ".join(map(_name_of, references))


def _described(loss: Loss, contest: Contest) -> dict[str, object]:
    own, reference = loss.scheduler, loss.reference
    if own is None or own.plan is None or reference.plan is None:
        return {"error": loss.error}
    values = [next(each.value for each in side.tiers if each.name == loss.tier) for side in (own, reference)]
    return {
        "reference": _name_of(contest.reference),
        "tier": loss.tier,
        "value": values[0],
        "reference_value": values[1],
        "differences": changed_pods(loss.snapshot, reference.plan, own.plan, loss.tier),
    }


def _with_release(case: Case, snapshot: Snapshot) -> Case:
    """Name the release in the manifests, unless it is the default."""
    if snapshot.kube_version == DEFAULT_KUBE_VERSION:
        return case
    info = SnapshotInfo.raw(snapshot.now, server_version=f"v{snapshot.kube_version.value}")
    return [*(item for item in case if item["kind"] != info["kind"]), info]
