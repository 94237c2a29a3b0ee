"""The placements and victims of a plan, a cycle or a suggestion, by name."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any

from ...framework.build import build_cluster
from ...framework.rules.protection import protection
from ...framework.state.moves import Bind, Leave, Mark
from ...models.lazy_dataclass import dataclass
from ...models.plan import BrokenGang, ProtectedVictim
from ...outcomes.device_allocations import read_allocations
from ...outcomes.measures.running_gangs import broken_gangs
from ...outcomes.outcome import Outcome

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.pod import Pod
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot


@dataclass(frozen=True)
class Preemptions:
    """The decisions of some `source`, such as "the optimal plan".

    Attributes
    ----------
    placed : mapping
        The node of each newly placed pod, in the order of binding.
    victims : collection of str
        The pods that leave, including terminating ones that a pod waits for.
    allocations : tuple
        As in a plan. The allocator chooses the devices of other claims.
    index : Cluster or None
        The snapshot's index, if it exists already.
    """

    source: str
    snapshot: Snapshot
    placed: Mapping[str, str]
    victims: Collection[str]
    allocations: tuple[dict[str, Any], ...] = ()
    index: Cluster | None = None

    @classmethod
    def of_plan(cls, cluster: Cluster, plan: Plan) -> Preemptions:
        """Return the decisions of a round's plan."""
        placed = {step.bind: step.node for step in plan.steps if step.bind and step.node}
        victims = [step.leave for step in plan.steps if step.leave]
        return cls(f"the {plan.scheduler} plan", cluster.snapshot, placed, victims, plan.allocations, cluster)

    @classmethod
    def of_evidence(cls, source: str, snapshot: Snapshot, evidence: Mapping[str, Any]) -> Preemptions:
        """Return the decisions in the `evidence` of an answer of `explain --why`."""
        steps = evidence.get("steps", ())
        placed = {step["bind"]: step["node"] for step in steps if "bind" in step}
        victims = [step["leave"] for step in steps if "leave" in step]
        return cls(source, snapshot, placed, victims, tuple(evidence.get("allocations", ())))

    @cached_property
    def cluster(self) -> Cluster:
        """The snapshot's index."""
        return self.index or build_cluster(self.snapshot)

    @cached_property
    def victim_pods(self) -> list[Pod]:
        """The victims that the snapshot has, in input order."""
        return self.snapshot.pods_named(self.victims)

    def broken_gangs(self) -> tuple[BrokenGang, ...]:
        """Return the running gangs that end below their `minCount`."""
        if not any(pod.spec.scheduling_group or pod.spec.workload_ref for pod in self.victim_pods):
            return ()
        outcome = self.outcome_on(self.cluster)
        return tuple(
            BrokenGang(pod_group=group.key, members=n_members, min_count=group.quorum)
            for group, n_members in broken_gangs(self.cluster, outcome.placed, outcome.victims)
        )

    def harm_fields(self) -> dict[str, Any]:
        """Return a plan's `broken_gangs` and `protected_victims`."""
        running = (pod for pod in self.victim_pods if pod.spec.node_name and not pod.is_terminating)
        protected = tuple(
            ProtectedVictim(pod=pod.key, protection=kind)
            for pod in running
            if (kind := protection(pod, self.snapshot.now))
        )
        return {"broken_gangs": self.broken_gangs(), "protected_victims": protected}

    def moves_on(self, cluster: Cluster) -> tuple[list[Leave], list[Bind]]:
        """Return the evictions and bindings by index. Pods and nodes that a cluster lacks are omitted."""
        pods, nodes = cluster.pod_index, cluster.node_index
        running = (pods[key] for key in self.victims if key in pods)
        leaves = [Leave(i) for i in dict.fromkeys(running) if cluster.pods[i].initial_node >= 0]
        victims = set(self.victims)
        bindings = [
            Bind(pods[key], nodes[node])
            for key, node in self.placed.items()
            if key in pods
            and node in nodes
            and key not in victims
            and cluster.pods[pods[key]].initial_node < 0
        ]
        return leaves, bindings

    def outcome_on(self, cluster: Cluster) -> Outcome:
        """Return the result of `moves_on`, evictions first."""
        leaves, bindings = self.moves_on(cluster)
        marks = [Mark(each.pod) for each in leaves if not cluster.pods[each.pod].terminating]
        return Outcome.without_roles(
            [*marks, *leaves, *bindings], read_allocations(cluster, self.allocations)
        )
