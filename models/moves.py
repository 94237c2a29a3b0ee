"""Options and steps for moving running pods (docs/model.md, "Moves").

A move has three steps: the pod's eviction is requested (`mark`), it terminates (`leave`), and its replacement
is bound to another node. `framework.rules.movable` decides which pods may move.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from pydantic import field_validator

from .eviction_limits import PodSelector
from .plan import Step
from .plan_model import PlanModel

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .plan_model import VerdictCondition


@dataclass(frozen=True, kw_only=True)
class MoveOptions:
    """Overrides of which pods are movable.

    Attributes
    ----------
    delete_emptydir_data : bool
        Move pods with `emptyDir` volumes; their data is lost.
    ignore_host_path : bool
        Move pods with `hostPath` volumes; their data stays on the old node.
    ignore_annotations : bool
        Move pods despite annotations that forbid disruption.
    never_move : tuple of PodSelector
        Pods that must not move.
    """

    delete_emptydir_data: bool = False
    ignore_host_path: bool = False
    ignore_annotations: bool = False
    never_move: tuple[PodSelector, ...] = ()


class RecordedMoveOptions(PlanModel):
    """The `MoveOptions` of an answer, with the selectors as text."""

    delete_emptydir_data: bool
    ignore_host_path: bool
    ignore_annotations: bool
    never_move: tuple[str, ...]

    @field_validator("never_move")
    @classmethod
    def _require_selectors(cls, texts: tuple[str, ...]) -> tuple[str, ...]:
        for text in filter(None, texts):
            PodSelector.parse(text)
        return texts

    @classmethod
    def of(cls, options: MoveOptions) -> RecordedMoveOptions:
        """Record some options."""
        return cls.model_validate(vars(options) | {"never_move": tuple(map(str, options.never_move))})

    def options(self) -> MoveOptions:
        """Return the options."""
        selectors = tuple(PodSelector.parse(text) if text else PodSelector("") for text in self.never_move)
        return MoveOptions(
            delete_emptydir_data=self.delete_emptydir_data,
            ignore_host_path=self.ignore_host_path,
            ignore_annotations=self.ignore_annotations,
            never_move=selectors,
        )


class MoveStep(Step):
    """One step: exactly one of mark, leave, bind (with node), cordon, uncordon.

    `mark` and `leave` name the evicted pod, and `bind` names its replacement. A replacement that moves again
    keeps its name. No moved pod is bound to a node between `cordon` and `uncordon`.
    """

    cordon: str | None = None
    uncordon: str | None = None


class Move(PlanModel):
    """A move: `pod` is evicted from `source`, and `replacement` is bound to `target`.

    `waits` is true if it is bound only after a drained node is uncordoned; `target` may then equal `source`.
    """

    pod: str
    source: str
    replacement: str
    target: str
    waits: bool = False


class Batch(PlanModel):
    """A maximal run of consecutive evictions, with the bindings that follow it.

    The pods of a batch may be evicted at the same time.
    """

    moves: tuple[Move, ...]


NEW_PODS_RUN: Final = (
    "the pods that --expand creates are ready, on the nodes where kube-scheduler may put them"
)
"""The assumption by which an answer records that it is about a cluster in which those pods run."""

UNTRIED_PODS: Final = "pending pods are left out, and may take capacity first"
"""A condition that needs no acceptance: before each batch, the script checks that the steps still fit."""


def conditions_to_accept(conditions: Iterable[VerdictCondition]) -> tuple[VerdictCondition, ...]:
    """Return the conditions of a move answer that its script cannot check."""
    return tuple(condition for condition in conditions if condition.cause != UNTRIED_PODS)
