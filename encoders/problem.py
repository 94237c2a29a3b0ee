"""The encoders' view of a round: pod classes, victim classes and budgets.

Pending pods with the same scheduling signature (`framework.index.cluster.PodInfo.cls`) form a `PodClass`,
which the model counts. Running pods of one node with equal cost and usage form a `VictimClass`. All of it is
computed once from the framework's index and is constant during the search.

Pods and nodes are indices into the `Cluster`. In array shapes, N is the number of nodes and R of resources.
"""

from __future__ import annotations

from dataclasses import field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple, cast

import numpy as np

from ..framework.rules.victim_levels import charged_level
from ..models.lazy_dataclass import dataclass
from ..runtime.checkpoints import checkpoint
from .label_groups import LabelGroups
from .node_limits import LimitField, total_of

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.index.cluster import Cluster
    from ..framework.rules.budgets import Budget
    from ..framework.state.state import State
    from ..models.kubernetes.label_selectors import CompiledSelector
    from .device_problem import DeviceProblem
    from .mobility import Mobility


# `select` reports its effort to `checkpoint`, so that a time limit can interrupt a long build. These are
# rough estimates; one unit of work takes a few microseconds.
_SELECT_WORK = 4
_LABEL_CLASSES_PER_WORK = 8


@dataclass(eq=False)  # not frozen, because that slows the creation of thousands
class PodClass:
    """Pending pods that are equivalent for every filter, score and objective. Do not modify it.

    Attributes
    ----------
    pods : tuple of int
        Members, in queue order.
    request : int array (R,)
        One pod's requests, in units of `Cluster.resources`; 0 for resources that its profile ignores.
    checks_resources : bool
        Whether its profile checks resources and pod slots.
    mask : bool array (N,)
        Nodes that pass the static filters and fit one pod once all possible victims are evicted.
    served_by_devices : dict
        For each requested extended resource, by index, the nodes that provide it through DRA devices instead
        of through their allocatable resources (KEP-5004).
    limit : int array (N,)
        An upper bound on its pods per node; 0 if `mask` is false. Classes may share all of their arrays.
    """

    index: int
    pods: tuple[int, ...]
    priority: int
    preempts: bool
    request: Ints
    checks_resources: bool
    mask: Bools
    limit: LimitField = LimitField()
    served_by_devices: dict[int, Bools] = field(default_factory=dict)

    @property
    def pod(self) -> int:
        """A representative member."""
        return self.pods[0]

    @property
    def size(self) -> int:
        """How many pods are pending in this class."""
        return len(self.pods)

    @property
    def placeable(self) -> int:
        """An upper bound on its placed pods, even without any other pending pod."""
        return min(self.size, total_of(vars(self)["limit"]))


@dataclass(eq=False, slots=True)
class VictimClass:
    """Evictable pods of one node with equal cost and usage. Do not modify it.

    Attributes
    ----------
    pods : tuple of int
        Members, the least important first (kube-scheduler's importance: earlier start is more important).
    min_preemptor_priority : int
        The lowest priority of a preemptor that may remove them (`framework.rules.preemptor_priority`).
        `priority` only decides the tier that an eviction is charged to.
    terminating : bool
        Whether they are already terminating, so that using their capacity costs nothing.
    min_priority_to_violate_pdb : int or None
        `allowDisruptionByPriorityGreaterThanOrEqual` (KEP-4664).
    pdb_indices : tuple of int
        The PodDisruptionBudgets that an eviction counts against and may violate, as indices into
        `Problem.budgets`.
    unit : int or None
        The index of the pod group with which they are evicted as a whole, if there is one.
    cap_indices : tuple of int
        The default limits of PDBs that count an eviction, as indices into `Problem.caps`.
    """

    index: int
    node: int
    pods: tuple[int, ...]
    priority: int
    min_preemptor_priority: int
    usage: Ints
    terminating: bool
    min_priority_to_violate_pdb: int | None
    pdb_indices: tuple[int, ...]
    unit: int | None = None
    cap_indices: tuple[int, ...] = ()

    @property
    def pod(self) -> int:
        """A representative member."""
        return self.pods[0]

    @property
    def size(self) -> int:
        """How many pods run in this class."""
        return len(self.pods)


