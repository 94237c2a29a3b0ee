"""DRATestPlugin: placements from the devices that satisfy the claims that a group shares."""

import pytest
from support.builders.core import group, pod
from support.builders.devices import (
    alternative,
    claim,
    device_class,
    devices,
    first_of,
    gpu,
    pod_with_claims,
    request,
    slice_,
    slice_on,
)
from support.runners.groups import GroupRound, profile, rack

DRA_PLUGIN = profile(
    placementPlugins=["PlacementBinPackingPlugin", "PlacementPodCountScorerPlugin", "DRATestPlugin"]
)


def fabric(name, *cards, nodes):
    """Return a slice of cards that all nodes of the rack `nodes` can access."""
    term = {"matchExpressions": [{"key": "rack", "operator": "In", "values": [nodes]}]}
    cards = [gpu(card, fabric=name) for card in cards]
    return slice_(name, *cards, nodeSelector={"nodeSelectorTerms": [term]})


#   r1: a b, three cards        r2: c d, four cards
NODES = [*rack("r1", ("a", 4), ("b", 4)), *rack("r2", ("c", 4), ("d", 4))]
CARDS = [
    device_class(),
    fabric("f1", "g0", "g1", "g2", nodes="r1"),
    fabric("f2", "g0", "g1", "g2", "g3", nodes="r2"),
]
FOUR_CARDS = claim("c", request("r", count=4), match="fabric")
TWO_CARDS = claim("c", request("r", count=2), match="fabric")
GANG = group("g", gang=2)


def members(*claims, count=2, cpu="2"):
    return [pod_with_claims(f"p{k}", *claims).member("g").req(cpu=cpu) for k in range(count)]


def placement_name(fabric_, *cards):
    return ",".join(f"gpu.example.com/{fabric_}/{card}" for card in cards)


F1 = placement_name("f1", "g0", "g1")
F2 = placement_name("f2", "g0", "g1")
ALL_OF_F2 = placement_name("f2", "g0", "g1", "g2", "g3")


@pytest.mark.parametrize(
    "objects, placements",
    [
        pytest.param(
            [GANG, TWO_CARDS, members("c")],
            {F1: ["a", "b"], F2: ["c", "d"]},
            id="one placement per set of devices",
        ),
        pytest.param(
            [GANG, FOUR_CARDS, members("c")], {ALL_OF_F2: ["c", "d"]}, id="only sets with enough devices"
        ),
        pytest.param(
            [group("g", "rack", gang=2), TWO_CARDS, members("c")],
            {f"r1/{F1}": ["a", "b"], f"r2/{F2}": ["c", "d"]},
            id="within each rack",
        ),
        pytest.param(
            [GANG, TWO_CARDS, pod_with_claims("p0", "c").member("g"), pod("p1").member("g")],
            {"": list("abcd")},
            id="a claim of one member is not shared",
        ),
        pytest.param([GANG, members(), TWO_CARDS], {"": list("abcd")}, id="no claims"),
        pytest.param(
            [GANG, claim("c", request("r"), has=[("r", "f1", "g2")], at="everywhere"), members("c")],
            {"": list("abcd")},
            id="allocated claim does not restrict placements",
        ),
        pytest.param(
            [GANG, claim("c", request("r", count=5)), members("c")],
            "cannot allocate all claims",
            id="no fabric has enough devices",
        ),
        pytest.param([GANG, members("c")], 'could not find ResourceClaim "default/c"', id="no such claim"),
        pytest.param(
            [GANG, claim("c", request("r")), claim("d", request("s")), members("c", "d")],
            {F1: ["a", "b"], F2: ["c", "d"]},
            id="two claims use different devices",
        ),
        pytest.param(
            [
                GANG,
                claim("c", first_of("r", alternative("many", count=4), alternative("few", count=2))),
                members("c"),
            ],
            {F1: ["a", "b"], ALL_OF_F2: ["c", "d"]},
            id="first available alternative on each node",
        ),
    ],
)
def test_shared_claims_generate_placements(objects, placements):
    assert GroupRound(NODES, CARDS, *objects, configuration=DRA_PLUGIN).placements() == placements


def test_local_devices_give_one_placement_per_node():
    local = [device_class(), slice_on("a", gpu("g0")), slice_on("c", gpu("g0"))]
    round_ = GroupRound(NODES, local, GANG, claim("c", request("r")), members("c"), configuration=DRA_PLUGIN)
    assert list(round_.placements().values()) == [["a"], ["c"]]


def test_node_with_invalid_pool_gives_no_placement():
    duplicated = [slice_on("a", gpu("g0"), name=name, of=2) for name in ("one", "two")]
    objects = [NODES, device_class(), duplicated, slice_on("c", gpu("g0")), GANG, claim("c", request("r"))]
    round_ = GroupRound(*objects, members("c"), configuration=DRA_PLUGIN, release="1.35")
    assert list(round_.placements().values()) == [["c"]]


def test_members_follow_their_devices():
    round_ = GroupRound(NODES, CARDS, GANG, FOUR_CARDS, members("c", cpu="3"), configuration=DRA_PLUGIN)
    assert round_.placed == {"p0": "c", "p1": "d"}
    allocation = round_.outcome.state.claims.allocations["default/c"]
    assert devices(allocation) == ["r=g0", "r=g1", "r=g2", "r=g3"]
    assert round_.outcome.state.claims.reserved["default/c"] == {0, 1}


def test_first_member_allocates_shared_claim():
    cycles = GroupRound(NODES, CARDS, GANG, FOUR_CARDS, members("c"), configuration=DRA_PLUGIN).trace
    assert ["allocations" in cycle for cycle in cycles.values()] == [True, False]


def test_a_fabric_whose_nodes_are_too_small_is_passed_over():
    """Without the plugin, the first member allocates from f1, where the second member does not fit."""
    running = [pod("x").req(cpu="3").on("b")]
    objects = [NODES, running, CARDS, GANG, TWO_CARDS, members("c", cpu="4")]
    assert GroupRound(*objects).placed == {}
    assert GroupRound(*objects, configuration=DRA_PLUGIN).placed == {"p0": "c", "p1": "d"}


def test_a_group_that_fails_takes_no_devices():
    round_ = GroupRound(NODES, CARDS, GANG, TWO_CARDS, members("c", cpu="5"), configuration=DRA_PLUGIN)
    assert round_.placed == {}
    assert round_.outcome.state.claims.allocations == {}
