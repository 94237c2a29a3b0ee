"""`Gang`: a tree of pods with minimum sizes, the form in which adapters describe other systems' gangs."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ...models.kubernetes.pod import Pod


@dataclass
class Gang:
    """Either pods or child gangs. At least `minimum` of them must be placed, or else none.

    Attributes
    ----------
    required, preferred : tuple of str
        Node labels that all members must, or should, share a value of.
    """

    name: str
    minimum: int
    pods: list[Pod] = field(default_factory=list)
    children: list[Gang] = field(default_factory=list)
    required: tuple[str, ...] = ()
    preferred: tuple[str, ...] = ()

    @property
    def members(self) -> list[Pod]:
        """All pods in the tree."""
        return [*self.pods, *(pod for child in self.children for pod in child.members)]

    @property
    def min_pods(self) -> int:
        """The fewest pods that satisfy the gang."""
        if not self.children:
            return self.minimum
        return sum(sorted(child.min_pods for child in self.children)[: self.minimum])

    @property
    def is_running(self) -> bool:
        """Whether running pods already satisfy the minimum."""
        running = sum(bool(pod.spec.node_name) for pod in self.pods)
        return running + sum(child.is_running for child in self.children) >= self.minimum

    def require_pods(self, total: int) -> None:
        """Raise the minimums in the tree until at least `total` pods, or else all, are required.

        A gang first requires more of its children. Once it requires all, it raises their own minimums.
        """
        if not self.children:
            self.minimum = max(self.minimum, min(total, len(self.pods)))
            return
        while self.min_pods < total and self.minimum < len(self.children):
            self.minimum += 1
        for child in self.children:
            shortfall = total - self.min_pods
            if shortfall > 0:
                child.require_pods(child.min_pods + shortfall)

    def simplified(self) -> Gang:
        """Return an equivalent gang with fewer levels; flat groups solve faster than trees."""
        children = [child.simplified() for child in self.children]
        if len(children) == 1 and self.minimum <= 1:
            [only] = children
            return replace(
                only,
                name=self.name,
                required=self.required + only.required,
                preferred=self.preferred + only.preferred,
            )
        # If every pod of every child is required, and no child has a topology, one flat gang is the same.
        if 0 < len(children) == self.minimum and all(
            0 < child.minimum == len(child.pods) and not (child.required or child.preferred)
            for child in children
        ):
            return replace(self, minimum=len(self.members), pods=self.members, children=[])
        return replace(self, children=children)
