"""The end-state rules and the model allow the same placements of gangs and topology-constrained groups."""

from dataclasses import dataclass
from itertools import product

import pytest
from support.builders.core import cluster, group, node, pod, workload
from support.oracle.feasibility import admits

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.eviction_units import preemptor_nodes
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.measures.group_rules import group_violation_messages

NODES = [node("a").label(rack="r1", row="w1"), node("b").label(rack="r2", row="w1"), node("x")]
member = pod("m").priority(10).member("g")


@dataclass(frozen=True)
class Case:
    """A round, its victims, and the allowed placements of its pending pods.

    Each element of `allowed` has one letter per pod in queue order: its node, or "-" if it stays pending.
    """

    name: str
    snapshot: Snapshot
    allowed: set[str]
    evicted: tuple[str, ...] = ()

    def title(self):
        """Name the row in pytest's output."""
        return self.name


def by_rules(case):
    """Return the placements that satisfy the group rules and give each victim a preemptor."""

    def is_allowed(cluster, placed, victims):
        pods = cluster.pods
        return not any(group_violation_messages(cluster, placed, victims)) and all(
            any(
                n in preemptor_nodes(cluster, v) and pods[i].priority > pods[v].priority
                for i, n in placed.items()
            )
            for v in victims
        )

    return _allowed_placements(case, is_allowed)


def by_encoder(case):
    """Return the placements for which the model is feasible."""
    return _allowed_placements(case, admits)


def _allowed_placements(case, is_allowed):
    cluster = build_cluster(case.snapshot)
    victims = [cluster.pod_index[f"default/{name}"] for name in case.evicted]
    names = (*cluster.node_names, "-")
    return {
        "".join(names[n] for n in nodes)
        for nodes in product(range(len(names)), repeat=len(cluster.pending))
        if is_allowed(
            cluster,
            {i: n for i, n in zip(cluster.pending, nodes, strict=True) if n < cluster.n_nodes},
            victims,
        )
    }


def combinations_of(pattern, nodes="abx-"):
    """Return all placements that match a pattern, which lists each pod's nodes; "*" means all `nodes`."""
    return {"".join(word) for word in product(*(nodes if letters == "*" else letters for letters in pattern))}


# Low-priority members, one on each rack.
VICTIMS = [pod(f"v{n}").priority(0).member("g").on(n) for n in "ab"]
WHOLE_GROUP = group("g", disruptionMode="PodGroup")

