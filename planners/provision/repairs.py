"""Find the existing nodes that would take pending pods once they are repaired or uncordoned."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ...diagnosis.causes.facts import fact
from ...diagnosis.causes.pod_filters import filters_of
from ...diagnosis.causes.unavailable_nodes import (
    fitting_but_for_issues,
    issue_facts,
    node_issues,
    unreserved_with_issues,
)
from ...framework.build import build_cluster
from ...framework.state.state import State
from ...models.lifecycle.node_states import NodeIssue, issues_of
from ...models.results.provision import NodeRepair

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from ...models.snapshot import Snapshot


def node_repairs(snapshot: Snapshot, pods: Container[str]) -> Iterator[NodeRepair]:
    """Yield the repairs that would each make room for one of some pending pods, given by key."""
    if not any(map(issues_of, snapshot.nodes)):
        return
    cluster = build_cluster(snapshot)
    state, issues = State.initial(cluster), node_issues(cluster)
    unexplained = np.zeros(cluster.n_nodes, dtype=np.bool_)
    unexplained[[n for n in issues if all(issue.remedy for issue in issues[n])]] = True
    helpful: dict[tuple[NodeIssue, ...], list[int]] = defaultdict(list)
    for i in {cluster.pods[i].cls: i for i in cluster.pending if cluster.pods[i].key in pods}.values():
        may_help = (unexplained & unreserved_with_issues(cluster, i)).any()
        filters = filters_of(state, i, unexplained) if may_help else None
        for n in np.flatnonzero(fitting_but_for_issues(filters)).tolist() if filters else ():
            unexplained[n] = False
            helpful[issues[n]].append(n)
    for nodes in map(sorted, helpful.values()):
        names = tuple(cluster.node_names[n] for n in nodes)
        facts = issue_facts(cluster, np.isin(np.arange(cluster.n_nodes), nodes))
        yield NodeRepair(nodes=names, fact=fact("repair", also=facts))