class VictimTable(NamedTuple):
    """A representative pod, the node and the size of each of V victim classes; int64[V] each."""

    pods: Ints
    nodes: Ints
    sizes: Ints


@dataclass(frozen=True, eq=False)
class TierCosts:
    """A linear tier's value: `constant`, plus a coefficient for each placement and eviction.

    `by_pod` has a victim's coefficient, or a pending pod's index into `rows`, which are distinct int64[N].
    """

    constant: int
    rows: list[Ints]
    by_pod: dict[int, int]


def by_node(victims: Iterable[VictimClass]) -> dict[int, tuple[VictimClass, ...]]:
    """Group victim classes by their node."""
    grouped: dict[int, list[VictimClass]] = {}
    for v in victims:
        grouped.setdefault(v.node, []).append(v)
    return {node: tuple(on_node) for node, on_node in grouped.items()}


@dataclass(frozen=True, eq=False)
class Problem:
    """The encoders' input: `cluster`, its initial `state`, the classes and the budgets.

    Attributes
    ----------
    caps : tuple of int
        The most evictions that the default limits allow for each PDB (`outcomes.default_limits`).
    devices : DeviceProblem or None
        The devices and ResourceClaims, if the round needs any.
    mobility : Mobility or None
        The rules of a round that moves pods instead of preempting them. The `victims` are then the movable
        pods, and the classes include their replacements.
    victims_on : dict
        The victim classes by node.
    levels : tuple of int
        The distinct priorities of the pending pods. Each has its own tiers in the objective.
    optional : frozenset of int
        Nodes that exist only if the solution buys them (`planners/provision`). They start with only
        DaemonSet pods.
    partial : bool
        Whether this is a subproblem that omits some pending pods. An eviction then needs no preemptor in the
        model, because an omitted pod may be that preemptor.
    tier_costs : dict
        The costs of each encoded custom tier without traits; None for one that gives each pod its own class.
    """

    cluster: Cluster
    state: State
    classes: tuple[PodClass, ...]
    victims: tuple[VictimClass, ...]
    budgets: tuple[Budget, ...]
    levels: tuple[int, ...]
    devices: DeviceProblem | None = None
    mobility: Mobility | None = None
    victims_on: dict[int, tuple[VictimClass, ...]] = field(default_factory=dict)
    optional: frozenset[int] = frozenset()
    partial: bool = False
    tier_costs: dict[str, TierCosts | None] = field(default_factory=dict)
    caps: tuple[int, ...] = ()
    _memo: dict[Hashable, Any] = field(default_factory=dict, init=False, repr=False)

    def memo[T](self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the cached value of a key, calling `make()` on first use."""
        if key not in self._memo:
            self._memo[key] = make()
        return cast("T", self._memo[key])

    def with_classes(self, classes: Iterable[PodClass]) -> Problem:
        """Return the problem with other pod classes, sharing the `victim_table`."""
        problem = replace(self, classes=tuple(classes))
        vars(problem)["victim_table"] = self.victim_table  # where a cached property keeps its value
        return problem

    def has_memo(self, key: Hashable) -> bool:
        """Whether `memo` has a value for a key."""
        return key in self._memo

    def restricted(self, classes: Iterable[PodClass], victims: Iterable[VictimClass]) -> Problem:
        """Return the subproblem of the given classes, in which only the given victims may be evicted."""
        new_classes = tuple(replace(cls, index=k) for k, cls in enumerate(classes))
        new_victims = tuple(replace(v, index=k) for k, v in enumerate(victims))
        needs_devices = self.devices is not None and any(
            self.devices.index.needs_devices(c.pod) for c in new_classes
        )
        devices = self.devices if needs_devices else None
        victims_on = by_node(new_victims)
        return replace(
            self,
            classes=new_classes,
            victims=new_victims,
            victims_on=victims_on,
            devices=devices,
            partial=True,
        )

    def charged_level(self, priority: int, guard: int | None = None) -> int | None:
        """Return the level whose tiers count a victim's eviction: the lowest one above its `priority`.

        If the eviction violates a PDB, pass the victim's `min_priority_to_violate_pdb` as `guard`; the level
        must then also reach that. Return None if there is no such level.
        """
        return charged_level(self.levels, priority, guard)

    @cached_property
    def eviction_units(self) -> dict[int, tuple[VictimClass, ...]]:
        """The victim classes of each group that can only be evicted as a whole, by group index."""
        by_unit: dict[int, list[VictimClass]] = {}
        for v in self.victims:
            if v.unit is not None:
                by_unit.setdefault(v.unit, []).append(v)
        return {unit: tuple(victims) for unit, victims in by_unit.items()}

    def classes_filtered_by(self, plugin: str, classes: Iterable[PodClass]) -> list[PodClass]:
        """Return the classes whose scheduler profile has the given filter plugin."""
        if all(profile.filters(plugin) for profile in self.cluster.profiles.values()):
            return list(classes)
        return [c for c in classes if self.cluster.profile(c.pod).filters(plugin)]

    @property
    def fits_in_64_bits(self) -> bool:
        """Whether amounts of resources, and sums and products of them, are within 64 bits."""
        return self.cluster.dtype is np.int64

    @cached_property
    def initial_free(self) -> Ints:
        """Allocatable minus the running pods' usage, (R, N); negative on overcommitted nodes."""
        return np.asarray(self.cluster.allocatable - self.state.requested)

    @cached_property
    def initial_slots(self) -> Ints:
        """Free pod slots of each node, (N,)."""
        return np.asarray(self.cluster.allowed_pods - self.state.pod_count)

    @cached_property
    def victim_table(self) -> VictimTable:
        """The victim classes as arrays."""
        victims = self.victims
        columns = [v.pods[0] for v in victims], [v.node for v in victims], [len(v.pods) for v in victims]
        return VictimTable(*np.array(columns, dtype=np.int64))

    @cached_property
    def max_free(self) -> Ints:
        """Each node's free capacity once every possible victim has left, (R, N); may be negative."""
        free, (pods, nodes, sizes) = self.initial_free.copy(), self.victim_table
        np.add.at(free.T, nodes, self.cluster.usage[pods] * sizes[:, None])
        return free

    @cached_property
    def max_slots(self) -> Ints:
        """Pod slots of each node that are free once every possible victim has left, (N,)."""
        slots = self.initial_slots.copy()
        np.add.at(slots, self.victim_table.nodes, self.victim_table.sizes)
        return slots

    def classes_among(self, pods: Iterable[int]) -> list[PodClass]:
        """Return the classes that have one of these pending pods, in index order."""
        return [self.classes[k] for k in sorted({self._class_of[p] for p in pods if p in self._class_of})]

    def victims_among(self, pods: Iterable[int]) -> list[VictimClass]:
        """Return the victim classes that have one of these running pods, in index order."""
        return [
            self.victims[k] for k in sorted({self.victim_of[p].index for p in pods if p in self.victim_of})
        ]

    @cached_property
    def _class_of(self) -> dict[int, int]:
        return {p: k for k, cls in enumerate(self.classes) for p in cls.pods}

    @cached_property
    def victim_of(self) -> dict[int, VictimClass]:
        """The class of each running pod that may be evicted."""
        return {p: v for v in self.victims for p in v.pods}

    @cached_property
    def staying_pods(self) -> frozenset[int]:
        """The `fixed_pods` as a set, for membership tests."""
        return frozenset(self.fixed_pods)

    @cached_property
    def fixed_pods(self) -> tuple[int, ...]:
        """Running pods that no plan evicts."""
        return tuple(self.fixed_pod_array.tolist())

    @cached_property
    def fixed_pod_array(self) -> Ints:
        """The `fixed_pods` as an array."""
        is_fixed = np.ones(len(self.cluster.pods), dtype=np.bool_)
        is_fixed[self.victim_table.pods] = False
        for k in np.flatnonzero(self.victim_table.sizes > 1).tolist():
            for pod in self.victims[k].pods:
                is_fixed[pod] = False
        return np.flatnonzero(is_fixed & (self.state.node_of >= 0))

    def by_labels(self, matches: Callable[[int], bool]) -> Callable[[int], bool]:
        """Memoise a predicate on pods that depends only on their namespace and labels."""
        verdicts: dict[int, bool] = {}
        pods = self.cluster.pods

        def cached_match(i: int) -> bool:
            label_class = pods[i].label_class
            if label_class not in verdicts:
                verdicts[label_class] = matches(i)
            return verdicts[label_class]

        return cached_match

    def select(
        self,
        ask: Callable[[int], bool],
        *,
        terminating: bool = True,
        among: CompiledSelector | None = None,
        namespaces: frozenset[str] | None = None,
    ) -> Matching:
        """Return the pods that satisfy a predicate, which is evaluated for each pod's index.

        The other parameters are those of `select_by_labels`.

        Raises
        ------
        ValueError
            If it holds for only some pods of a class, which the model cannot tell apart.
        """
        pods = self.cluster.pods
        label_classes = None if among is None else set(self.cluster.matchers.select(namespaces, among))

        def matches(i: int) -> bool:
            is_candidate = label_classes is None or pods[i].label_class in label_classes
            return is_candidate and (terminating or not pods[i].terminating) and bool(ask(i))

        def all_match(members: tuple[int, ...]) -> bool:
            first = matches(members[0])
            for i in members[1:]:
                if matches(i) != first:
                    raise ValueError(
                        f"the predicate of select tells apart {pods[members[0]].key} and {pods[i].key}, "
                        "which are of one class; it must agree with the rule and its `traits`"
                    )
            return first

        checkpoint(_SELECT_WORK + len(pods) // _LABEL_CLASSES_PER_WORK)
        return Matching(
            fixed_nodes=self.state.node_of[list(filter(matches, self.fixed_pods))].astype(np.int64),
            n_nodes=self.cluster.n_nodes,
            victims=tuple(v for v in self.victims if all_match(v.pods)),
            classes=tuple(c for c in self.classes if all_match(c.pods)),
        )

    def select_by_labels(
        self,
        ask: Callable[[int], bool] | None,
        *,
        terminating: bool = True,
        among: CompiledSelector | None = None,
        namespaces: frozenset[str] | None = None,
    ) -> Matching:
        """Return the pods that satisfy a predicate on their namespace and labels, faster than `select`.

        Parameters
        ----------
        ask : function or None
            The predicate, which takes a pod's index. It is evaluated once for each distinct namespace and set
            of labels. None accepts every pod that `among` and `namespaces` select.
        terminating : bool
            Whether to include pods that are terminating in the input; topology spread does not.
        among : CompiledSelector, optional
            A hint for speed: a selector that matches every pod for which `ask` is true.
        namespaces : frozenset of str, optional
            A further hint, used only with `among`: the namespaces of all those pods.
        """
        groups = self._by_label_class
        # A label class (`PodInfo.label_class`) holds the pods whose labels no selector can distinguish.
        candidates = groups.first_pods if among is None else self.cluster.matchers.select(namespaces, among)
        if ask is None:
            label_classes = list(candidates)
        else:
            first_pods = groups.first_pods
            label_classes = [k for k in candidates if k in first_pods and ask(first_pods[k])]
        fixed_nodes, victims, classes = groups.select(label_classes, terminating=terminating)
        checkpoint(_SELECT_WORK + len(candidates) // _LABEL_CLASSES_PER_WORK)
        return Matching(fixed_nodes, self.cluster.n_nodes, victims, classes)

    @cached_property
    def _by_label_class(self) -> LabelGroups[VictimClass, PodClass]:
        class_pods = np.array([c.pods[0] for c in self.classes], dtype=np.int64)
        return LabelGroups(
            self.state,
            self.fixed_pod_array,
            (self.victims, self.victim_table.pods),
            (self.classes, class_pods),
        )


@dataclass(eq=False)
class Matching:
    """The pods that `Problem.select` finds: non-evictable pods, victim classes and pending classes.

    `fixed_nodes` has one entry for each of the non-evictable pods, which is its node.
    """

    fixed_nodes: Ints
    n_nodes: int
    victims: tuple[VictimClass, ...]
    classes: tuple[PodClass, ...]

    @cached_property
    def fixed(self) -> Ints:
        """The number of matching non-evictable pods on each node, (N,)."""
        return np.bincount(self.fixed_nodes, minlength=self.n_nodes).astype(np.int64, copy=False)
