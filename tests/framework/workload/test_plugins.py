"""Placement plugins: generating, pruning and scoring the placements of a group.

A *placement* is a candidate set of nodes for a group, such as one rack.

The *proposal* variant follows KEP-5732 as first proposed. It is the default of the 1.34 rounds used here
(`configuration=None`); `RULES_OF_1_37` selects the variant of kube-scheduler 1.37 instead.
"""

import pytest
from support.builders.core import group, node, pod
from support.builders.devices import (
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    pod_with_claims,
    request,
    slice_,
    slice_on,
)
from support.runners.groups import RULES_OF_1_37, GroupRound, rack

from kubestow.framework.workload.bin_packing import PlacementBinPacking
from kubestow.framework.workload.pod_count import PlacementPodCountScorer
from kubestow.framework.workload.prefilter import GroupCapacity, free_devices
from kubestow.framework.workload.scores import NodeResourcesFitOfPlacement, PodGroupPodsCount
from kubestow.models.kubernetes.config import CPU_AND_MEMORY

#   r1          r2       r3     lost
#   a 4  b 4    c 6      d 1    8 cpu, no rack
NODES = [
    *rack("r2", ("c", 6)),
    *rack("r1", ("a", 4), ("b", 4)),
    *rack("r3", ("d", 1)),
    node("lost", cpu="8"),
]
UNDECIDED = "cannot determine domain for already scheduled pods: "
TWO_CPU = pod("p").member("g").req(cpu="2")


@pytest.mark.parametrize(
    "objects, placements",
    [
        pytest.param([group("g")], {"": ["c", "a", "b", "d", "lost"]}, id="no key: the whole cluster"),
        pytest.param(
            [group("g", "rack")],
            {"r1": ["a", "b"], "r2": ["c"], "r3": ["d"]},
            id="one for each rack, by name",
        ),
        pytest.param(
            [group("g", "rack"), pod("r").member("g").on("b")],
            {"r1": ["a", "b"]},
            id="running member pins the domain",
        ),
        pytest.param(
            [group("g", "rack", "kubernetes.io/hostname")],
            {"r1/a": ["a"], "r1/b": ["b"], "r2/c": ["c"], "r3/d": ["d"]},
            id="second key subdivides domains",
        ),
        pytest.param(
            [group("g", "rack", "kubernetes.io/hostname"), pod("r").member("g").on("b")],
            {"r1/b": ["b"]},
            id="each key is pinned",
        ),
        pytest.param(
            [group("g", "rack"), pod("r").member("g").on("b"), pod("s").member("g").on("c")],
            UNDECIDED + "more than 1 domain found for pod group: r1, r2",
            id="two racks pin nothing",
        ),
        pytest.param(
            [group("g", "rack"), pod("r").member("g").on("lost")],
            UNDECIDED + "no topology domain found for pod default/r",
            id="member on node without the key",
        ),
        pytest.param(
            [group("g", "row")], "no placement: no node has the labels row", id="no node has the label"
        ),
    ],
)
@pytest.mark.parametrize("configuration", [None, RULES_OF_1_37], ids=["proposal", "1.37"])
def test_topology_keys_generate_placements(objects, placements, configuration):
    assert GroupRound(NODES, *objects, TWO_CPU, configuration=configuration).placements() == placements


def test_crossing_keys_omit_empty_placements():
    nodes = [
        node("a").label(rack="r1", power="p1"),
        node("b").label(rack="r1", power="p2"),
        node("c").label(rack="r2", power="p2"),
    ]
    candidates = GroupRound(nodes, group("g", "rack", "power"), TWO_CPU).placements()
    assert candidates == {"r1/p1": ["a"], "r1/p2": ["b"], "r2/p2": ["c"]}


class ScoredRound(GroupRound):
    """A round with one group, whose placements can be scored for a given assignment of members."""

    def score(self, make_scorer, **assignment):
        """Score each placement that contains the assignment; `p_0="a"` assigns pod p-0 to node a."""
        scorer = make_scorer(self.cluster)
        index, names = self.cluster.pod_index, self.cluster.node_index
        node_of = {index[f"default/{p.replace('_', '-')}"]: names[n] for p, n in assignment.items()}
        candidates = [self.everywhere()]
        for generator in self.variant.generators:
            candidates = generator.generate_placements(self.state, self.info, candidates)
        return {
            p.name: scorer.score_placement(self.state, self.info, p, node_of)
            for p in candidates
            if all(p.nodes[n] for n in node_of.values())
        }


def resources_fit_scorer(cluster):
    return NodeResourcesFitOfPlacement(cluster, CPU_AND_MEMORY)


RACKS = (NODES, group("g", "rack", gang=3), TWO_CPU.times(3))


