"""The data types of `suggest`: a step, the menu of all steps, and the inputs for building the menu.

The *subject* is the pending pod or pod group for which changes are suggested.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from ...diagnosis.why.reasons.base import listed
from ...models.fix_ranking import LOSSES, Concession, Rank, destroys, rank_of
from ...models.lifecycle.daemons import belongs_to_node, is_daemon
from ...models.lifecycle.owners import Owners, owner_key
from ...models.pending import SuggestedStep
from .managers import Managers

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ...diagnosis.why.reasons.base import Lift, Subject
    from ...framework.index.podinfo import PodInfo
    from ...instances.other_schedulers.quota_edits import Increase
    from ...models.fix_ranking import RankedStep
    from ...models.inputs.changes import Change
    from ...models.inputs.step_costs import StepCosts
    from ...models.snapshot import Snapshot


@dataclass(frozen=True, kw_only=True, eq=False)
class Step:
    """One elementary change to the cluster, with its cost.

    Attributes
    ----------
    kind : str
        The kind of step, which determines its cost (`models.inputs.step_costs`).
    object : str
        The kind and name of the changed object.
    text : str
        A description of the change.
    units, cost : int
        How often the cost of its kind is due, and the total, which `menu_of` sets.
    series : str
        Identifies the rule that is changed. A series has steps such as maxSkew + 1 and maxSkew + 2, each
        relaxing the rule further than the one before. At most one step of a series is taken.
    level : int
        The position in the series, starting at 1.
    subject_only : bool
        Whether only the subject's own rules change, so that plans without the subject are unaffected.
    lift : function or None
        Applies the step to a snapshot, if it changes fields of objects.
    change : Change or None
        The change itself, if it is not a change of fields.
    consequences : tuple of Change
        The further changes that belong to it.
    may_harm : bool
        Whether the step may also make a pod harder to place, by changing the pods that a spread constraint,
        an affinity term or a PodDisruptionBudget counts.
    may_harm_subject : bool
        Whether it may make the subject itself harder to place, ignoring other pending pods.
    request : RequestRange or None
        If the step lowers a request, the amounts to which it may be lowered.
    increases : tuple of Increase
        The quotas that are raised.
    via_controller : bool
        Whether a controller reacts to the step, by admitting a job again or continuing a rollout. It may
        then affect any rule, for better or worse.
    moved_pod : str
        The key of a pod that is evicted, and whose replacement must be placed. In a series of such steps,
        each moves a different pod, so a higher level does not include a lower one.
    supplies : bool
        Whether it gives a rule what that lacks, and so ranks before other steps of its kind.
    drawback : str or None
        A consequence that other steps of its kind do not have.
    """

    kind: str
    object: str
    text: str
    series: str
    units: int = 1
    cost: int = 0
    level: int = 1
    subject_only: bool = False
    lift: Lift | None = None
    change: Change | None = None
    consequences: tuple[Change, ...] = ()
    may_harm: bool = False
    may_harm_subject: bool = False
    request: RequestRange | None = None
    increases: tuple[Increase, ...] = ()
    via_controller: bool = False
    moved_pod: str = ""
    supplies: bool = False
    drawback: str | None = None

    @property
    def loss(self) -> str | None:
        """The consequence of the rule that it drops, or its own `drawback`, if any."""
        return self.drawback or (None if self.supplies else LOSSES.get(self.kind))

    def document(self) -> SuggestedStep:
        """Return it as part of an answer."""
        return SuggestedStep(
            kind=self.kind,
            object=self.object,
            text=self.text,
            cost=self.cost,
            loss=self.loss,
            supplies=self.supplies or None,
        )


@dataclass(frozen=True, kw_only=True, eq=False)
class RequestRange:
    """A request that can be lowered.

    Attributes
    ----------
    pod : int
        One of the pods with this request.
    resource : str
    units : range
        The amounts to try, in millicores or MiB: from the smallest allowed one to just below the current one.
    """

    pod: int
    resource: str
    units: range


def levels_of(steps: Iterable[Step]) -> Counter[str]:
    """Return the level that a set of steps has in each series, which is how far it relaxes that rule."""
    return Counter({step.series: step.level for step in steps})


@dataclass(frozen=True, eq=False)
class Menu:
    """All steps that can be taken, by series and level."""

    steps: tuple[Step, ...]

    @property
    def series(self) -> dict[str, Step]:
        """Maps each series to its highest step. All its steps have the same `subject_only` and harm flags."""
        return {step.series: step for step in self.steps}


@dataclass(frozen=True, eq=False)
class StepInputs:
    """The inputs from which a menu is built.

    Attributes
    ----------
    snapshot : Snapshot
    subject : Subject
    costs : StepCosts
    node_groups : tuple of mapping
        The node groups from which nodes can be added. If empty, copies of existing nodes are added.
    movable, protected : frozenset of str
        Keys of the running pods that may be evicted, and of the pods that a change must not harm.
    """

    snapshot: Snapshot
    subject: Subject
    costs: StepCosts
    node_groups: tuple[Mapping[str, Any], ...] = ()
    movable: frozenset[str] = frozenset()
    protected: frozenset[str] = frozenset()

    @cached_property
    def owners(self) -> Owners:
        """The workloads of the snapshot's pods."""
        return Owners(self.snapshot)

    @cached_property
    def is_daemon(self) -> bool:
        """Whether the subject belongs to a DaemonSet, and so can use no other node."""
        return all(is_daemon(info.pod) for info in self.subject.infos)

    def outranks(self, key: str) -> bool:
        """Whether the subject is more important than a pod: by priority, and then as a DaemonSet's pod."""
        cluster = self.subject.cluster
        other = cluster.pods[cluster.pod_index[key]]
        return (self.subject.infos[0].priority, self.is_daemon) > (other.priority, belongs_to_node(other.pod))

    def rank(
        self, steps: Collection[RankedStep], *, falls_short: bool = False, is_partial: bool = False
    ) -> Rank:
        """Return the rank of some steps. A user's own costs replace all classes but that of destruction."""
        if self.costs.has_own_prices:
            rank = rank_of((), falls_short=falls_short)._replace(cost=sum(step.cost for step in steps))
            return rank._replace(destroys=True, concession=Concession.DESTROYS) if destroys(steps) else rank
        return rank_of(steps, falls_short=falls_short, is_partial=is_partial)

    def class_name(self, info: PodInfo) -> str:
        """Name the pods of one class."""
        pods = sorted(self.subject.keys_of_class(info))
        return f"Pod {listed(pods)}"

    def on_workloads(self, steps: Iterable[Step]) -> tuple[SuggestedStep, ...]:
        """Return the steps with the workload in place of its pods, since that is what a user changes."""
        workloads = {}
        for info in self.subject.representatives:
            if (controller := info.pod.metadata.controller) and controller.kind != "Pod":  # as a Spark driver
                workload = self.owners.workload_name(info.pod)
                if workload in ("", " ".join(owner_key(info.pod))):
                    workload = Managers(self.snapshot).owner_name(info.pod, controller)
                workloads[self.class_name(info)] = workloads[f"Pod {info.key}"] = workload
        renamed = (replace(step, object=workloads.get(step.object, step.object)) for step in steps)
        return tuple(dict.fromkeys(step.document() for step in renamed))
