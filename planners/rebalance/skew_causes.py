"""Say why a plan that spreads pods leaves spread constraints or preferred anti-affinity violated."""

from __future__ import annotations

from collections import defaultdict
from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...diagnosis.causes.facts import fact
from ...encoders.skew_repair import skews_of
from ...framework.index.node_selection import required_mask
from ...framework.rules.affinity import incoming_term_matches, preferred_anti_affinity
from ...framework.rules.tolerations import tolerated_mask
from ...models.pending import PendingCause
from ..moves.blocked import blocked_moves

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from ...encoders.problem import Problem
    from ...encoders.skew_repair import Skew
    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State
    from .round import MoveRound

# Each diagnosis copies the state, so only the first violated constraints get one.
_MAX_DIAGNOSES: Final = 20


def skew_causes(round_: MoveRound, problem: Problem, end: State) -> tuple[PendingCause, ...]:
    """Return why replicas are still unevenly spread in the state `end`."""
    goal = round_.mobility.goal
    return (
        *(_constraint_causes(round_, problem, end) if goal == "skew" else ()),
        *(_anti_affinity_causes(round_, end) if goal in ("skew", "spread") else ()),
    )


def _anti_affinity_causes(round_: MoveRound, end: State) -> Iterator[PendingCause]:
    """Yield a cause for replicas that share a domain although they prefer not to. No goal counts that."""
    for key, pods, targets in islice(_crowded_replicas(round_, end), _MAX_DIAGNOSES):
        blocked = [cause.fact for cause in blocked_moves(round_.move_cluster, end, pods[:1], targets).alone]
        crowded = fact("crowded-and-blocked" if blocked else "crowded", also=blocked, key=key)
        yield PendingCause(
            kind="constraint", pods=tuple(round_.cluster.pods[i].key for i in pods), fact=crowded
        )


def _crowded_replicas(round_: MoveRound, end: State) -> Iterator[tuple[str, list[int], Bools]]:
    """Yield a topology key, the movable replicas of its fullest domain, and the nodes of emptier domains.

    Replicas are the pods with the same term of preferred anti-affinity that selects themselves.
    """
    cluster, replacements = round_.cluster, round_.mobility.replacement_by_pod
    replicas: dict[tuple[str, str, Hashable], list[int]] = defaultdict(list)
    for i in cluster.bound:
        for term in preferred_anti_affinity(cluster, i):
            if not cluster.pods[i].terminating and incoming_term_matches(cluster, term, i):
                pod = i if end.node_of[i] >= 0 else replacements.get(i, i)
                replicas[term.topology_key, cluster.pods[i].namespace, term.selector].append(pod)
    for (key, *_), members in replicas.items():
        ids, pods = cluster.domains(key).ids, np.unique(members)
        domain_of = np.where(end.node_of[pods] >= 0, ids[end.node_of[pods]], -1)
        domains, counts = np.unique(domain_of[domain_of >= 0], return_counts=True)
        if counts.max(initial=0) < 2:
            continue
        movable = [i for i in pods[domain_of == domains[counts.argmax()]].tolist() if i in replacements]
        if not movable:
            continue
        spec = cluster.pods[movable[0]].pod.spec
        targets = (ids >= 0) & ~np.isin(ids, domains[counts >= counts.max() - 1])
        targets &= required_mask(cluster, spec.node_selector, spec.required_node_affinity)
        targets &= tolerated_mask(cluster, spec.tolerations)
        if targets.any():
            yield key, movable, targets


def _constraint_causes(round_: MoveRound, problem: Problem, end: State) -> tuple[PendingCause, ...]:
    """Return why a pod above `maxSkew` fits in none of the emptiest domains."""
    surplus = ((skew, *each) for skew in skews_of(problem) for each in _surplus_pod(round_, skew, end))
    causes = []
    for skew, pod, emptiest in islice(surplus, _MAX_DIAGNOSES):
        targets, key = np.isin(skew.domain_of, emptiest), skew.constraint.topology_key
        domain = f"{key}={round_.cluster.nodes[int(targets.argmax())].metadata.labels.get(key, '')}"
        for cause in blocked_moves(round_.move_cluster, end, [pod], targets).alone:
            blocked = fact("emptiest-domain", also=[cause.fact], domain=domain)
            causes.append(cause.model_copy(update={"fact": blocked}))
    return tuple(causes)


def _surplus_pod(round_: MoveRound, skew: Skew, end: State) -> Iterator[tuple[int, list[int]]]:
    """Yield at most one unmoved pod of a domain that exceeds `maxSkew`, with the emptiest domains."""
    replacements, counts = round_.mobility.replacement_by_pod, skew.fixed.copy()
    unmoved: dict[int, int] = {}  # a pod for each domain
    for pod in (pod for victim in skew.matching.victims for pod in victim.pods):
        has_moved = end.node_of[pod] < 0
        node = end.node_of[replacements.get(pod, pod) if has_moved else pod]
        if node >= 0 and (domain := int(skew.domain_of[node])) >= 0:
            counts[domain] += 1
            if not has_moved and pod in replacements:
                unmoved[domain] = pod
    fullest = max(unmoved, key=lambda domain: int(counts[domain]), default=None)
    if fullest is not None and counts[fullest] - counts.min() > skew.constraint.max_skew:
        yield unmoved[fullest], np.flatnonzero(counts == counts.min()).tolist()