@pytest.mark.parametrize(
    "scorer, in_r1, in_r2",
    [
        pytest.param(PlacementBinPacking, 75, 100, id="bin packing prefers the rack it fills"),
        pytest.param(PlacementPodCountScorer, 4, 3, id="pod count prefers the rack that fits a fourth pod"),
    ],
)
def test_proposal_scorers_score_utilisation_and_fitting_pods(scorer, in_r1, in_r2):
    """Rack r1 has 8 CPUs on two nodes and r2 has 6 on one. The three members request 2 each."""
    round_ = ScoredRound(*RACKS)
    assert round_.score(scorer, p_0="a", p_1="a", p_2="b") == {"r1": in_r1}
    assert round_.score(scorer, p_0="c", p_1="c", p_2="c") == {"r2": in_r2}


def test_1_37_scorers_score_utilisation_and_placed_members():
    """The members use 6 of 8 CPUs and GiB in r1, and 6 of 6 in r2. Counts are scaled to a maximum of 100."""
    nodes = [n.offer(memory="6Gi") for n in rack("r2", ("c", 6))] + [
        n.offer(memory="4Gi") for n in rack("r1", ("a", 4), ("b", 4))
    ]
    round_ = ScoredRound(nodes, group("g", "rack", gang=3), TWO_CPU.req(memory="2Gi").times(3))
    assert round_.score(resources_fit_scorer, p_0="a", p_1="a", p_2="b") == {"r1": 75}
    assert round_.score(resources_fit_scorer, p_0="c", p_1="c", p_2="c") == {"r2": 100}
    count = PodGroupPodsCount(round_.cluster)
    assert count.normalize_scores([3, 3]) == [100, 100]
    assert count.normalize_scores([3, 4, 1]) == [75, 100, 25]


def test_1_37_pod_count_includes_running_members():
    round_ = ScoredRound(NODES, group("g", "rack"), pod("r").member("g").on("a"), TWO_CPU.times(2))
    assert round_.score(PodGroupPodsCount, p_0="a") == {"r1": 2}


@pytest.mark.parametrize(
    "running, requests, share",
    [
        pytest.param([], {"cpu": "3"}, 50.0, id="one resource"),
        pytest.param([pod("x").req(cpu="3").on("c")], {"cpu": "3"}, 100.0, id="running pods count"),
        pytest.param([], {"cpu": "3", "memory": "8Gi"}, 75.0, id="mean of two resources"),
        pytest.param(
            [pod("x").req(memory="8Gi").on("c")], {"cpu": "3"}, 50.0, id="unrequested resource is ignored"
        ),
        pytest.param([pod("x").req(cpu="9").on("c")], {"cpu": "3"}, 100.0, id="capped at 100"),
        pytest.param([], {"cpu": "0"}, 0.0, id="zero request"),
        pytest.param([], {"example.com/gpu": "1"}, 0.0, id="resource that no node has"),
    ],
)
def test_bin_packing_score_is_mean_utilisation(running, requests, share):
    round_ = ScoredRound(
        rack("r2", ("c", 6)), group("g", "rack"), running, pod("p").member("g").req(requests)
    )
    assert round_.score(PlacementBinPacking, p="c") == {"r2": share}


@pytest.mark.parametrize(
    "extra, pods, count",
    [
        pytest.param({}, TWO_CPU, 1 + 3, id="limited by cpu"),
        pytest.param({}, TWO_CPU.req(memory="7Gi"), 1 + 1, id="limited by scarcest resource"),
        pytest.param({"pods": "1"}, TWO_CPU, 1 + 1, id="limited by pod slots"),
        pytest.param({}, TWO_CPU.select(rack="r2"), 1 + 0, id="only eligible nodes count"),
    ],
)
def test_pod_count_score_counts_pods_that_fit(extra, pods, count):
    """The score is the one assigned member, plus the further copies that fit on nodes that it may use."""
    nodes = [n.offer(extra) for n in rack("r1", ("a", 4), ("b", 4))]
    assert ScoredRound(nodes, group("g", "rack"), pods).score(PlacementPodCountScorer, p="a") == {"r1": count}


def test_pod_count_score_adds_copies_of_the_most_numerous_member():
    """The three assigned members use 2 + 1 + 1 of 8 CPUs, so four more copies of s fit."""
    small = pod("s").member("g").req(cpu="1").times(2)
    round_ = ScoredRound(rack("r1", ("a", 8)), group("g", "rack"), TWO_CPU.priority(5), small)
    assert round_.score(PlacementPodCountScorer, p="a", s_0="a", s_1="a") == {"r1": 3 + 4}


