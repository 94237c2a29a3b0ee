"""Put advice into words. Only a change that was tried on the whole question is called a fix."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from ...models.fix_ranking import Concession, concession_of
from ...models.inputs.step_costs import ADD_NODE, MOVE, REPAIR
from ..terminal.text import count, listed

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...models.pending import Fix, Manager, PendingCause, Stall, SuggestedStep
    from ...models.plan_model import VerdictCondition
    from ...models.results.drain import DrainFix

_MAX_STEPS: Final = 5
CHECK: Final = "check (unconfirmed)"
"""The label of all other advice."""


def advice_lines(cause: PendingCause, n_pods: int) -> list[str]:
    """Return the fixes of a cause of `n_pods` pods and any unconfirmed change.

    What to check about the cause itself comes last, unless the best fix drops a rule.
    """
    fixes = cause.fixes or ()
    lines = _fix_lines(_fix_text(fix, n_pods) for fix in fixes)
    if change := cause.unconfirmed:
        doubt = doubt_text(change) or "it could not be tried"
        position = 0 if cause.unconfirmed_first else len(lines)
        lines.insert(position, f"{CHECK}: {_fix_text(change, n_pods)}; but {doubt}")
    checks = [f"{CHECK}: {cause.remedy}"] if cause.remedy else []
    return checks + lines if fixes and _drops_rule(best_changes(cause)[0]) else lines + checks


def _drops_rule(fix: Fix) -> bool:
    return concession_of(fix.steps) is Concession.DROPS


def best_changes(cause: PendingCause) -> Sequence[Fix]:
    """Return a cause's fixes, or a better change that only its manager keeps from being one."""
    return (cause.unconfirmed,) if cause.unconfirmed and cause.unconfirmed_first else cause.fixes or ()


def command_lines(fixes: Sequence[Fix | DrainFix], max_lines: int | None = None) -> list[str]:
    """Return the commands of the best fix, unless they are too long. A worse fix never takes its place."""
    lines = "\n".join(fixes[0].kubectl).splitlines() if fixes else []
    if not lines or (max_lines and len(lines) > max_lines):
        return []
    kinds = {step.kind for step in fixes[0].steps}
    if kinds == {ADD_NODE}:  # its comment would only repeat the fix
        return []
    title = f"to {'start' if REPAIR in kinds else 'apply'} the {'first fix' if fixes[1:] else 'fix'}:"
    return ["to try the unconfirmed change:" if fixes[0].manager else title, *(f"  {line}" for line in lines)]


def doubt_text(fix: Fix) -> str:
    """Say why a change is no fix; empty if no reason is known."""
    if fix.manager and fix.works:
        return _manager_text(fix.manager, fix.steps)
    if fix.stalls or not fix.needs_plan:
        return stalls_text(fix.stalls)
    if all(step.kind == MOVE for step in fix.steps):
        return "kube-scheduler alone does not find that plan (see rebalance --goal admit)"
    return "kube-scheduler does not find that plan for the edited objects"


def _manager_text(manager: Manager, steps: Iterable[SuggestedStep]) -> str:
    if manager.reason == "owned" and all(step.object == manager.object for step in steps):
        return "its controller is not modelled"
    return {
        "owned": f"make the change in the owner, {manager.object}, which may undo a direct edit",
        "queued": f"{manager.object} is queued, and may have to be submitted again",
        "paused": f"{manager.object} is paused",
        "autoscaled": f"a VerticalPodAutoscaler sets the requests of {manager.object}, so limit it too",
    }[manager.reason]


def loss_texts(steps: Iterable[SuggestedStep]) -> list[str]:
    """Say what is lost with the rules that some steps drop."""
    losses = dict.fromkeys(step.loss for step in steps if step.loss)
    return [f"drawback: {', and '.join(losses)}"] if losses else []


def drain_fix_lines(fixes: Sequence[DrainFix]) -> list[str]:
    """Return a line for each fix of a drain."""
    checks = [
        f"{CHECK}: {_drain_fix_text(fix)}; but {_manager_text(fix.manager, fix.steps)}"
        for fix in fixes
        if fix.manager
    ]
    return _fix_lines(_drain_fix_text(fix) for fix in fixes if not fix.manager) + checks


def stalls_text(stalls: Iterable[Stall]) -> str:
    """Say where rollouts stop; empty if none does."""
    return "; ".join(
        f"the rollout of {each.workload} can stall at {each.updated} of {count(each.desired, 'new pod')}"
        for each in stalls
    )


def _fix_lines(texts: Iterable[str]) -> list[str]:
    return [f"{'or' if k else 'fix'}: {text}" for k, text in enumerate(texts)]


def _steps_text(steps: Sequence[SuggestedStep]) -> str:
    texts = []
    for step, number in Counter(steps).items():
        if (
            step.kind == ADD_NODE and step.object.startswith("Node ") and number == 1
        ):  # it may name a new domain
            texts.append(step.text)
        elif step.kind == ADD_NODE:
            nodes = "a node" if number == 1 else f"{number} nodes"
            texts.append(f"add {nodes} like {step.object.removeprefix('Node ')}")
        elif step.kind == MOVE:
            texts.append(step.text.replace(" it ", f" {step.object.removeprefix('Pod ')} ", 1))
        else:
            texts.append(f"{step.text} ({step.object})" if step.object else step.text)
    if (others := len(texts) - _MAX_STEPS) > 1:
        texts[_MAX_STEPS:] = [f"{others} more changes (see -o json)"]
    return "; ".join([" and ".join(texts), *loss_texts(steps)])


def _fix_text(fix: Fix, n_pods: int) -> str:
    effects = [f"cordon {listed(fix.cordoned, 3)} meanwhile"] if fix.cordoned else []
    effects += [f"places {fix.places} of the {n_pods}"] if n_pods > 1 and fix.places else []
    effects += [f"preempts {listed(fix.evicted, 3)}"] if fix.evicted else []
    effects += [f"violates PDB {listed(fix.violates, 3)}"] if fix.violates else []
    effects += [f"leaves {listed(fix.displaced, 3)} pending instead"] if fix.displaced else []
    effects += ["unless pods that the input lacks hold the capacity"] if fix.partial else []
    return "; ".join([_steps_text(fix.steps), *effects, *condition_texts(fix.conditions)])


def _drain_fix_text(fix: DrainFix) -> str:
    effects = [f"leaves {listed(fix.staying, 3)} in place"] if fix.staying else []
    effects += [f"stops {count(fix.waits, 'pod')} until a node is back"] if fix.waits else []
    effects += [] if fix.in_name_order else ["needs kubestow's order"]
    return "; ".join([_steps_text(fix.steps), *effects, *condition_texts(fix.conditions)])


def condition_texts(conditions: Sequence[VerdictCondition]) -> list[str]:
    """Name the first condition of a fix, and count the others."""
    texts = [f"conditional: {each.cause}" for each in conditions[:1]]
    if others := conditions[1:]:
        texts.append(f"{count(len(others), 'more condition')} (see -o json)")
    return texts
