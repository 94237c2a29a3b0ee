"""PodDisruptionBudgets as preemption sees them, and the pods that each covers.

For preemption, a budget covers a pod if both are in the same namespace, the pod has at least one label, and
the selector matches and is not empty. The Eviction API differs: there, an empty selector matches all pods.
From 1.38, preemption selects pods as the Eviction API does (`Release.empty_selectors_match`).

Source: kube-scheduler 1.34.1 plugins/defaultpreemption/default_preemption.go (filterPodsWithPDBViolation).
"""

from typing import TYPE_CHECKING, Final

from ...models.kubernetes.label_index import SelectorIndex
from ...models.kubernetes.label_selectors import CompiledSelector
from ...models.lazy_dataclass import dataclass
from ..index.caches import Dependency, cached

if TYPE_CHECKING:
    from ..index.cluster import Cluster

_NO_NAMES: Final[frozenset[str]] = frozenset()


@dataclass(slots=True, unsafe_hash=True)  # not frozen, because that slows the creation of thousands
class Budget:
    """One PodDisruptionBudget. Do not modify it.

    Attributes
    ----------
    index : int
        Its index in the result of `budgets`.
    key : str
        `namespace/name`.
    allowed : int
        How many more disruptions its status allows; 0 or more.
    disrupted : frozenset of str
        The names of pods whose disruption is already counted (`status.disruptedPods`).
    """

    index: int
    key: str
    namespace: str
    allowed: int
    disrupted: frozenset[str]
    selector: CompiledSelector

    def matches(self, cluster: Cluster, i: int) -> bool:
        """Whether the budget covers pod i."""
        info = cluster.pods[i]
        is_eligible = bool(info.labels) or cluster.release.empty_selectors_match
        return is_eligible and info.namespace == self.namespace and self.selector.matches(info.labels)

    def charges(self, cluster: Cluster, i: int) -> bool:
        """Whether evicting pod i uses up a disruption: the budget covers it, and has not counted it yet."""
        return self.matches(cluster, i) and cluster.pods[i].pod.name not in self.disrupted


@cached(Dependency.INPUT, any_queue=True)
def budgets(cluster: Cluster) -> tuple[Budget, ...]:
    """Return the budgets that can cover a pod, in input order."""
    return tuple(_budget_by_position(cluster).values())


@cached(Dependency.INPUT, any_queue=True)
def _budget_by_position(cluster: Cluster) -> dict[int, Budget]:
    resolved: dict[int, Budget] = {}
    for position, pdb in enumerate(cluster.snapshot.pod_disruption_budgets):
        selector = pdb.spec.selector
        if selector is None or (selector.compiled.is_empty and not cluster.release.empty_selectors_match):
            continue
        status = pdb.status
        resolved[position] = Budget(
            index=len(resolved),
            key=pdb.key,
            namespace=pdb.namespace,
            allowed=max(status.disruptions_allowed or 0, 0),
            disrupted=frozenset(status.disrupted_pods) or _NO_NAMES,
            selector=selector.compiled,
        )
    return resolved


@cached(Dependency.PODS, key=lambda cluster, i: cluster.pods[i].label_class, any_queue=True)
def selecting_pdbs(cluster: Cluster, i: int) -> list[int]:
    """Return the positions in the snapshot of the PDBs whose selector matches pod i, ascending; shared."""
    info = cluster.pods[i]
    return _selector_index(cluster).matching(info.namespace, info.labels)


def budgets_of(cluster: Cluster, i: int) -> tuple[Budget, ...]:
    """Return the budgets that cover pod i, in input order, even if they list it as disrupted."""
    info = cluster.pods[i]
    if not (info.labels or cluster.release.empty_selectors_match):
        return ()
    by_position = _budget_by_position(cluster)
    return tuple([by_position[k] for k in selecting_pdbs(cluster, i) if k in by_position])


def charged_budgets(cluster: Cluster, i: int) -> list[int]:
    """Return the indices of the budgets that evicting pod i uses: those that do not list it as disrupted."""
    info, known = cluster.pods[i], _charged_by_label_class(cluster)
    if (charged := known.get(info.label_class)) is None:
        covering = budgets_of(cluster, i)
        for budget in covering:
            if budget.disrupted:
                return [b.index for b in covering if info.pod.name not in b.disrupted]
        charged = known[info.label_class] = tuple([b.index for b in covering])
    return list(charged)


@cached(Dependency.PODS, any_queue=True)
def _charged_by_label_class(cluster: Cluster) -> dict[int, tuple[int, ...]]:
    """Return the table of `charged_budgets`, for the label classes whose budgets list no disrupted pod."""
    return {}


@cached(Dependency.INPUT, any_queue=True)
def _selector_index(cluster: Cluster) -> SelectorIndex[int]:
    return SelectorIndex(
        ((pdb.namespace,), selector.compiled, position)
        for position, pdb in enumerate(cluster.snapshot.pod_disruption_budgets)
        if (selector := pdb.spec.selector) is not None
    )


BUDGET_CACHES: Final = (budgets, _budget_by_position, _selector_index)
"""The cached functions that depend only on the PDBs."""
