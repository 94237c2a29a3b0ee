"""Put advice into words. Only a change that was tried on the whole question is called a fix."""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final

from ...models.inputs.step_costs import ADD_NODE
from ...models.pending import Fix, PendingCause, Stall, SuggestedStep
from ...models.plan_model import VerdictCondition
from ...models.results.drain import DrainFix
from ..terminal.text import count, listed

_MAX_STEPS: Final = 5
CHECK: Final = "check (unconfirmed)"
"""The label of all other advice."""


def chosen_fixes(cause: PendingCause) -> list[Fix]:
    """Return the cheapest fix, and the alternative that places the most pods."""
    fixes = cause.fixes or ()
    return [*fixes[:1], *sorted(fixes[1:], key=lambda fix: -fix.places)[:1]]


def advice_lines(cause: PendingCause, n_pods: int) -> list[str]:
    """Return the fixes of a cause of `n_pods` pods, and then what else to check."""
    lines = _fix_lines(_fix_text(fix, n_pods) for fix in chosen_fixes(cause))
    if change := cause.unconfirmed:
        doubt = stalls_text(change.stalls) or "its rollout was not played"
        lines.append(f"{CHECK}: {_fix_text(change, n_pods)}; but {doubt}")
    return lines + ([f"{CHECK}: {cause.remedy}"] if cause.remedy else [])


def drain_fix_lines(fixes: Iterable[DrainFix]) -> list[str]:
    """Return a line for each fix of a drain."""
    return _fix_lines(map(_drain_fix_text, fixes))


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
        if step.kind == ADD_NODE:
            nodes = "a node" if number == 1 else f"{number} nodes"
            texts.append(f"add {nodes} like {step.object.removeprefix('Node ')}")
        else:
            texts.append(f"{step.text} ({step.object})" if step.object else step.text)
    if (others := len(texts) - _MAX_STEPS) > 1:
        texts[_MAX_STEPS:] = [f"{others} more changes (see -o json)"]
    return " and ".join(texts)


def _fix_text(fix: Fix, n_pods: int) -> str:
    effects = [f"places {fix.places} of the {n_pods}"] if n_pods > 1 else []
    effects += [f"preempts {listed(fix.evicted, 3)}"] if fix.evicted else []
    effects += ["unless pods that the input lacks hold the capacity"] if fix.partial else []
    return "; ".join([_steps_text(fix.steps), *effects, *_condition_texts(fix.conditions)])


def _drain_fix_text(fix: DrainFix) -> str:
    effects = [f"leaves {listed(fix.staying, 3)} in place"] if fix.staying else []
    effects += [f"stops {count(fix.waits, 'pod')} until a node is back"] if fix.waits else []
    effects += [] if fix.in_name_order else ["needs kubestow's order"]
    return "; ".join([_steps_text(fix.steps), *effects, *_condition_texts(fix.conditions)])


def _condition_texts(conditions: Sequence[VerdictCondition]) -> list[str]:
    """Name the first condition of a fix, and count the others."""
    texts = [f"conditional: {each.cause}" for each in conditions[:1]]
    if others := conditions[1:]:
        texts.append(f"{count(len(others), 'more condition')} (see -o json)")
    return texts
