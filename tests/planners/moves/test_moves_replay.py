"""The replay of moves accepts valid sequences and reports each kind of error."""

import pytest
from support.builders.core import budget, group, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on, template
from support.builders.movable_pods import move_cluster_of, parse_steps

from kubestow.models.moves import MoveStep
from kubestow.outcomes.replay import ReplayFailure
from kubestow.planners.moves.replay import replay

V = pod("v").label(app="web").owned().req(cpu="2").on("a")
W = V.named("w").on("b")
DB = pod("x").label(app="db").owned().on("a")
ROUND = (
    node("a"),
    node("b"),
    node("c", cpu="2"),
    V,
    W,
    pod("alone").req(cpu="1").on("a"),
    budget("web", allowed=1, app="web"),
)

GOOD = {
    "nothing moves": "",
    "one pod moves": "mark v, leave v, bind v' b",
    "one after the other": "mark v, leave v, bind v' b, mark w, leave w, bind w' a",
    "replacement moves again": "mark v, leave v, bind v' b, mark v', leave v', bind v' c",
    "uncordoned node accepts pods": "cordon b, uncordon b, mark v, leave v, bind v' b",
}

BAD = {
    "a pod is lost": ("mark v, leave v", "default/v is evicted but never rescheduled"),
    "marked but never removed": ("mark v", "default/v is marked for eviction but never removed"),
    "gone unmarked": ("leave v", "step 0 removes default/v before it is marked"),
    "marked twice": ("mark v, mark v", "step 1 marks default/v, which is already terminating"),
    "gone already": ("mark v, leave v, mark v", "step 2 marks default/v, which is not running"),
    "bound before it left": (
        "mark v, bind v' b",
        "step 1 binds default/v-moved to b, which replaces no evicted pod",
    ),
    "bound twice": ("mark v, leave v, bind v' b, bind v' c", "step 3 binds default/v-moved to c, which repl"),
    "bound to its original node": (
        "mark v, leave v, bind v' a",
        "step 2 binds default/v-moved to a, which default/v",
    ),
    "no room": (
        "mark v, leave v, bind v' c, mark w, leave w, bind w' c",
        "step 5 binds default/w-moved to c: NodeResourcesFit: Insufficient cpu",
    ),
    "budget exceeded": (
        "mark v, leave v, mark w, leave w, bind v' b, bind w' a",
        "step 2 marks default/w while budget default/web, which allows 1, has none left",
    ),
    "mark consumes the budget": ("mark v, mark w", "step 1 marks default/w while budget"),
    "a pod that may not move": ("mark alone", "step 0 marks default/alone, which may not move: it has no"),
    "a cordoned node": (
        "cordon b, mark v, leave v, bind v' b",
        "step 3 binds default/v-moved to b, which is not accepting",
    ),
    "uncordoning an uncordoned node": ("uncordon b", "step 0 uncordons b, which is not cordoned"),
    "unknown pod": ("mark z", "step 0 names an unknown pod or node"),
    "unknown node": ("mark v, leave v, bind v' z", "step 2 names an unknown pod or node"),
}


@pytest.mark.parametrize("text", GOOD.values(), ids=GOOD)
def test_valid_moves_replay(text):
    replay(move_cluster_of(*ROUND), parse_steps(text))


@pytest.mark.parametrize("text, error", BAD.values(), ids=BAD)
def test_invalid_moves_fail_replay(text, error):
    with pytest.raises(ReplayFailure) as caught:
        replay(move_cluster_of(*ROUND), parse_steps(text))
    assert f"the moves fail their replay: {error}" in str(caught.value)


@pytest.mark.parametrize(
    "step",
    [
        MoveStep(),
        MoveStep(mark="default/v", leave="default/v"),
        MoveStep(bind="default/v-moved"),
        MoveStep(mark="default/v", node="b"),
    ],
)
def test_step_needs_exactly_one_action(step):
    with pytest.raises(ReplayFailure, match="step 0 must specify exactly one action"):
        replay(move_cluster_of(*ROUND), [step])


def test_replay_returns_final_placement():
    move_cluster = move_cluster_of(*ROUND)
    end = replay(move_cluster, parse_steps("mark v, leave v, bind v' b"))
    index = move_cluster.cluster.pod_index
    assert end.node_of[index["default/v"]] == -1
    assert end.node_of[index["default/v-moved"]] == move_cluster.cluster.node_index["b"]


def test_terminating_pod_leaves_unmarked_and_is_not_replaced():
    full = (node("a"), node("b"), V.req(cpu="3"), pod("t").req(cpu="3").on("b").terminating())
    replay(move_cluster_of(*full), parse_steps("leave t, mark v, leave v, bind v' b"))
    with pytest.raises(ReplayFailure, match="Insufficient cpu"):
        replay(move_cluster_of(*full), parse_steps("mark v, leave v, bind v' b"))
    with pytest.raises(ReplayFailure, match="step 1 removes default/t before it is marked"):
        replay(move_cluster_of(*full), parse_steps("leave t, leave t"))


def test_initially_cordoned_node_rejects_binding():
    with pytest.raises(ReplayFailure, match="to b, which is not accepting pods"):
        replay(move_cluster_of(*ROUND), parse_steps("mark v, leave v, bind v' b"), closed=["b"])


def test_always_allow_evicts_unhealthy_pod_despite_pdb():
    def checked(**spec):
        web = budget("web", allowed=0, app="web").build()
        web = web.model_copy(update={"spec": web.spec.model_copy(update=spec)})
        broken = V.condition("Ready", "False")
        return replay(
            move_cluster_of(node("a"), node("b"), broken, web), parse_steps("mark v, leave v, bind v' b")
        )

    with pytest.raises(ReplayFailure, match="has none left"):
        checked()
    checked(unhealthy_pod_eviction_policy="AlwaysAllow")


def test_a_member_stays_in_the_rack_of_its_group():
    racks = (node("a").label(rack="1"), node("b").label(rack="1"), node("c").label(rack="2"))
    members = (V.member("g"), W.member("g"))
    move_cluster = move_cluster_of(*racks, group("g", "rack", gang=2), *members)
    replay(move_cluster, parse_steps("mark v, leave v, bind v' b"))
    with pytest.raises(ReplayFailure, match="to c, where its pod group's constraints reject it"):
        replay(move_cluster, parse_steps("mark v, leave v, bind v' c"))


def test_moved_pod_gets_devices_on_target():
    pod_claim = claim("p-gpu", owner="p", has=[("r", "a", "g")], at="a", users=["p"])
    move_cluster = move_cluster_of(
        *(node("a"), node("b"), node("c"), device_class(), template("t"), pod_claim),
        *(slice_on("a", gpu("g")), slice_on("b", gpu("g"))),
        pod_with_claims("p", made=[("e", "p-gpu")]).owned().on("a"),
    )
    end = replay(move_cluster, parse_steps("mark p, leave p, bind p' b"))
    assert set(end.claims.allocations) == {"default/p-moved-e"}
    with pytest.raises(ReplayFailure, match="to c: DynamicResources"):
        replay(move_cluster, parse_steps("mark p, leave p, bind p' c"))
