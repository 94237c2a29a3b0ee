"""Simulate the Cluster Autoscaler, which adds nodes for unschedulable pods and removes empty ones.

Every scan considers the pods whose PodScheduled is False, except those that fit once the ordered nodes
arrive. The `estimator` then fills new nodes of each group, and one group that helps is
scaled up. The pods of that order get NodeProvisioningInProgress=True; pods that no group helps get False.

After a scan without effect, the next ones are skipped until the cluster changes, a backoff ends, or a node
has been empty for long enough.

Pods are tried in a *trial* cluster and state: copies of the scheduler's, extended by nodes that do not
exist yet. They are given by their index there. Times are in nanoseconds.

Sources: KEP-3990; kubernetes/autoscaler cluster-autoscaler core/scaleup/orchestrator, expander.
"""

import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import count, islice

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.definitions.arrays import Ints
from ..framework.dra.extended import device_backed_resources
from ..framework.plugins.node_resources_fit import resource_demand
from ..framework.state.state import State
from ..instances.node_pods import NewNodePodFactory
from ..models.inputs.scenario import Autoscaler as Settings
from ..models.inputs.scenario import NodeGroup
from ..models.kubernetes.controllers import DaemonSet
from ..models.kubernetes.meta import Condition
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.requests import pod_requests
from ..models.lifecycle.daemons import is_daemon, keeps_node_in_use
from ..models.lifecycle.node_factory import NodeFactory
from ..models.lifecycle.owners import with_metadata, with_spec
from ..models.lifecycle.pod_factory import daemons_on
from ..outcomes.packing import first_by_name, pack
from .agenda import EARLY
from .estimator.binpacking import BinpackingEstimator, ExpansionOption, PendingPods
from .estimator.tally import TALLIED_FILTERS
from .live_cluster import LiveCluster, LiveState
from .randomness import derived_seed
from .world import World

IN_PROGRESS = "NodeProvisioningInProgress"
GROUP_LABEL = "simulate.kubestow/node-group"


@dataclass(slots=True)
class _NodeGroupState:
    """The current state of a node group.

    Attributes
    ----------
    sold_out : bool
        Whether orders fail because the cloud provider has no such machines.
    has_node : callable
        Whether the cluster has a node of a given name.
    next_number : int
        The lowest number that the name of a new node may end with.
    ready : dict
        The names of the nodes that have joined, as an ordered set.
    empty_since : dict
        The time at which a scan first found each empty node to be empty.
    ordered : dict of str to Node
        The nodes that were requested from the cloud provider but have not joined yet.
    backoff_end, next_backoff : int
        The end of its backoff, and the length of the next one.
    """

    settings: NodeGroup
    sold_out: bool
    next_backoff: int
    factory: NodeFactory
    has_node: Callable[[str], bool]
    next_number: int = 0
    backoff_end: int = 0
    ordered: dict[str, Node] = field(default_factory=dict)
    ready: dict[str, None] = field(default_factory=dict)
    empty_since: dict[str, int] = field(default_factory=dict)

    @property
    def size(self) -> int:
        return len(self.ordered) + len(self.ready)

    def _free_numbers(self) -> Iterator[int]:
        return (k for k in count(self.next_number) if not self.has_node(f"{self.settings.name}-{k}"))

    def may_add(self, n_nodes: int) -> bool:
        return self.size + n_nodes <= self.settings.max_size

    def future_nodes(self, n_nodes: int) -> list[Node]:
        """Return the nodes that `create_nodes` would create, without using up their names."""
        return [self._node(number) for number in islice(self._free_numbers(), n_nodes)]

    def create_nodes(self, n_nodes: int) -> list[Node]:
        """Return new nodes, named after the group and numbered, skipping names that the cluster has."""
        numbers = list(islice(self._free_numbers(), n_nodes))
        if numbers:
            self.next_number = numbers[-1] + 1
        return [self._node(number) for number in numbers]

    def _node(self, number: int) -> Node:
        name = f"{self.settings.name}-{number}"
        node = self.factory.create(name)
        labels = {**node.metadata.labels, GROUP_LABEL: self.settings.name}
        return with_metadata(node, labels=labels)


