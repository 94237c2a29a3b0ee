"""Limits on a round's evictions: their number, budget violations and protected pods.

Limits are hard constraints for the solver and for the simulated kube-scheduler (docs/model.md, "Limits on
evictions"). `EvictionLimits` has parsed selectors. A plan document stores the same limits as `Limits`, with
selectors as strings; `document` and `from_document` convert between the two.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import get_args

from .errors import KubestowError
from .kubernetes.label_selectors import CompiledSelector
from .plan import Limits, Plan, Rights
from .released_names import with_released_names
from .selector_text import parse_selector
from .validation.creation.names import label_name_error


@dataclass(frozen=True)
class PodSelector:
    """Selects pods by label, in one namespace or in all.

    Attributes
    ----------
    labels : str
        A selector in the syntax of kubectl's `-l`; empty selects every pod.
    namespace : str
        Empty for all namespaces.
    """

    labels: str
    namespace: str = ""

    @classmethod
    def parse(cls, text: str) -> PodSelector:
        """Read `SELECTOR`, `NAMESPACE:SELECTOR` or `NAMESPACE:`; no label has a colon.

        Raises
        ------
        ValueError
            If it is invalid; the message gives the expected form.
        """
        namespace, colon, labels = text.rpartition(":")
        if colon and (problem := label_name_error(namespace)):
            raise ValueError(f"a namespace {problem}")
        if not colon and not labels.strip():
            raise ValueError(
                "the selector is empty; specify labels, such as app=db, or a namespace, such as kube-system:"
            )
        selector = cls(labels.strip(), namespace)
        _ = selector.compiled  # report its errors now
        return selector

    @cached_property
    def compiled(self) -> CompiledSelector:
        """The label selector."""
        return parse_selector(self.labels)

    def matches(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Whether a pod is selected."""
        return self.namespace in ("", namespace) and self.compiled.matches(labels)

    def __str__(self) -> str:
        """Return the text that `parse` reads."""
        return f"{self.namespace}:{self.labels}" if self.namespace else self.labels


@with_released_names
@dataclass(frozen=True)
class EvictionLimits:
    """Limits on a round's evictions; falsy if there are none.

    Attributes
    ----------
    evictions : int or None
        Maximum number of victims, excluding pods that are already terminating.
    violations : int or None
        Maximum number of victims that violate a PodDisruptionBudget.
    never : tuple of PodSelector
        Protected pods. Groups that would be evicted as a whole with them are protected too.
    rights : str
        `kube-scheduler` holds the optimum to the preemptions that kube-scheduler makes; `full` does not.
    """

    evictions: int | None = None
    violations: int | None = None
    never: tuple[PodSelector, ...] = ()
    rights: Rights = "full"

    def __post_init__(self) -> None:
        if self.rights not in get_args(Rights):
            raise KubestowError(f"rights: {self.rights!r} is not one of {', '.join(get_args(Rights))}")

    @classmethod
    def of(cls, plan: Plan) -> EvictionLimits:
        """Return the limits under which a plan was made.

        Raises
        ------
        KubestowError
            If one of its pod selectors is invalid.
        """
        if plan.limits is None:
            return cls()
        try:
            return cls.from_document(plan.limits)
        except ValueError as error:
            raise KubestowError(f"{plan.instance}: limits.neverEvict: {error}") from None

    def document(self) -> Limits | None:
        """Return the limits in document form; None if there are none."""
        if not self:
            return None
        never = tuple(str(pods) for pods in self.never)
        return Limits(
            max_evictions=self.evictions,
            max_violations=self.violations,
            never_evict=never,
            rights=None if self.rights == "full" else self.rights,
        )

    @classmethod
    def from_document(cls, limits: Limits) -> EvictionLimits:
        """Return the limits that a document states.

        Raises
        ------
        ValueError
            If one of its pod selectors is invalid.
        """
        never = tuple(map(PodSelector.parse, limits.never_evict))
        return cls(limits.max_evictions, limits.max_violations, never, limits.rights or "full")

    def __bool__(self) -> bool:
        """Whether there is any limit."""
        return self != EvictionLimits()

    def spares(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Whether a pod is never evicted."""
        return self.evictions == 0 or any(pods.matches(namespace, labels) for pods in self.never)
