"""Run greedy on rounds with pod groups, and report the results by name.

The scheduling cycle of a pod group has three variants (docs/reference/groups.md): KEP-5732 as first proposed,
and the implementations of Kubernetes 1.36 and 1.37. Rounds of release 1.34, the default here, use the first.
"""

import numpy as np

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.definitions.status import Status
from kubestow.framework.rules.groups import groups
from kubestow.framework.runs.diagnosis import diagnose
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.runs.trace import trace_cluster
from kubestow.framework.workload.cycle import schedule_group
from kubestow.framework.workload.placement import Placement, current_group_info
from kubestow.framework.workload.units import initial_state
from kubestow.framework.workload.variant_selection import variant_for
from support.builders.core import cluster, node
from support.runners.moves import format_moves


def profile(**args):
    """Return a KubeSchedulerConfiguration with these arguments of GangScheduling."""
    return {"profiles": [{"pluginConfig": [{"name": "GangScheduling", "args": args}]}]}


RULES_OF_1_37 = profile(workloadCycle="Current")
"""A scheduler configuration that makes a round of 1.34 use the variant of 1.37."""


def rack(name, *nodes, **offer):
    """Nodes of a rack by name and cpu: ``rack("r1", ("a", 4), ("b", 4))``."""
    return [node(n, cpu=str(cpu)).label(rack=name).offer(**offer) for n, cpu in nodes]


class GroupRound:
    """A round with its groups and greedy's outcome."""

    def __init__(self, *objects, gates="", configuration=None, release="1.34"):
        self.cluster = build_cluster(
            cluster(*objects, gates=gates, configuration=configuration, release=release)
        )
        self.state = initial_state(self.cluster)

    def name(self, i):
        return self.cluster.pods[i].pod.name

    @property
    def groups(self):
        return groups(self.cluster)

    @property
    def info(self):
        """The only group, as a cycle sees it."""
        (only,) = self.groups
        return current_group_info(self.cluster, self.state, only)

    @property
    def variant(self):
        return variant_for(self.cluster, self.info.pods[0])

    def cycle(self):
        """Run a cycle of the only group."""
        (only,) = self.groups
        return schedule_group(self.cluster, self.state, only, PdbTracker(self.cluster))

    def placements(self):
        """Return the nodes of each candidate placement of the only group, or the message if there is none."""
        candidates = [self.everywhere()]
        for generator in self.variant.generators:
            candidates = generator.generate_placements(self.state, self.info, candidates)
            if isinstance(candidates, Status):
                return candidates.message
        names = self.cluster.node_names
        return {
            p.name: [name for name, inside in zip(names, p.nodes, strict=True) if inside] for p in candidates
        }

    def everywhere(self):
        """Return the placement that allows all nodes."""
        return Placement("", np.ones(self.cluster.n_nodes, dtype=bool))

    # -- greedy --

    @property
    def outcome(self):
        if not hasattr(self, "_outcome"):
            self._outcome = run_to_quiescence(self.cluster)
        return self._outcome

    @property
    def steps(self):
        return format_moves(self.cluster, self.outcome.steps)

    @property
    def placed(self):
        return {self.name(i): self.cluster.node_names[n] for i, n in self.outcome.node_of_new.items()}

    @property
    def unscheduled(self):
        """The message of each unscheduled pod, computed on the final state."""
        return {
            self.name(i): diagnose(self.cluster, self.outcome.state, i).message
            for i in (*self.cluster.pending, *self.cluster.gated)
            if self.outcome.state.node_of[i] < 0
        }

    @property
    def blocked_by(self):
        return {
            self.name(i): diagnose(self.cluster, self.outcome.state, i).blocked_by
            for i in (*self.cluster.pending, *self.cluster.gated)
            if self.outcome.state.node_of[i] < 0
        }

    @property
    def trace(self):
        """The entry of `document` for each pod's scheduling cycle, by pod name."""
        return {c["pod"].partition("/")[2]: c for c in self.document["cycles"]}

    @property
    def document(self):
        """The JSON document that `trace_cluster` returns for one pass over the queue."""
        return trace_cluster(self.cluster)

    @property
    def group_cycles(self):
        """The entry of `document` for each group's scheduling cycle, by group name."""
        return {g["podGroup"].partition("/")[2]: g for g in self.document["groups"]}