class Autoscaler:
    """Scales node groups up for unschedulable pods, and removes empty nodes.

    Parameters
    ----------
    world : World
    settings : Settings
        The scenario's autoscaler settings.
    """

    def __init__(self, world: World, settings: Settings) -> None:
        self._world = world
        self._settings = settings
        self._random = random.Random(derived_seed(world.scenario.seed, "expander", settings.seed))
        snapshot = world.scenario.snapshot
        self._node_pods = NewNodePodFactory(snapshot, snapshot)
        self._scan_times: set[int] = set()  # those on the agenda
        self._seen_version = -1  # of the world, when the last scan began
        self._groups = {
            group.name: _NodeGroupState(
                settings=group,
                sold_out=group.sold_out,
                next_backoff=settings.backoff,
                factory=NodeFactory(group.template, snapshot.nodes),
                has_node=lambda name: world.node(name) is not None,
            )
            for group in settings.groups
        }

    def start(self) -> None:
        """Create each group's minimum number of nodes, and schedule the first scan after one interval."""
        for group in self._groups.values():
            for node in group.create_nodes(group.settings.min_size):
                group.ready[node.name] = None
                self._add_node(node)
        self._schedule_scan()

    def wake(self) -> None:
        """Schedule the next scan if the cluster has changed."""
        if self._world.version != self._seen_version:
            self._schedule_scan()

    def _schedule_scan(self, earliest: int = 0) -> None:
        """Schedule the first future scan that is not before a time."""
        interval = self._settings.scan
        time = -(-max(earliest, self._world.clock.now + 1) // interval) * interval
        if time not in self._scan_times:
            self._scan_times.add(time)
            self._world.agenda.at(time, self._scan, EARLY)

    def _static_pods(self, node: Node) -> Iterator[Pod]:
        return self._node_pods.static(node, self._groups[node.metadata.labels[GROUP_LABEL]].factory.peers)

    def _add_node(self, node: Node) -> None:
        self._world.put(node)
        for pod in self._static_pods(node):
            self._world.put(with_spec(pod, node_name=node.name))

    def set_stock(self, name: str, *, out: bool) -> None:
        """Mark a group as sold out, or as available again."""
        self._groups[name].sold_out = out

    # -- one scan ------------------------------------------------------------

    def _scan(self) -> None:
        world = self._world
        self._scan_times.remove(world.clock.now)
        self._seen_version = world.version
        pending = self._unschedulable_pods()
        if pending:
            self._scale_up(pending)
        # A scan misses the pods in flight, and the trials do not show whether users' plugins read the time.
        if world.queue.in_flight or any(
            world.index.has_custom_plugins or world.index.shapes.awaits_fallback(pod) for pod in pending
        ):
            self._schedule_scan()
        if self._settings.unneeded:
            self._scale_down()

    def _unschedulable_pods(self) -> list[Pod]:
        pods = []
        for queued in self._world.queue.waiting_pods():
            pod = self._world.pod(queued.key, queued.metadata.uid)
            scheduled = pod.condition("PodScheduled") if pod is not None else None
            if (
                pod is not None
                and not is_daemon(pod)
                and scheduled is not None
                and (scheduled.status, scheduled.reason) == ("False", "Unschedulable")
                and not pod.status.nominated_node_name
            ):
                pods.append(pod)
        return sorted(pods, key=lambda pod: (-pod.priority, pod.key))

    def _scale_up(self, pending: Sequence[Pod]) -> None:
        """Order nodes for the pending pods that fit neither an existing node nor one that is on order."""
        world = self._world
        cluster, state = world.index.current()

        def place_with_ordered_nodes() -> tuple[LiveCluster, LiveState, list[int]]:
            """Place the pods in a trial that includes all nodes on order; also return those left over."""
            ordered = tuple(node for group in self._groups.values() for node in group.ordered.values())
            trial_cluster, trial_state = self._extended(cluster, state, ordered)
            pods = [world.index.index_of(pod.key) for pod in pending]
            placed = _first_fit(trial_state, pods)
            return trial_cluster, trial_state, [i for i in pods if i not in placed]

        trial_cluster, trial_state, unplaced = place_with_ordered_nodes()
        if not unplaced:
            return
        helped: set[int] = set()
        remaining = unplaced
        # Order from one node group at a time, until every pod fits or no group helps.
        while remaining and (options := list(self._options(trial_cluster, trial_state, remaining))):
            group, option = self._choose(options)
            self._order(group, option)
            helped.update(option.pods)
            trial_cluster, trial_state, left_over = place_with_ordered_nodes()
            remaining = [i for i in left_over if i not in helped]
        # The condition tells the scheduler whether a node is coming (KEP-3990).
        for i in unplaced:
            pod = world.pod(world.index.key(i))
            if pod is not None:
                condition = Condition(type=IN_PROGRESS, status="True" if i in helped else "False")
                world.edit(pod, conditions=[condition])

    def _options(
        self, cluster: LiveCluster, state: LiveState, pods: Sequence[int]
    ) -> Iterator[tuple[_NodeGroupState, ExpansionOption]]:
        """Yield each node group that may grow and that helps some of the pods, with its estimate."""
        now = self._world.clock.now
        groups = [g for g in self._groups.values() if now >= g.backoff_end and g.may_add(1)]
        if not groups:
            return
        _, with_templates = self._extended(cluster, state, [group.future_nodes(1)[0] for group in groups])
        templates = cluster.n_nodes + np.arange(len(groups))
        pending = _pending_pods(with_templates, pods, templates)
        estimator = BinpackingEstimator(with_templates, pending, np.arange(cluster.n_nodes), templates)
        for group, template in zip(groups, templates.tolist(), strict=True):
            if (option := estimator.expansion_option(template, group.may_add)) is None:
                continue
            # The estimate does not know that pods compete for devices, for volumes or under users' filters.
            _, with_new_nodes = self._extended(cluster, state, group.future_nodes(option.nodes))
            if placed := _first_fit(with_new_nodes, option.pods, first=cluster.n_nodes):
                confirmed = {i: (template, n - cluster.n_nodes) for i, n in placed.items()}
                yield group, option._replace(nodes=len(set(placed.values())), pods=confirmed)

    def _choose(
        self, options: list[tuple[_NodeGroupState, ExpansionOption]]
    ) -> tuple[_NodeGroupState, ExpansionOption]:
        """Return the option that the expander prefers: a random one, the cheapest, or the least wasteful."""
        if (expander := self._settings.expander) == "random":
            return self._random.choice(options)
        ranks = [option.rank(expander, g.settings.price, g.settings.name) for g, option in options]
        return options[ranks.index(min(ranks))]

    def _extended(
        self, cluster: LiveCluster, state: LiveState, nodes: Sequence[Node]
    ) -> tuple[LiveCluster, LiveState]:
        """Return the cluster and the state with more nodes, independent of the given ones.

        The new nodes already hold their DaemonSet pods, whose requests are unavailable to other pods.
        """
        trial_cluster = cluster.fork()
        trial_state = state.fork(trial_cluster)
        if nodes:
            trial_cluster.set_nodes((*cluster.nodes, *nodes))
            # The old index of each node, or -1 for a new one.
            sources = np.concatenate(
                [np.arange(cluster.n_nodes, dtype=np.int64), np.full(len(nodes), -1, dtype=np.int64)]
            )
            trial_state.renumber(sources)
        for n, node in enumerate(nodes, start=cluster.n_nodes):
            daemons = daemons_on(node, self._world.objects.all(DaemonSet), self._world.gates)
            for daemon in (
                *map(self._world.factory.with_admission_changes, daemons),
                *self._static_pods(node),
            ):
                trial_cluster.reserve_for_daemon(n, pod_requests(daemon))
        return trial_cluster, trial_state

    # -- the cloud ------------------------------------------------------------

    def _order(self, group: _NodeGroupState, option: ExpansionOption) -> None:
        """Order an option's nodes. They join after the provisioning time, unless the group is sold out."""
        world = self._world
        self._schedule_scan()
        nodes = group.create_nodes(option.nodes)
        group.ordered.update((node.name, node) for node in nodes)
        world.record.write(
            "ScaleUp",
            group=group.settings.name,
            nodes=option.nodes,
            pods=[world.index.key(i) for i in option.pods],
        )
        if group.sold_out:
            world.agenda.after(group.settings.stockout_delay, lambda: self._on_stockout(group, nodes))
        else:
            world.jobs.expect_change(group.settings.provisioning)
            for node in nodes:
                world.agenda.after(group.settings.provisioning, partial(self._on_node_ready, group, node))

    def _on_stockout(self, group: _NodeGroupState, nodes: Sequence[Node]) -> None:
        """Cancel a failed order, and back off from its group, twice as long each time."""
        for node in nodes:
            group.ordered.pop(node.name, None)
        group.backoff_end = self._world.clock.now + group.next_backoff
        self._schedule_scan()
        self._schedule_scan(group.backoff_end)
        group.next_backoff = min(group.next_backoff * 2, self._settings.longest_backoff)
        self._world.record.write("StockOut", group=group.settings.name, until=group.backoff_end / 1e9)

    def _on_node_ready(self, group: _NodeGroupState, node: Node) -> None:
        if group.ordered.pop(node.name, None) is not None:
            group.ready[node.name] = None
            group.next_backoff = self._settings.backoff
            self._add_node(node)

    # -- scale-down ------------------------------------------------------------

    def _scale_down(self) -> None:
        """Remove nodes that have been empty for longer than the `unneeded` time."""
        world = self._world
        for group in self._groups.values():
            for name in list(group.ready):
                node = world.node(name)
                if node is None:
                    del group.ready[name]
                    self._schedule_scan()  # the group may grow again
                    continue
                node_pods = world.objects.pods_on(name).values()
                is_empty = not any(keeps_node_in_use(pod, world.owners.kinds) for pod in node_pods)
                if not is_empty or world.queue.nominator.pods_on(name):
                    group.empty_since.pop(name, None)
                    continue
                since = group.empty_since.setdefault(name, world.clock.now)
                if world.clock.now - since < self._settings.unneeded:
                    self._schedule_scan(since + self._settings.unneeded)
                elif group.size > group.settings.min_size:
                    del group.ready[name], group.empty_since[name]
                    world.record.write("ScaleDown", group=group.settings.name, node=name)
                    world.change(node, None)


def _first_fit(state: State, pods: Iterable[int], first: int = 0) -> dict[int, int]:
    """Place pods by the filters on the nodes from index `first` on; return the node of each that fits."""
    within = np.arange(state.cluster.n_nodes) >= first
    return {pod: node for pod, node in pack(state, pods, first_by_name, within, groups=False) if node >= 0}


def _pending_pods(state: State, pods: Sequence[int], templates: Ints) -> PendingPods:
    """Describe pods for the estimator, whose dimensions are the resources and the pod slots."""
    cluster = state.cluster
    by_class: dict[int, list[int]] = {}
    for i in pods:
        by_class.setdefault(cluster.pods[i].cls, []).append(i)
    allowed = np.zeros((len(by_class), cluster.n_nodes), dtype=np.bool_)
    demand: Ints = np.zeros((len(by_class), len(cluster.resources) + 1), dtype=cluster.dtype)
    for c, (i, *_) in enumerate(by_class.values()):
        for n in templates.tolist():
            allowed[c, n] = framework_for(cluster, i).filter_node(state, i, n, TALLIED_FILTERS).ok
        if (request := resource_demand(cluster, i)) is not None:
            demand[c] = (*request, 1)
            # Devices may stand in for an extended resource that a template lacks; the filters decide that.
            demand[c, [cluster.resource_index[name] for name in device_backed_resources(cluster, i)]] = 0
    free = np.vstack([cluster.allocatable - state.requested, cluster.allowed_pods - state.pod_count])
    return PendingPods(list(by_class.values()), allowed, demand, free)
