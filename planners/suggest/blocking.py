"""Restrict the search for suggestions to the steps that can affect a blocking core.

The *subject* is the pending pod or group in question, and a *step* is one elementary change to the cluster. A
*core* is a set of rules that keeps the subject pending whatever happens to all other rules, as reported by
`explain --why`. Every set of steps that gets the subject placed must therefore affect the core. A
`Reason` is one such rule.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...diagnosis.why.core import NON_MONOTONE_KINDS
from ...diagnosis.why.counting import NODE_PROPERTY_KINDS
from ...models.inputs import step_costs
from ...models.inputs.changes import COPY_OF_NODE_PREFIX, AddNodes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...diagnosis.why.reasons.base import Reason
    from .step import Step

_BY_LABELS: Final = ("nodeSelector", "volumeReach")
"""Kinds of rules that depend only on a node's labels, so uncordoning or copying a node cannot help.

Node affinity is not one of them: it can exclude a node by name, and a copy has another name.
"""
_NEW_NODE_STEPS: Final = (step_costs.UNCORDON, step_costs.REPAIR, step_costs.ADD_NODE)
"""Kinds of steps that make one more node available."""
_RELAXED: Final = {
    step_costs.TOLERATION: ("taint", "unschedulable"),
    step_costs.NODE_SELECTOR: ("nodeSelector",),
    step_costs.NODE_AFFINITY: ("nodeAffinity",),
    step_costs.POD_ANTI_AFFINITY: ("podAntiAffinity",),
    step_costs.REQUEST: ("request", "quota"),
    step_costs.POD_AFFINITY: (),
    step_costs.MAX_SKEW: (),
    step_costs.MIN_DOMAINS: (),
    step_costs.SCHEDULE_ANYWAY: (),
    step_costs.MATCH_LABEL_KEYS: (),
    step_costs.NODE_TAINTS_POLICY: (),
}
"""For each kind of step that changes the pod's own spec, the kinds of rules that it can relax.

Steps on pod affinity and topology spread list none. Those rules are `NON_MONOTONE_KINDS`, and for a core that
has one, `steps_affecting` returns before it reads this table.
"""


def steps_affecting(core: Sequence[Reason], steps: Sequence[Step]) -> list[Step] | None:
    """Return the steps that may relax a core.

    Return None if any step may: if there is no core, or if it has a rule such as topology spread, for which
    a change anywhere in the cluster can matter.
    """
    if not core or any(reason.kind in NON_MONOTONE_KINDS for reason in core):
        return None
    core_kinds = {reason.kind for reason in core if not reason.permanent}

    def affects(step: Step) -> bool:
        if step.via_controller:
            return True
        if step.kind in _RELAXED:
            return any(kind in core_kinds for kind in _RELAXED[step.kind])
        # A node of a node group, unlike a copy, may differ from all existing ones in any way.
        if isinstance(step.change, AddNodes) and not step.change.source.startswith(COPY_OF_NODE_PREFIX):
            return bool(core_kinds)
        if step.kind in _NEW_NODE_STEPS:
            return any(kind not in _BY_LABELS for kind in core_kinds)
        # The other steps concern other pods, claims, priorities, PDBs, quotas or the pod group. None of them
        # changes a node, or the subject's selectors and tolerations.
        return depends_on_other_pods(core)

    return list(filter(affects, steps))


def depends_on_other_pods(core: Sequence[Reason]) -> bool:
    """Whether moving pods may relax a core."""
    return not core or any(each.kind not in NODE_PROPERTY_KINDS and not each.permanent for each in core)
