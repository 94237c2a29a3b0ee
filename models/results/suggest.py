"""The document of `kubestow suggest`: the best changes after which pods are placed (docs/explain.md).

The *subject* is the pending pod or group that is asked about. A *step* is a single change to the cluster or
to a workload, and has a cost. A suggestion is a set of steps.
"""

from __future__ import annotations

from typing import Any, Literal

from ..pending import Fact, Fix, Stall, SuggestedStep
from ..plan import Eviction, Limits
from ..plan_model import DocumentModel, PlanModel, SparseModel

SuggestAnswer = Literal["placed", "suggestions", "nothing", "open"]
"""The outcome for one subject.

`placed`: a best plan already places it. `suggestions`: some changes help. `nothing`: no candidate step helps.
`open`: time ran out.
"""


class Suggestion(PlanModel):
    """A set of steps that together let the pods run.

    `cheapest` is true if no helpful set of candidate steps costs less. Suggestions after the first are
    alternatives: each must spend less than every earlier one on some kind of step, and is compared only with
    sets that do so too.

    `proven` is true if `placed` comes from a proven optimum of the changed round. `also_placed` are similar
    pods that the plan also places. It leaves the pods `left_out` pending and evicts the pods `evicted`,
    unlike the best plan of the unchanged round. `changes` is a `kubestow what-if` file, and `kubectl` lists
    shell commands. `stalls` are the rollouts that are known not to complete after these commands.

    `fix` is the change as `explain` reports it: on the workloads, with any further step that their rollouts
    need. It is None if there was no time to try it with kube-scheduler's algorithm.
    """

    cost: int
    cheapest: bool
    proven: bool
    steps: tuple[SuggestedStep, ...]
    placed: dict[str, str]
    also_placed: tuple[str, ...] = ()
    left_out: tuple[str, ...]
    evicted: tuple[str, ...]
    changes: dict[str, Any]
    kubectl: tuple[str, ...]
    stalls: tuple[Stall, ...] = ()
    fix: Fix | None = None


class Suggestions(SparseModel):
    """The suggestions for one pod, group or class of equivalent pods.

    `complete` is true if no further suggestion exists. `alike` lists other pending pods of the class. `menu`
    counts candidate steps, `trials` the sets of steps tried, and `rounds` the rounds solved. `blocking` lists
    rules that together keep the subject pending, if there is a proof. If nothing helps, `cause` is the root
    cause, as in `explain`. `remedy` says what to do by hand, beyond the steps. Both put `fact` into words.
    `violations` are the evictions against a PDB by which the subject is placed without a change.
    """

    sentence_field = "cause"
    omitted_if_none = ("fact", "violations")

    subject: str
    priority: int
    pods: tuple[str, ...]
    alike: tuple[str, ...]
    answer: SuggestAnswer
    complete: bool
    suggestions: tuple[Suggestion, ...]
    blocking: tuple[str, ...] = ()
    cause: str = ""
    remedy: str = ""
    fact: Fact | None = None
    violations: tuple[Eviction, ...] | None = None
    menu: int
    trials: int
    rounds: int


class SuggestDocument(DocumentModel):
    """The result of `kubestow suggest`.

    `status` refers to the best plan of the unchanged round. `others_may_wait` is true if a suggestion was
    allowed to evict other pods or leave them pending.
    """

    instance: str
    status: str
    others_may_wait: bool
    answers: tuple[Suggestions, ...]
    limits: Limits | None
    wall_seconds: float
    interrupted: bool
    assumptions: tuple[str, ...] = ()
