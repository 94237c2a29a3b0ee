"""Limits on a round's evictions: their number, budget violations and protected pods.

The user's limits are hard constraints for the solver and for the simulated kube-scheduler, whose run then
sets the default limits (docs/model.md, "Limits on evictions"). `EvictionLimits` has parsed selectors. A plan
document stores the same limits as `Limits`; `document` and `from_document` convert between the two.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field, replace
from functools import cached_property
from typing import get_args

from .errors import KubestowError
from .kubernetes.label_selectors import CompiledSelector
from .lazy_dataclass import dataclass
from .plan import Disruption, DisruptionLimits, Limits, Plan, Rights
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


@dataclass(frozen=True)
class GreedyHarm:
    """The harm that greedy does in a round, and that a plan may therefore do by default.

    Attributes
    ----------
    pdb_evictions : frozenset of (str, int)
        Each PodDisruptionBudget that it exceeds, with the number of its pods that it evicts.
    protected_victims : frozenset of str
        The protected pods that it evicts.
    """

    pdb_evictions: frozenset[tuple[str, int]] = frozenset()
    protected_victims: frozenset[str] = frozenset()

    def union(self, other: GreedyHarm) -> GreedyHarm:
        """Return the harm that allows whatever one of two does."""
        largest = dict(sorted(self.pdb_evictions | other.pdb_evictions))
        return GreedyHarm(frozenset(largest.items()), self.protected_victims | other.protected_victims)


@dataclass(frozen=True)
class EvictionLimits:
    """Limits on a round's evictions; falsy if they are the defaults.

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
    disruption : str
        `greedy` lets the optimum violate PDBs and evict protected pods only as far as greedy does; `any`
        lifts these default limits.
    greedy_harm : GreedyHarm or None
        Fixes the default limits. Normally None, so that greedy's run of each round sets them.
    """

    evictions: int | None = None
    violations: int | None = None
    never: tuple[PodSelector, ...] = ()
    rights: Rights = "full"
    disruption: Disruption = "greedy"
    greedy_harm: GreedyHarm | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        for name, choices in (("rights", get_args(Rights)), ("disruption", get_args(Disruption))):
            if (value := getattr(self, name)) not in choices:
                raise KubestowError(f"{name}: {value!r} is not one of {', '.join(choices)}")

    @classmethod
    def of(cls, plan: Plan) -> EvictionLimits:
        """Return the limits under which a plan was made.

        Raises
        ------
        KubestowError
            If one of its pod selectors is invalid.
        """
        try:
            return cls.from_document(plan.limits or Limits())
        except ValueError as error:
            raise KubestowError(f"{plan.instance}: limits.neverEvict: {error}") from None

    def document(self) -> Limits | None:
        """Return the limits in document form; None if there are none. Default limits must be fixed first."""
        harm = self.greedy_harm if self.disruption == "greedy" and self.evictions != 0 else None
        limits = Limits(
            max_evictions=self.evictions,
            max_violations=self.violations,
            never_evict=tuple(str(pods) for pods in self.never),
            rights=None if self.rights == "full" else self.rights,
            disruption=None
            if harm is None
            else DisruptionLimits(
                pdb_evictions=dict(sorted(harm.pdb_evictions)),
                protected_victims=tuple(sorted(harm.protected_victims)),
            ),
        )
        return None if limits == Limits() else limits

    @classmethod
    def from_document(cls, limits: Limits) -> EvictionLimits:
        """Return the limits that a document states.

        Raises
        ------
        ValueError
            If one of its pod selectors is invalid.
        """
        never = tuple(map(PodSelector.parse, limits.never_evict))
        stated = cls(limits.max_evictions, limits.max_violations, never, limits.rights or "full", "any")
        if (harm := limits.disruption) is None:
            return stated
        greedy_harm = GreedyHarm(frozenset(harm.pdb_evictions.items()), frozenset(harm.protected_victims))
        return replace(stated, disruption="greedy", greedy_harm=greedy_harm)

    def __bool__(self) -> bool:
        """Whether any limit differs from its default."""
        return self != EvictionLimits()

    @property
    def has_user_limits(self) -> bool:
        """Whether there is a limit besides the default ones."""
        return bool(replace(self, disruption="greedy", greedy_harm=None))

    def spares(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Whether a pod is never evicted."""
        return self.evictions == 0 or any(pods.matches(namespace, labels) for pods in self.never)