CASES = [
    Case(
        "basic policy adds no constraint",
        cluster(NODES, group("g"), member.times(2)),
        combinations_of("**"),
    ),
    Case(
        "a gang starts whole or not at all",
        cluster(NODES, group("g", gang=2), member.times(2)),
        combinations_of(["abx", "abx"]) | {"--"},
    ),
    Case(
        "at least minCount members are required",
        cluster(NODES[:1], group("g", gang=2), member.times(3)),
        {"---", "aa-", "a-a", "-aa", "aaa"},
    ),
    Case(
        "running members count",
        cluster(NODES[:1], group("g", gang=2), member.named("old").on("a"), member.times(2)),
        {"--", "a-", "-a", "aa"},
    ),
    Case(
        "terminating members count until they are gone",
        cluster(NODES[:1], group("g", gang=2), member.named("old").on("a").terminating(), member.times(2)),
        {"--", "a-", "-a", "aa"},
    ),
    Case(
        "gated members do not count as placed",
        cluster(NODES[:1], group("g", gang=2), member.named("held").gated(), member),
        {"-"},
    ),
    Case(
        "members of another scheduler are never placed",
        cluster(NODES[:1], group("g", gang=2), member.named("other").scheduler("other"), member),
        {"-"},
    ),
    Case(
        "group without its object gains no member",
        cluster(NODES[:1], member),
        {"-"},
    ),
    Case(
        "a gang with too few members gains none",
        cluster(NODES[:1], group("g", gang=3), member.times(2)),
        {"--"},
    ),
    Case(
        "a group with inconsistent members gains none",
        cluster(
            NODES[:1],
            group("g", version="v1beta1"),
            member,
            member.named("n").priority(9),
            release="1.37",
        ),
        {"--"},
    ),
    Case(
        "all members share a rack, and avoid the node without the label",
        cluster(NODES, group("g", "rack"), member.times(2)),
        {"--", "a-", "-a", "aa", "b-", "-b", "bb"},
    ),
    Case(
        "a gang in one rack",
        cluster(NODES, group("g", "rack", gang=2), member.times(2)),
        {"--", "aa", "bb"},
    ),
    Case(
        "the rack of the running member",
        cluster(NODES, group("g", "rack"), member.named("old").on("b"), member),
        {"-", "b"},
    ),
    Case(
        "no rack if a member runs on a node without the key",
        cluster(NODES, group("g", "rack"), member.named("old").on("x"), member),
        {"-"},
    ),
    Case(
        "no rack if members run in two",
        cluster(NODES, group("g", "rack"), [member.named(f"old-{n}").on(n) for n in "ab"], member),
        {"-"},
    ),
    Case(
        "wider and narrower keys together",
        cluster(NODES, group("g", "rack", "row"), member.times(2)),
        {"--", "a-", "-a", "aa", "b-", "-b", "bb"},
    ),
    Case(
        "crossing keys confine the group to one node",
        cluster(
            [node(n).label(rack=r, row=w) for n, r, w in (("a", "1", "1"), ("b", "1", "2"), ("c", "2", "1"))],
            group("g", "rack", "row", gang=2),
            member.times(2),
        ),
        {"--", "aa", "bb", "cc"},
    ),
    Case(
        "a preferred key forbids nothing",
        cluster(
            NODES[:2],
            group("g", schedulingConstraints={"topology": [{"key": "rack", "mode": "Preferred"}]}),
            member.times(2),
        ),
        combinations_of("**", "ab-"),
    ),
    Case(
        "replicas of a Workload's group are independent",
        cluster(
            NODES[:2],
            workload(
                "w",
                {
                    "name": "g",
                    "policy": {"gang": {"minCount": 1}},
                    "schedulingConstraints": {"topologyConstraints": [{"level": "rack"}]},
                },
            ),
            [pod(f"m-{key}").replica("w", "g", key) for key in ("x", "y")],
        ),
        combinations_of("**", "ab-"),
    ),
    Case(
        "two gangs are independent",
        cluster(NODES[:1], [[group(g, gang=2), pod(g).member(g).times(2)] for g in "gh"]),
        {"----", "aa--", "--aa", "aaaa"},
    ),
    Case(
        "evicted member no longer counts",
        cluster(NODES[:1], group("g", gang=2), VICTIMS[0], member.times(2)),
        {"aa"},
        ("va",),
    ),
    Case(
        "an evicted member pins no rack",
        cluster(NODES[:2], group("g", "rack"), *VICTIMS, pod("p").priority(20), member),
        {"b-", "ba"},
        ("vb",),
    ),
    Case(
        "a group is evicted whole for a pod on any of its nodes",
        cluster(NODES, WHOLE_GROUP, *VICTIMS, pod("p").priority(20)),
        {"a", "b"},
        ("va", "vb"),
    ),
    Case(
        "a whole group is not evicted in part",
        cluster(NODES, WHOLE_GROUP, *VICTIMS, pod("p").priority(20)),
        set(),
        ("va",),
    ),
    Case(
        "several members on a node leave together",
        cluster(NODES, WHOLE_GROUP, VICTIMS[0].times(2), pod("p").priority(20)),
        set(),
        ("va-0",),
    ),
    Case(
        "one important member protects the whole group",
        cluster(NODES, WHOLE_GROUP, VICTIMS[0], VICTIMS[1].priority(20), pod("p").priority(20)),
        set(),
        ("va", "vb"),
    ),
    Case(
        "each member needs a preemptor of higher priority",
        cluster(
            NODES,
            WHOLE_GROUP,
            VICTIMS[0],
            VICTIMS[1].priority(15),
            [pod(f"p{k}").priority(k) for k in (10, 20)],
        ),
        combinations_of(["ab", "abx-"]),
        ("va", "vb"),
    ),
    Case(
        "terminating member leaves without its group",
        cluster(NODES, WHOLE_GROUP, VICTIMS[0].terminating(), VICTIMS[1], pod("p").priority(20)),
        {"a"},
        ("va",),
    ),
    Case(
        "an evicted group gains no member",
        cluster(NODES[:2], WHOLE_GROUP, *VICTIMS, pod("p").priority(20), member),
        {"a-", "b-"},
        ("va", "vb"),
    ),
    Case(
        "without its gate a group is evicted pod by pod",
        cluster(NODES, WHOLE_GROUP, *VICTIMS, pod("p").priority(20), gates="WorkloadAwarePreemption=false"),
        {"a"},
        ("va",),
    ),
    Case(
        "gang is ignored without the gate",
        cluster(NODES[:1], group("g", gang=2), member.times(2), gates="GangScheduling=false"),
        {"--", "a-", "-a", "aa"},
    ),
    Case(
        "topology key is ignored without the gate",
        cluster(
            NODES[:2], group("g", "rack"), member.times(2), gates="TopologyAwareWorkloadScheduling=false"
        ),
        combinations_of("**", "ab-"),
    ),
]


@pytest.mark.parametrize("engine", [by_rules, by_encoder])
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_rules_and_model_allow_same_group_placements(engine, case):
    assert engine(case) == case.allowed
