"""Random rounds that mix every constraint family. Extend them whenever a feature is added.

`generate` takes all its randomness from a `random.Random`. A seed therefore gives the same round on every
machine, and Hypothesis can drive the same function (`tiny_rounds`, `small_rounds`). A tiny round has up to 4
nodes, 5 pending pods and a few victims, so it can be searched exhaustively. A small round is too large for
that, but is solved quickly.

The rounds include:

- spread constraints that differ only in maxSkew, or only in their eligible nodes;
- selectors that do not match their own pod, and matching pods that lack the constraint;
- nodes without the topology key, and pods with affinity to their own labels;
- pods under two PodDisruptionBudgets, and pods that a budget already counts as disrupted;
- guarded victims and terminating pods.
"""

from dataclasses import dataclass
from random import Random

from hypothesis import strategies as st

from support.builders.core import budget, cluster, namespace, node, pod

APPS = ("web", "db", "job")
ZONES = ("z1", "z2", "z3")
GPU = "example.com/gpu"


@dataclass(frozen=True)
class Size:
    """The size of a round: the values from which each count is drawn."""

    nodes: tuple[int, ...]
    running: tuple[int, ...]
    pending: tuple[int, ...]
    apps: int
    cores: int


TINY = Size(
    nodes=(1, 2, 2, 3, 3, 4, 4), running=(0, 1, 2, 3, 4, 5), pending=(1, 2, 3, 4, 4, 5, 5), apps=2, cores=4
)
SMALL = Size(nodes=(3, 4, 5, 6, 8), running=tuple(range(2, 16)), pending=tuple(range(4, 17)), apps=3, cores=6)

FAMILIES = {
    "spread": 0.65,
    "affinity": 0.4,
    "ports": 0.15,
    "taints": 0.2,
    "node affinity": 0.2,
    "fallback": 0.3,
    "budgets": 0.6,
    "guards": 0.25,
    "terminating": 0.25,
    "never": 0.15,  # preemptionPolicy Never
    "memory": 0.15,
    "extended": 0.1,
    "slots": 0.25,  # nodes that allow few pods
    "unlabelled": 0.25,
    "namespaces": 0.15,
    "waiting": 0.15,  # gated pods, and pods of another scheduler
    "lopsided": 0.2,  # one large node and several small ones
    "soft constraints": 0.15,
}
"""The share of rounds that use each family."""


def tiny(seed):
    """Return the tiny round of a seed."""
    return generate(Random(seed), TINY, f"tiny-{seed}")


def small(seed):
    """Return the small round of a seed."""
    return generate(Random(seed), SMALL, f"small-{seed}")


def _strategy(size, name):
    return st.randoms(use_true_random=False).map(lambda rng: generate(rng, size, name))


tiny_rounds = _strategy(TINY, "tiny")
small_rounds = _strategy(SMALL, "small")


def generate(rng, size, name, *, frequency=1.0):
    """Make a round of a size: nodes, running pods, pending pods, budgets.

    `frequency` scales the share of each family, for rounds that focus on another feature.
    """
    return _Generator(rng, size, frequency).round(name)