@pytest.mark.parametrize(
    "objects, needed, too_small",
    [
        pytest.param([TWO_CPU.times(3)], 3, [], id="both racks fit"),
        pytest.param([TWO_CPU.times(4)], 4, ["r2"], id="one rack cannot fit four pods"),
        pytest.param([TWO_CPU.times(4)], 0, [], id="no member is required"),
        pytest.param(
            [TWO_CPU.req(cpu="3").times(3)], 3, ["r1", "r2"], id="node by node: 3 cpu fit once into 4"
        ),
        pytest.param(
            [TWO_CPU.times(2), TWO_CPU.named("q").req(cpu="5")], 3, ["r1", "r2"], id="the sum is too much"
        ),
        pytest.param(
            [TWO_CPU.times(2), TWO_CPU.named("q").req(cpu="5")],
            2,
            [],
            id="only two of three pods are required",
        ),
        pytest.param(
            [TWO_CPU.times(3), pod("x").req(cpu="1").on("c")], 3, ["r2"], id="running pods use capacity"
        ),
        pytest.param(
            [TWO_CPU.select(hostname="c").times(2)], 2, ["r1"], id="only eligible nodes add capacity"
        ),
    ],
)
def test_prefilter_drops_placements_with_too_little_capacity(objects, needed, too_small):
    round_ = ScoredRound(rack("r1", ("a", 4), ("b", 4)), rack("r2", ("c", 6)), group("g", "rack"), objects)
    capacity = GroupCapacity(round_.cluster, round_.state, round_.info)
    candidates = [round_.everywhere()]
    for generator in round_.variant.generators:
        candidates = generator.generate_placements(round_.state, round_.info, candidates)
    assert [p.name for p in candidates if capacity.too_small(p, needed)] == too_small


DEVICES = [
    device_class(),
    slice_on("a", gpu("g0"), gpu("g1")),
    slice_on("b", gpu("g0")),
    slice_on("c", gpu("g0")),
    claim("busy", has=[("r", "a", "g0")], at="a", users=["x"]),
    *(claim(f"c{k}") for k in range(3)),
    claim("two", request("r", count=2)),
    claim("some", first_of("r", alternative("many", count=4), alternative("few", count=2))),
    claim("every", request("r", mode="All")),
    claim("watch", request("r", admin=True)),
]


def users(*claims):
    return [pod_with_claims(f"p{k}", *names).member("g") for k, names in enumerate(claims)]


@pytest.mark.parametrize(
    "members, needed, too_small",
    [
        pytest.param(users(["c0"], ["c1"]), 2, ["r2"], id="a device each: three are free, two in r1"),
        pytest.param(users(["c0"], ["c1"], ["c2"]), 3, ["r1", "r2"], id="no rack has three free devices"),
        pytest.param(users(["two"]), 1, ["r1", "r2"], id="two devices on one node"),
        pytest.param(users(["some"]), 1, ["r1", "r2"], id="smallest alternative counts"),
        pytest.param(users(["every"]), 1, [], id="mode All needs at least one device"),
        pytest.param(users(["watch"], ["watch"]), 2, [], id="adminAccess consumes no device"),
        pytest.param(users(["c0"], ["c0"]), 2, [], id="shared claim is not counted per member"),
        pytest.param(users(["c0"], []), 2, [], id="one member needs no device"),
        pytest.param(users(["c0"], ["missing"]), 2, [], id="a claim is missing"),
        pytest.param(users(["busy"], ["c1"]), 2, [], id="one claim is already allocated"),
    ],
)
def test_prefilter_drops_placements_with_too_few_devices(members, needed, too_small):
    round_ = ScoredRound(NODES[:3], DEVICES, group("g", "rack"), members)
    capacity = GroupCapacity(round_.cluster, round_.state, round_.info)
    (candidates,) = [
        g.generate_placements(round_.state, round_.info, [round_.everywhere()])
        for g in round_.variant.generators
    ]
    assert [p.name for p in candidates if capacity.too_small(p, needed)] == too_small


def test_devices_that_several_nodes_reach_count_everywhere():
    wide = slice_("wide", gpu("g0"), gpu("g1"), allNodes=True)
    round_ = ScoredRound(
        NODES[:3], device_class(), wide, [claim(f"c{k}") for k in range(3)], group("g"), users(["c0"])
    )
    assert free_devices(round_.cluster, round_.state).tolist() == [2, 2, 2]


def test_devices_that_may_be_shared_give_no_bound():
    shared = slice_on("a", gpu("g0", shared=True))
    round_ = ScoredRound(NODES[:3], device_class(), shared, claim("c0"), group("g"), users(["c0"]))
    assert free_devices(round_.cluster, round_.state) is None
