"""Describe the harm of preemptions to their victims' workloads, and of a plan compared with greedy's."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.lifecycle.deletions import deleted_with_victims
from ...models.notes import BROKEN_GANGS, assumption_about
from ...runtime.deadline import NEVER, Deadline
from .cascade import describe_cascade
from .extra_rights import relying_pods
from .preemptions import Preemptions
from .shortfall import describe_shortfall

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ...outcomes.outcome import SolvedRound


def harm_notes(*rounds: SolvedRound, deadline: Deadline = NEVER, counts_pods: bool = True) -> Iterator[str]:
    """Yield the notes on all harm of some plans."""
    for solved in rounds:
        yield from victim_notes(Preemptions.of_plan(solved.cluster, solved.plan), deadline)
        yield from shortfall_notes(solved, *rounds, counts_pods=counts_pods)


def victim_notes(preemptions: Preemptions, deadline: Deadline = NEVER) -> Iterator[str]:
    """Yield the notes on what follows from some evictions."""
    snapshot, source = preemptions.snapshot, preemptions.source
    evicted = [pod for pod in preemptions.victim_pods if not pod.is_terminating]
    if not evicted:
        return
    if cascade := describe_cascade(preemptions, evicted, deadline):
        yield f"once recreated, {cascade}; {source} does not count such evictions"
    yield from assumption_about(
        f"{source} {BROKEN_GANGS}",
        (f"{each.pod_group} ({each.members} of {each.min_count})" for each in preemptions.broken_gangs()),
    )
    yield from assumption_about(
        f"after the preemptions of {source}, controllers also delete these pods",
        deleted_with_victims(snapshot, {pod.key for pod in evicted}),
    )


def shortfall_notes(solved: SolvedRound, *others: SolvedRound, counts_pods: bool) -> Iterator[str]:
    """Yield a note if the optimal plan leaves fewer pods or devices running than greedy's."""
    if text := describe_shortfall(solved, *others, counts_pods=counts_pods):
        yield text


def rights_notes(preemptions: Preemptions, keys: Collection[str]) -> Iterator[str]:
    """Yield a note for each right that kube-scheduler lacks, and on which one of some pods relies."""
    if preemptions.victims:
        cluster = preemptions.cluster
        relying = relying_pods(cluster, preemptions.outcome_on(cluster))
        if relying is None:
            yield f"no time was left to check whether kube-scheduler preempts as {preemptions.source} does"
            return
        for right in dict.fromkeys(right for i, right in relying.items() if cluster.pods[i].key in keys):
            yield f"kube-scheduler does not {right.action}, as {preemptions.source} does; see --rights"
