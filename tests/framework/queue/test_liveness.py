"""Liveness of the queue: no pod stays unschedulable while it fits a node.

A small cluster changes at random while the queue and the real filters schedule it. Once changes stop and all
backoffs expire, no unschedulable pod may fit anywhere, and the five-minute flush must not have been needed.

Known gaps in upstream's hints are excluded: anti-affinity of existing pods towards pods without such terms,
several terms at once, self-affinity, and spreading over nodes that a selector chooses.
"""

from random import Random

import pytest
from support.applicable import require, retry_until_applicable
from support.builders.changes import Queue, built
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.queue.clock import SECOND
from kubestow.framework.state.state import State
from kubestow.models.kubernetes.node import Node
from kubestow.models.kubernetes.pod import Pod

CONSTRAINTS = {
    "nothing": lambda p: p.label(app="web"),
    "a disk": lambda p: p.select(disk="ssd"),
    "spreading": lambda p: p.label(app="web").spread("zone"),
    "spread that honours taints": lambda p: p.label(app="web").spread("zone", node_taints="Honor"),
    "pod anti-affinity": lambda p: p.label(alone="yes").anti("zone", {"alone": "yes"}),
    "pod affinity": lambda p: p.label(app="front").affinity("zone", {"app": "web"}),
    "a port": lambda p: p.host_port(80),
}
"""Each pod has one constraint, so only one plugin can reject it."""


class RandomCluster:
    """A small cluster that changes at random while it is scheduled."""

    def __init__(self, seed, constraint):
        self.random = Random(f"{seed} {constraint}")
        self.driver = Queue()
        self.objects = self.driver.queue.objects
        self.constraints = [constraint, constraint, "nothing"]
        self.n_created = 0
        for _ in range(2):
            self.add_node()
        for _ in range(3):
            self.add_pod()

    # -- cluster changes --

    def name(self, letter):
        self.n_created += 1
        return f"{letter}{self.n_created}"

    def random_node(self, name):
        item = node(name, cpu=self.random.choice("1234"), zone=self.random.choice([None, "z1", "z2", "z2"]))
        item = item.label(disk=self.random.choice(["hdd", "ssd"]))
        return self.random.choice([item.taint("k"), item.cordoned(), item, item, item])

    def add_node(self):
        self.driver.add(self.random_node(self.name("n")))

    def replace_node(self):
        old = self.random.choice(self.objects.all(Node))
        self.driver.change(old, self.random_node(old.name))

    def change_label(self):
        old = self.random.choice(self.objects.all(Node))
        key, values = self.random.choice(
            [("disk", ["hdd", "ssd"]), ("topology.kubernetes.io/zone", ["z1", "z2"])]
        )
        labels = {**old.metadata.labels, key: self.random.choice(values)}
        self.driver.change(
            old, old.model_copy(update={"metadata": old.metadata.model_copy(update={"labels": labels})})
        )

    def delete_node(self):
        if len(self.objects.all(Node)) > 1:
            removed_node = self.random.choice(self.objects.all(Node))
            self.driver.remove(*self.objects.pods_on(removed_node.name).values(), removed_node)

    def add_pod(self):
        constraint = CONSTRAINTS[self.random.choice(self.constraints)]
        self.driver.add(constraint(pod(self.name("p")).req(cpu=self.random.choice("012"))))

    def delete_pod(self):
        if running := [p for p in self.objects.all(Pod) if p.spec.node_name]:
            self.driver.remove(self.random.choice(running))

    def add_toleration(self):
        if pending := [p for p in self.objects.all(Pod) if not p.spec.node_name and not p.spec.tolerations]:
            old = self.random.choice(pending)
            tolerations = built(pod("x").tolerate("k")).spec.tolerations
            spec = old.spec.model_copy(update={"tolerations": tolerations})
            self.driver.change(old, old.model_copy(update={"spec": spec}))

    def random_change(self):
        events = (
            self.add_node,
            self.replace_node,
            self.change_label,
            self.delete_node,
            self.add_pod,
            self.delete_pod,
            self.delete_pod,
            self.add_toleration,
        )
        self.random.choice(events)()

    # -- the scheduler --

    def run_filters(self, item):
        """Return the feasible nodes for a pod, and the plugins that reject the other nodes."""
        cluster_index = build_cluster(cluster(self.objects.all(Node), self.objects.all(Pod)))
        i = cluster_index.pod_index[item.key]
        result = framework_for(cluster_index, i).filter_all(State.initial(cluster_index), i)
        return [cluster_index.node_names[n] for n in result.feasible], result.plugins

    def schedule(self):
        """Place every pod that can be popped on the first node that takes it."""
        while (name := self.driver.pop()) is not None:
            item = self.objects.get(Pod, f"default/{name}")
            feasible, plugins = self.run_filters(item)
            if self.random.random() < 0.2:
                self.random_change()  # too late for this attempt
            if feasible and self.objects.get(Node, feasible[0]) is None:
                self.driver.fail(name)  # the node is gone, so binding fails with an error
            elif feasible:
                spec = item.spec.model_copy(update={"node_name": feasible[0]})
                self.driver.change(item, item.model_copy(update={"spec": spec}))
                self.driver.done(name)
            else:
                self.driver.fail(name, *plugins)

    def pass_time(self, seconds):
        now = self.driver.queue.clock.now / SECOND
        timers_that_moved_pods = {timer for _, timer in self.driver.advance_to(now + seconds)}
        # The tick ends backoffs. The only other timer is the five-minute flush.
        assert timers_that_moved_pods <= {"tick"}, "a pod was requeued only by the flush"

    def settle(self):
        """Advance the clock and schedule until no pod is in backoff."""
        self.schedule()
        while (due := self.driver.queue.next_tick()) is not None:
            self.pass_time((due - self.driver.queue.clock.now) / SECOND)
            self.schedule()


@pytest.mark.slow
@pytest.mark.parametrize("constraint", CONSTRAINTS)
@pytest.mark.parametrize("seed", range(4))
@retry_until_applicable
def test_no_pod_stays_unschedulable_while_it_fits(seed, constraint):
    checked = 0
    simulation = RandomCluster(seed, constraint)
    for _ in range(30):
        simulation.random_change()
        if simulation.random.random() < 0.5:
            simulation.pass_time(simulation.random.choice([0, 0.4, 2.5]))
            simulation.schedule()
        else:
            simulation.settle()
            for item in simulation.driver.queue.unschedulable:
                feasible, _ = simulation.run_filters(item)
                assert not feasible, f"{item.key}, rejected by {item.rejectors}, fits {feasible}"
                checked += 1
    require(checked)