class _Generator:
    def __init__(self, rng, size, frequency):
        self.rng = rng
        self.size = size
        self.families = {
            family for family, probability in FAMILIES.items() if self.chance(probability * frequency)
        }
        self.priorities = sorted(rng.sample((-5, 0, 10, 100), rng.randint(1, 3)))
        self.running_priorities = (-10, -10, *self.priorities) if self.chance(0.7) else self.priorities
        self.cores = self.pick(2, size.cores)
        self.apps = rng.sample(APPS, rng.randint(1, size.apps))

    def uses(self, family):
        return family in self.families

    def chance(self, probability):
        return self.rng.random() < probability

    def pick(self, *choices):
        return self.rng.choice(choices)

    def round(self, name):
        nodes = self._nodes()
        running = self._running()
        pending = self._pending()
        namespace_objects = [namespace("other", team="blue")] if self.uses("namespaces") else []
        return cluster(nodes, running, pending, self._budgets(), namespace_objects, name=name)

    # -- nodes --

    def _nodes(self):
        count = self.pick(*self.size.nodes)
        zones = ZONES[: self.rng.randint(1, 3)]
        builders, self.free_capacity = [], {}
        for k in range(count):
            name = f"n{k + 1}"
            cores = self.rng.randint(1, self.cores)
            if self.uses("lopsided"):
                cores = 1 if k else self.size.cores
            slots = self.rng.randint(1, 4) if self.uses("slots") else 110
            item = node(name, zone=zones[k % len(zones)], cpu=str(cores), memory="4Gi", pods=str(slots))
            item = item.label(disk=self.pick("ssd", "hdd"))
            if self.uses("unlabelled") and self.chance(0.4):
                item = item.without(self.pick("zone", "zone", "hostname"))
            if self.uses("taints") and self.chance(0.4):
                item = item.taint(
                    "dedicated", self.pick("a", "b"), effect=self.pick("NoSchedule", "NoExecute")
                )
            if self.uses("taints") and self.chance(0.1):
                item = item.cordoned()
            if self.uses("soft constraints") and self.chance(0.2):
                item = item.taint("busy", effect="PreferNoSchedule")
            if self.uses("extended") and self.chance(0.7):
                item = item.offer({GPU: str(self.rng.randint(1, 2))})
            self.free_capacity[name] = [cores * 1000, slots]
            builders.append(item)
        return builders

    # -- running pods --

    def _running(self):
        builders = []
        for k in range(self.pick(*self.size.running)):
            milli = self.pick(0, 500, 1000, 1000, 2000)
            fitting = [n for n, (cpu, slots) in self.free_capacity.items() if cpu >= milli and slots]
            # now and then a node is over-committed, as after a change of its allocatable
            if not fitting or self.chance(0.03):
                fitting = list(self.free_capacity)
            name = self.pick(*fitting)
            free_capacity = self.free_capacity[name]
            free_capacity[0] -= milli
            free_capacity[1] -= 1
            item = self._labelled(f"v{k}").on(name).started(self.rng.randint(1, 9))
            item = item.priority(self.pick(*self.running_priorities))
            if milli:
                item = item.req(cpu=f"{milli}m")
            if self.uses("guards") and self.chance(0.5):
                item = item.guard(self.pick(5, 50, 100, 101))
            if self.uses("terminating") and self.chance(0.3):
                # Every third pod is stuck in termination, so it needs a preemptor of higher priority.
                item = item.terminating(minutes_ago=60 if k % 3 == 1 else 0)
            if self.uses("ports") and self.chance(0.4):
                item = self._port(item)
            if self.uses("affinity") and self.chance(0.3):
                item = item.anti(self.pick("zone", "hostname"), {"app": self.pick(*self.apps)})
            builders.append(item)
        self.running = builders
        return builders

    # -- pending pods --

    def _pending(self):
        remaining = self.pick(*self.size.pending)
        builders, bases = [], []
        while remaining:
            copies = min(remaining, self.pick(1, 1, 2, 3))
            remaining -= copies
            base = self._variant(self.rng.choice(bases)) if bases and self.chance(0.4) else self._template()
            bases.append(base)
            item = base.named(f"p{len(bases)}").created(self.rng.randint(1, 9))
            builders.append(item.times(copies) if copies > 1 else item)
        if self.uses("waiting"):
            builders.append(self._labelled("gated").req(cpu="1").priority(100).gated())
            builders.append(self._labelled("foreign").req(cpu="1").scheduler("other-scheduler"))
        return builders

    def _template(self):
        item = self._labelled("p").priority(self.pick(*self.priorities, self.priorities[-1]))
        if self.chance(0.85):
            item = item.req(cpu=f"{self.pick(500, 1000, 1000, 1500, 2000)}m")
        if self.uses("memory"):
            item = item.req(memory=self.pick("1Gi", "1500Mi", "2147483649", "3Gi"))
        if self.uses("extended") and self.chance(0.6):
            item = item.req({GPU: "1"})
        if self.uses("never") and self.chance(0.6):
            item = item.never()
        if self.uses("ports") and self.chance(0.6):
            item = self._port(item)
        if self.uses("taints") and self.chance(0.5):
            item = item.tolerate("dedicated", self.pick("a", "b", None))
        if self.uses("node affinity") and self.chance(0.6):
            item = self._with_node_constraint(item)
        if self.uses("fallback"):
            item = self._with_failed_attempt(item)
        if self.uses("spread") and self.chance(0.8):
            for name in self.pick(("zone",), ("zone",), ("hostname",), ("zone", "hostname")):
                item = self._spread(item, name)
        if self.uses("affinity") and self.chance(0.7):
            item = self._affinity(item)
        if self.uses("soft constraints"):
            item = self._with_soft_constraints(item)
        return item

    def _variant(self, base):
        """Return a copy of a pod template that differs in one respect."""
        change = self.rng.randrange(5)
        spread = base.doc["spec"].get("topologySpreadConstraints")
        if change == 0 and spread:
            return base.changed(_other_skew)
        if change == 1 and spread:
            return base.select(disk=self.pick("ssd", "hdd"))
        if change == 2 and spread:
            return base.changed(lambda d: d["spec"].pop("topologySpreadConstraints"))
        if change == 3:
            return base.priority(self.pick(*self.priorities))
        return base.req(cpu="1")

    def _labelled(self, name):
        pod_namespace = "other" if self.uses("namespaces") and self.chance(0.3) else "default"
        item = pod(name, namespace=pod_namespace)
        if self.chance(0.92):
            item = item.label(app=self.pick(*self.apps), tier=self.pick("front", "back"))
        return item

    def _port(self, item):
        return item.host_port(self.pick(80, 80, 443), ip=self.pick(None, None, "10.0.0.1", "10.0.0.2"))

    def _with_node_constraint(self, item):
        if self.chance(0.5):
            return item.select(disk=self.pick("ssd", "hdd"))
        return item.nodes("zone", self.pick("In", "NotIn"), self.pick(*ZONES))

    def _with_failed_attempt(self, item):
        outcome = self.rng.random()
        if outcome < 0.8:
            item = item.unschedulable()
        if outcome < 0.3:
            item = item.condition("NodeProvisioningInProgress", self.pick("False", "True"))
        return item

    def _spread(self, item, name):
        labels = {"app": self.pick(*self.apps)}
        # "own" selects the pod's own labels, "nothing" is no selector, and "anything" an empty one.
        select = self.pick("own", "own", "own", "own", "app", "app", "tier", "nothing", "anything")
        criteria = ()
        if self.uses("fallback") and self.chance(0.7):
            criteria = self.pick(
                ("PreemptionFailed",),
                ("NodeProvisioningFailed",),
                ("PreemptionFailed", "NodeProvisioningFailed"),
            )
        soft = not criteria and self.chance(0.1)
        fields = {
            "max_skew": self.pick(1, 1, 2),
            "when": "ScheduleAnyway" if soft else "DoNotSchedule",
            "min_domains": None if soft else self.pick(None, None, None, 2, 3),
            "node_affinity": self.pick("Honor", "Honor", "Ignore"),
            "node_taints": self.pick("Ignore", "Ignore", "Honor"),
            "fallback": criteria,
        }
        selectors = {"app": labels, "tier": {"tier": "front"}, "nothing": None, "anything": {}}
        if select != "own":
            fields["select"] = selectors[select]
        elif self.chance(0.1):
            fields |= {"select": labels, "match_label_keys": ("tier",)}
        return item.spread(name, **fields)

    def _affinity(self, item):
        name = self.pick("zone", "zone", "hostname")
        other = {"app": self.pick(*self.apps)}
        scope = {}
        if self.uses("namespaces"):
            scope = self.pick(
                {},
                {"namespaces": ["other"]},
                {"namespace_selector": {}},
                {"namespace_selector": {"team": "blue"}},
            )
        kind = self.rng.randrange(6)
        if kind == 0:
            return item.affinity(name)
        if kind == 1:
            return item.affinity(name, other, **scope)
        if kind == 2:
            return item.affinity("zone", other, **scope).affinity("hostname", {"tier": "front"})
        if kind == 3:
            return item.anti(name)
        if kind == 4:
            return item.anti(name, other, **scope)
        return item.affinity("zone", other).anti("hostname")

    def _with_soft_constraints(self, item):
        labels = {"app": self.pick(*self.apps)}
        weight = self.pick(1, 10, 100)
        if self.chance(0.5):
            item = item.prefer_nodes(self.pick(5, 50), "disk", "In", self.pick("ssd", "hdd"))
        if self.chance(0.4):
            item = item.prefer_affinity(weight, self.pick("zone", "hostname"), labels)
        if self.chance(0.4):
            item = item.prefer_anti(weight, self.pick("zone", "hostname"), labels)
        if self.chance(0.4):
            item = item.spread("zone", when="ScheduleAnyway", max_skew=self.pick(1, 2), select=labels)
        return item

    # -- budgets --

    def _budgets(self):
        if not self.uses("budgets"):
            return []
        names = [item.doc["metadata"]["name"] for item in self.running]
        builders = []
        for k in range(self.rng.randint(1, 3)):
            labels = self.pick(*({"app": app} for app in self.apps), {"tier": "front"}, {"tier": "back"})
            item = budget(f"b{k}", labels, allowed=self.pick(0, 0, 1, 1, 2))
            if names and self.chance(0.15):
                item = item.disrupted(self.pick(*names))
            builders.append(item)
        return builders


def _other_skew(doc):
    constraint = doc["spec"]["topologySpreadConstraints"][0]
    constraint["maxSkew"] = 3 - constraint["maxSkew"]
