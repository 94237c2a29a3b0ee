"""Compare users' schedulers with greedy on a suite's rounds, whatever was recorded.

The objective's tiers decide, as in `compare` and studies, except that more PDB violations always lose.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.inputs.suite import ALL_VICTIMS, SUITE_TIERS
from ...models.results.regress import AgainstGreedy, LossToGreedy
from ..measures import resolution_of
from .chance import first_significant
from .changed_pods import changed_pods

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.inputs.suite import SuiteRound
    from .judge import Difference
    from .running import SolvedSuite
    from .samples import Sample


def against_greedy(solved: SolvedSuite, scheduler: str) -> AgainstGreedy:
    """Count the rounds that a scheduler wins, ties and loses."""
    n_better = n_equal = n_secondary_losses = 0
    losses = []
    for round_ in solved.rounds:
        samples = solved.results[round_.name].samples if round_.name in solved.results else {}
        own, greedy = samples.get(scheduler), samples.get("greedy")
        if own is None or greedy is None:
            continue
        objective = [tier.name for tier in own.tiers if tier.name not in SUITE_TIERS]
        difference = _difference(round_, own, greedy, objective)
        if not (own.admissible or own.counts_as_greedy or (difference and difference.is_worse)):
            # Pods that are placed by evictions which no plan may make are no gain.
            victims = _difference(round_, own, greedy, [ALL_VICTIMS])
            if victims and victims.is_worse:
                difference = victims
            elif difference:
                continue  # it is not compared
        if difference is None:
            n_equal += 1
            secondary = _difference(round_, own, greedy, SUITE_TIERS)
            n_secondary_losses += secondary is not None and secondary.is_worse
        elif difference.is_worse:
            losses.append(_loss(round_, own, greedy, difference.name))
        else:
            n_better += 1
    return AgainstGreedy(
        scheduler=scheduler,
        better=n_better,
        equal=n_equal,
        worse=len(losses),
        not_compared=len(solved.rounds) - n_better - n_equal - len(losses),
        worse_in_suite_tiers=n_secondary_losses,
        losses=tuple(losses),
    )


def _difference(round_: SuiteRound, own: Sample, greedy: Sample, names: Sequence[str]) -> Difference | None:
    """Return the first of some tiers that differs by more than chance and a simulation's resolution."""
    n_nodes = len(round_.snapshot.nodes) if round_.snapshot else 0
    baseline = greedy.values
    tiers = {k: tier for k, tier in enumerate(own.tiers) if tier.name in names and tier.name in baseline}

    def with_ties(name: str, value: float) -> float:
        resolution = resolution_of(name, baseline, n_nodes) if round_.scenario else 0
        return baseline[name] if abs(value - baseline[name]) <= resolution else value

    runs = [[with_ties(tier.name, run[k]) for k, tier in tiers.items()] for run in own.runs]
    greedy_run = [baseline[tier.name] for tier in tiers.values()]
    return first_significant(list(tiers.values()), [greedy_run] * len(runs), runs)


def _loss(round_: SuiteRound, own: Sample, greedy: Sample, tier: str) -> LossToGreedy:
    assert round_.snapshot is not None
    assert greedy.plan is not None
    assert own.plan is not None
    pods = changed_pods(round_.snapshot, greedy.plan, own.plan, tier, own.reasons)
    return LossToGreedy(
        instance=round_.name,
        tier=tier,
        value=own.values[tier],
        greedy=greedy.values[tier],
        pods=tuple(pod for pod in pods if pod.change not in ("moved", "exposed")),
    )
