"""Filter and score results for one pod, in a notation short enough for a table.

A rejection is written `U Plugin: reason; reason` or, where preemption cannot help, `UAU Plugin: reason`.
"""

from dataclasses import replace

import numpy as np

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.cycle import schedule_one
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.status import Code
from kubestow.framework.runs.trace import trace_cluster
from kubestow.framework.state.state import State
from support.builders import core as builders

_SHORT = {Code.UNSCHEDULABLE: "U", Code.UNRESOLVABLE: "UAU"}


def status_text(status):
    """Format a status in the short notation; a success gives the empty string."""
    if status.ok:
        return ""
    return f"{_SHORT[status.code]} {status.plugin}: {'; '.join(status.reasons)}"


class PodProbe:
    """Runs filters and scores for one pod (`p` by default) on the initial state of a cluster."""

    def __init__(self, *objects, name="p", gates="", configuration=None, release="1.36", **more):
        snapshot = builders.cluster(*objects, gates=gates, configuration=configuration, release=release)
        if more:  # kinds that the builders do not know, as fields of the snapshot
            snapshot = replace(snapshot, **more)
        self.cluster = build_cluster(snapshot)
        self.state = State.initial(self.cluster, nominations=True)
        self.pod = next(info.index for info in self.cluster.pods if info.pod.name == name)
        self.framework = framework_for(self.cluster, self.pod)

    def node(self, name):
        return self.cluster.node_index[name]

    @property
    def rejected(self):
        """The rejection of each infeasible node; asserts that batch and per-node filtering agree."""
        result = self.framework.filter_all(self.state, self.pod)
        batch = {name: status_text(result.status(n)) for n, name in enumerate(self.cluster.node_names)}
        per_node = {
            name: status_text(self.framework.filter_node(self.state, self.pod, n))
            for n, name in enumerate(self.cluster.node_names)
        }
        assert batch == per_node
        return {name: text for name, text in batch.items() if text}

    def scores(self, plugin):
        """Return one plugin's weighted score of every node, feasible or not; None if it skips the pod."""
        nodes = np.arange(self.cluster.n_nodes, dtype=np.int64)
        scores = self.framework.score(self.state, self.pod, nodes)
        if plugin not in scores:
            return None
        return dict(zip(self.cluster.node_names, scores[plugin].tolist(), strict=True))

    @property
    def message(self):
        """The message of the pod's PodScheduled condition after one cycle; empty if it would be bound."""
        cycle = schedule_one(self.framework, self.state, self.pod, PdbTracker(self.cluster))
        return cycle.message(self.cluster.n_nodes)


def run_pass(*objects, **more):
    """Run one scheduling pass, and return each pod's cycle by name."""
    document = trace_cluster(build_cluster(builders.cluster(*objects, **more)))
    return {cycle["pod"].partition("/")[2]: cycle for cycle in document["cycles"]}


def profile(*, args=None, **plugins):
    """Return a configuration with one profile.

    `args` is keyed by plugin, and `plugins` by extension point.
    """
    configured = [{"name": name, "args": plugin_args} for name, plugin_args in (args or {}).items()]
    return {"profiles": [{"plugins": plugins, "pluginConfig": configured}]}
