"""Certificate rows for a pod group whose new members must all be in one topology domain.

A *row* is a linear inequality that every plan satisfies. Let `starts[d]` be 1 if the group's new members are
in domain d, and 0 otherwise. For each domain d, class c of members and node n of d, the rows are:

    quorum:         needed · starts[d] − new members in d        <= 0
    members:        pods of c in d − size[c] · starts[d]         <= 0
    membersOnNode:  pods of c on n − copies[c, n] · starts[d]    <= 0

`size[c]` is the number of pods of class c, and `copies[c, n]` the most of them that fit on node n. `needed`
is the number of members that the group lacks for its quorum. It is at least 1, because a group starts in a
domain only by placing a member there.

A row's name has its kind, a member and a node, as in `members[default/job-0,node=n1]`. The member stands for
its group and class. In the first two kinds, the node stands for its domain.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.groups import group_of, groups
from ...framework.workload.composite_rules import joint_domains
from .claims import InvalidCertificate

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Ints
    from .model import NodeModel
    from .placements import PlacementLimits

GANG_ROW: Final = re.compile(r"(quorum|members|membersOnNode)\[([^,]+),node=(.+)\]")


def gang_terms(
    model: NodeModel, placement_limits: PlacementLimits, multipliers: Mapping[str, int]
) -> tuple[int, dict[int, Ints]]:
    """Return the contribution of these rows to the Lagrangian.

    `multipliers` is keyed by row name. The first result is the lowest total that the `starts` variables can
    add to the cost. The second maps each affected class to the additional profit of one of its pods on each
    node.
    """
    cluster = model.cluster
    by_group = defaultdict(list)
    node_numbers = {name: node for node, name in enumerate(cluster.node_names)}
    for name, multiplier in multipliers.items():
        match = GANG_ROW.fullmatch(name)
        if match is None:
            raise InvalidCertificate(f"the input has no row {name}")
        kind, pod_key, node_name = match.groups()
        pod = cluster.pod_index.get(pod_key, -1)
        group = group_of(cluster, pod) if pod in model.class_of else None
        if group is None or node_name not in node_numbers:
            raise InvalidCertificate(f"the input has no row {name}")
        by_group[group.index].append((kind, model.class_of[pod], node_numbers[node_name], multiplier))
    constant = 0
    profits: dict[int, Ints] = {}
    for index, rows in by_group.items():
        group = groups(cluster)[index]
        start_costs: Counter[int] = Counter()  # the coefficient of `starts` for each domain
        domain_of = joint_domains(cluster, group)
        classes = {model.class_of[pod] for pod in group.pending if pod in model.class_of}
        profits |= {cls: np.zeros(cluster.n_nodes, dtype=np.int64) for cls in classes}
        needed = max(group.quorum - len(group.running), 1)
        for kind, cls, node, multiplier in rows:
            domain = int(domain_of[node])
            if kind == "quorum":
                start_costs[domain] += multiplier * needed
                for member_class in classes:
                    profits[member_class][domain_of == domain] += multiplier
            elif kind == "members":
                start_costs[domain] -= multiplier * int(model.sizes[cls])
                profits[cls][domain_of == domain] -= multiplier
            else:  # membersOnNode
                start_costs[domain] -= multiplier * int(placement_limits.copies[cls, node])
                profits[cls][node] -= multiplier
        # The group starts in at most one domain, which must be able to hold a member.
        usable_domains = domain_of[(placement_limits.copies[list(classes)] > 0).any(axis=0)].tolist()
        constant += min([0, *(start_costs[domain] for domain in usable_domains)])
    return constant, profits
