"""Delta debugging of a case.

Each *pass* removes ever smaller chunks of one type of part, and keeps every removal after which the scheduler
still loses in the same way. The passes repeat until none removes anything.

In a tight packing, removing only nodes leaves nothing to win, and removing only pods lets everything fit. So
a node is first removed together with the pods that the reference has placed on it.
"""

from __future__ import annotations

import hashlib
from random import Random
from typing import TYPE_CHECKING, Final

import orjson

from ..control_plane.round_objects import DEFINITION
from . import cases
from .cases import identity_of, keys_of, without

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from .cases import Case, Identity, Manifest, Rule
    from .contest import Contest, Loss


_SAMPLES_PER_SIZE: Final = 6
_FEW_PODS: Final = 6
"""A case with more pods than this is worth changing the size of its nodes."""
_NO_OTHERS: Final = ("Pod", "Node", DEFINITION)
"""Without its definitions, a scheduler would only wait for them."""


class Reduction:
    """The smallest `case` so far and its `loss`. `on_trial` gets the pass's name before each trial.

    With `keeps_free_form`, the pods keep their labels and scheduler names.
    """

    def __init__(
        self,
        contest: Contest,
        case: Case,
        loss: Loss,
        on_trial: Callable[[str], None],
        *,
        keeps_free_form: bool,
    ) -> None:
        self._keeps_free_form = keeps_free_form
        self.case, self.loss, self.trials = case, loss, 0
        self._contest, self._on_trial = contest, on_trial
        self._rejected: set[bytes] = set()
        self._random = Random(0)
        self._pass = ""

    def run(self) -> None:
        """Reduce the case until no single part can be removed; raise OutOfTime if that takes too long."""
        self._remove_objects()
        if len(keys_of(self.case, "Pod")) > _FEW_PODS:
            self._absorb_pods()
        before = None
        while self.case != before:
            self._remove_objects()
            before = self.case
            self._remove_rules()

    def _remove_objects(self) -> None:
        before = None
        while self.case != before:
            before = self.case
            self._sample_nodes()
            self._remove("nodes with their pods", keys_of(self.case, "Node"), self._without_nodes_and_pods)
            self._remove(
                "workloads",
                cases.workloads_of(self.case),
                lambda groups: without(self.case, [pod for group in groups for pod in group]),
            )
            for name, kinds in (("pods", {"Pod"}), ("nodes", {"Node"}), ("other objects", None)):
                identities = [identity_of(item) for item in self.case]
                parts = [i for i in identities if (i[0] in kinds if kinds else i[0] not in _NO_OTHERS)]
                self._remove(name, parts, lambda removed: without(self.case, removed))

    def _sample_nodes(self) -> None:
        """Try a few nodes at random. Small cases are the quickest to try, and often suffice."""
        self._pass, size = "samples of nodes", 2
        while size < len(nodes := keys_of(self.case, "Node")) - 1:
            for _ in range(_SAMPLES_PER_SIZE):
                removed = self._random.sample(nodes, len(nodes) - size)
                if self._try(self._without_nodes_and_pods(removed, unplaced_too=True)):
                    size = 1
                    break
            size = size + 1 if size < 4 else size * 2

    def _without_nodes_and_pods(self, nodes: Collection[str], *, unplaced_too: bool = False) -> Case:
        placed = self.loss.reference.plan.nodes if self.loss.reference.plan else {}
        targets: set[str | None] = {*nodes, None} if unplaced_too else {*nodes}
        pending = [pod.key for pod in self.loss.snapshot.pods if not pod.spec.node_name]
        pods: list[Identity] = [("Pod", key) for key in pending if placed.get(key) in targets]
        return without(self.case, [*pods, *(("Node", node) for node in nodes)])

    def _absorb_pods(self) -> None:
        """Replace pods that only take up space by smaller nodes."""

        def absorbed(keys: Sequence[str]) -> Case:
            placed = self.loss.reference.plan.nodes if self.loss.reference.plan else {}
            nodes = {pod.key: pod.spec.node_name or placed.get(pod.key) for pod in self.loss.snapshot.pods}
            return cases.with_pods_absorbed(
                self.case, {key: node for key in keys if (node := nodes.get(key))}
            )

        self._remove("pods that only take up space", keys_of(self.case, "Pod"), absorbed)

    def _rules_of(self, item: Manifest) -> list[Rule]:
        return [r for r in cases.rules_of(item) if not (self._keeps_free_form and cases.is_free_form(r))]

    def _remove_rules(self) -> None:
        """Remove each field from all objects of its kind, and then the constraints of single objects."""
        rules = list(dict.fromkeys(rule for item in self.case for rule in self._rules_of(item)))
        # Most other rules can go in one step, whereas some resources are nearly always needed.
        resources = [rule for rule in rules if {"resources", "allocatable"}.intersection(rule[1])]
        for name, parts in (("rules", [r for r in rules if r not in resources]), ("resources", resources)):
            self._remove(name, parts, lambda removed: [cases.without_rules(i, removed) for i in self.case])
        own_rules = [
            (identity_of(item), rule)
            for item in self.case
            for rule in self._rules_of(item)
            if rule[1][0] == "spec" and rule[1][1:2] != ("containers",)
        ]
        self._remove(
            "rules of single objects",
            own_rules,
            lambda removed: [
                cases.without_rules(item, [rule for owner, rule in removed if owner == identity_of(item)])
                for item in self.case
            ],
        )

    def _remove[Part](self, name: str, parts: list[Part], case_without: Callable[[list[Part]], Case]) -> None:
        self._pass, size = name, len(parts)
        while size:
            start = 0
            while start < len(parts):
                if self._try(case_without(parts[start : start + size])):
                    del parts[start : start + size]
                else:
                    start += size
            size = min((size + 1) // 2, len(parts)) if size > 1 else 0

    def _try(self, case: Case) -> bool:
        """Adopt a case if the scheduler loses on it as before."""
        if case == self.case:
            return True
        digest = hashlib.sha256(orjson.dumps(case)).digest()
        if digest in self._rejected or not (keys_of(case, "Pod") and keys_of(case, "Node")):
            return False
        self._on_trial(self._pass)
        self.trials += 1
        loss = self._contest.loss_on(case, self.loss.kind)
        if loss is None:
            self._rejected.add(digest)
            return False
        self.case, self.loss = case, loss
        return True
