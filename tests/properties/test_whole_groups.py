"""Groups that are evicted whole or not at all (KEP-5710, disruptionMode)."""

from dataclasses import dataclass, replace

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS, check_optimal, check_same, solve_and_replay
from support.assertions.tampering import with_steps
from support.builders.combined_rounds import side_by_side
from support.builders.core import budget, cluster, composite, group, node, pod
from support.generators.variants import without_default_limits
from support.generators.whole_groups import (
    tiny_whole_trees,
    tiny_wholes,
    tiny_wholes_in_trees,
)
from support.runners.decomposition import ALWAYS_SPLIT, NEVER_SPLIT, components_of, solve_in_components
from support.sweeps import few_or_all

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.composites import composites
from kubestow.framework.rules.groups import groups
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.plan import Step
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.measures.group_rules import partly_evicted
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.solver.api import solve, solve_greedy


@pytest.mark.parametrize("seed", range(few_or_all(20, 60)))
@pytest.mark.parametrize("generator", [tiny_wholes, tiny_wholes_in_trees, tiny_whole_trees])
@retry_until_applicable
def test_greedy_of_1_37_evicts_no_part_of_a_group(generator, seed):
    snapshot = replace(generator(seed), kube_version=KubeVersion.V1_37)
    index = build_cluster(snapshot)
    evicted = [index.pod_index[item.pod] for item in solve_greedy(snapshot).evictions]
    require(evicted)
    assert partly_evicted(index, evicted) == []


@pytest.mark.slow
def test_generated_rounds_often_evict_composite_groups():
    """Optimal plans evict composite groups across child groups and nodes, and greedy evicts members too."""
    counts = {
        "whole": 0,
        "several groups": 0,
        "of several nodes": 0,
        "for a pod elsewhere": 0,
        "greedy evicts a member": 0,
    }
    for seed in range(60):
        optimal, greedy = solve_and_replay(tiny_whole_trees(seed))
        index = build_cluster(tiny_whole_trees(seed))
        scheduling_groups = {info.key: info.pod.spec.scheduling_group for info in index.pods}
        all_composites = {item for root in composites(index) for item in root.composites_in_subtree()}
        member_keys = {index.pods[i].key for item in all_composites for i in item.evicted_together}
        group_evictions = [e for e in optimal.evictions if e.pod in member_keys]
        counts["whole"] += bool(group_evictions)
        counts["several groups"] += (
            len({scheduling_groups[e.pod].pod_group_name for e in group_evictions}) > 1
        )
        counts["of several nodes"] += len({e.node for e in group_evictions}) > 1
        counts["for a pod elsewhere"] += any(optimal.placed()[e.preemptor] != e.node for e in group_evictions)
        counts["greedy evicts a member"] += any(e.pod in member_keys for e in greedy.evictions)
    assert min(counts.values()) >= 2, counts


@pytest.mark.slow
def test_generated_rounds_often_evict_groups_with_siblings():
    """Optimal plans evict whole groups that have siblings, sometimes for a sibling."""
    counts = {"whole": 0, "for a sibling": 0}
    for seed in range(80):
        optimal = solve(tiny_wholes_in_trees(seed), OPTIONS)
        index = build_cluster(tiny_wholes_in_trees(seed))
        whole_groups = {
            index.pods[i].key: g
            for g in groups(index)
            if len(g.evicted_together) > 1
            for i in g.evicted_together
        }
        siblings = {index.pods[i].key for g in groups(index) if g.parent for i in g.pending}
        group_evictions = [e for e in optimal.evictions if e.pod in whole_groups]
        counts["whole"] += bool(group_evictions)
        counts["for a sibling"] += any(e.preemptor in siblings for e in group_evictions)
    assert min(counts.values()) >= 2, counts


@pytest.mark.slow
def test_generated_rounds_often_evict_whole_groups():
    """Optimal plans evict whole groups: across nodes, for a pod on another node, and violating a PDB."""
    counts = {
        "whole": 0,
        "of several nodes": 0,
        "for a pod elsewhere": 0,
        "against a budget": 0,
        "greedy is inadmissible": 0,
    }
    for seed in range(60):
        optimal, greedy = solve_and_replay(without_default_limits(tiny_wholes(seed)), OPTIONS)
        if not optimal.stats.admissible:
            continue
        index = build_cluster(tiny_wholes(seed))
        member_keys = {index.pods[i].key for g in groups(index) for i in g.evicted_together}
        group_evictions = [e for e in optimal.evictions if e.pod in member_keys]
        counts["whole"] += bool(group_evictions)
        counts["of several nodes"] += len({e.node for e in group_evictions}) > 1
        counts["for a pod elsewhere"] += any(optimal.placed()[e.preemptor] != e.node for e in group_evictions)
        counts["against a budget"] += any(e.violates for e in group_evictions)
        counts["greedy is inadmissible"] += not greedy.stats.admissible
    assert min(counts.values()) >= 2, counts


@pytest.mark.parametrize("seed", range(few_or_all(15, 40)))
def test_decomposition_of_combined_rounds_keeps_optimum(seed):
    snapshot = side_by_side(tiny_wholes(2 * seed), tiny_wholes(2 * seed + 1), name=f"wholes-{seed}")
    unsplit, split = solve_in_components(snapshot, NEVER_SPLIT), solve_in_components(snapshot, ALWAYS_SPLIT)
    check_same(snapshot, unsplit, split)


@pytest.mark.parametrize("seed", range(1000, 1000 + few_or_all(15, 40)))
def test_decomposition_of_single_round_keeps_optimum(seed):
    snapshot = tiny_wholes(seed)
    check_same(
        snapshot, solve_in_components(snapshot, NEVER_SPLIT), solve_in_components(snapshot, ALWAYS_SPLIT)
    )


@dataclass(frozen=True)
class Row:
    """A round with its best plan's victims and number of placed pods. Greedy's outcome is no better."""

    name: str
    snapshot: Snapshot
    evicted: set[str]
    placed: int

    def title(self):
        """Name the row in pytest's output."""
        return self.name


A, B, C = (node(n, cpu="2") for n in "abc")
WHOLE_GROUP = group("g", gang=1, disruptionMode="PodGroup")
MEMBER = pod("m").req(cpu="2").priority(0).started(5).member("g")
URGENT = pod("u").req(cpu="2").priority(10)
MEMBERS = [MEMBER.named("ma").on("a"), MEMBER.named("mb").on("b")]
GANG = [group("j", gang=2), pod("j").req(cpu="2").priority(10).member("j").times(2)]

TREE = [
    composite("top", gang=2, disruptionMode="all"),
    *(group(name, gang=1, parent="top") for name in ("g", "h")),
]
IN_TREE = [MEMBERS[0], MEMBERS[1].member("h")]

EVICTION_STEPS = {
    name: [Step(mark=f"default/{name}"), Step(leave=f"default/{name}")] for name in ("ma", "mb")
}

ROWS = [
    Row(
        "one pod leaves rather than a group of two",
        cluster(A, B, C, WHOLE_GROUP, MEMBERS, pod("v").req(cpu="2").priority(0).on("c"), URGENT),
        {"v"},
        1,
    ),
    Row(
        "a gang that needs both nodes evicts both members",
        cluster(A, B, WHOLE_GROUP, MEMBERS, GANG),
        {"ma", "mb"},
        2,
    ),
    Row(
        "a group is evicted for two pods, sparing a pod of higher priority",
        cluster(A, B, C, WHOLE_GROUP, MEMBERS, pod("v").priority(5).req(cpu="2").on("c"), URGENT.times(2)),
        {"ma", "mb"},
        2,
    ),
    Row(
        "a member that cannot be evicted protects the others",
        cluster(
            A, B, WHOLE_GROUP, MEMBERS[0], MEMBERS[1].priority(10), pod("v").req(cpu="2").on("c"), C, URGENT
        ),
        {"v"},
        1,
    ),
    Row(
        "a member on an unknown node is ignored",
        cluster(A, WHOLE_GROUP, MEMBERS, URGENT),
        {"ma"},
        1,
    ),
    Row(
        "a composite pod group is evicted with all its children",
        cluster(A, B, TREE, IN_TREE, URGENT, release="1.37"),
        {"ma", "mb"},
        1,
    ),
    Row(
        "one pod leaves rather than a composite pod group",
        cluster(A, B, C, TREE, IN_TREE, pod("v").req(cpu="2").priority(0).on("c"), URGENT, release="1.37"),
        {"v"},
        1,
    ),
    Row(
        "a member that cannot be evicted protects the sibling group",
        cluster(A, B, TREE, IN_TREE[0], IN_TREE[1].priority(10), URGENT, release="1.37"),
        set(),
        0,
    ),
    Row(
        "a new member of one group protects the other",
        cluster(A, B, C, TREE, IN_TREE, pod("n").req(cpu="2").priority(0).member("h"), release="1.37"),
        set(),
        1,
    ),
    Row(
        "a terminating member leaves alone, at no cost",
        cluster(A, B, WHOLE_GROUP, MEMBERS[0].terminating(), MEMBERS[1], URGENT),
        set(),
        1,
    ),
    Row(
        "budgets count every member that leaves",
        cluster(
            [A, B, C, node("d", cpu="2"), WHOLE_GROUP],
            [item.label(app="x") for item in MEMBERS],
            budget("b", {"app": "x"}, allowed=1),
            [pod(f"v{k}").label(app="y").req(cpu="1").priority(0).on("ccdd"[k]) for k in range(4)],
            GANG,
        ),
        {"v0", "v1", "v2", "v3"},
        2,
    ),
    Row(
        "the group is evicted if the PDB allows all its members",
        cluster(
            [A, B, C, node("d", cpu="2"), WHOLE_GROUP],
            [item.label(app="x") for item in MEMBERS],
            budget("b", {"app": "x"}, allowed=2),
            [pod(f"v{k}").label(app="y").req(cpu="1").priority(0).on("ccdd"[k]) for k in range(4)],
            GANG,
        ),
        {"ma", "mb"},
        2,
    ),
]


@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_whole_group_round_has_expected_victims(row):
    optimal, _ = check_optimal(row.snapshot)
    assert optimal.stats.admissible
    assert {e.pod.split("/")[1] for e in optimal.evictions} == row.evicted
    assert len(optimal.placed()) == row.placed


def test_partial_eviction_is_returned_only_if_it_beats_every_plan():
    """kube-scheduler evicts one of two members where a plan would have to evict both."""
    optimal, greedy = check_optimal(cluster(A, B, WHOLE_GROUP, MEMBERS, URGENT))
    assert not optimal.stats.admissible
    assert len(optimal.evictions) == len(greedy.evictions) == 1


@pytest.mark.parametrize(
    "forged_steps, message",
    [
        pytest.param(
            [*EVICTION_STEPS["ma"], Step(bind="default/u", node="a")],
            "the plan is not admissible: pod group default/g must be evicted as a whole: "
            "default/ma is evicted but default/mb is not",
            id="a part of a group leaves",
        ),
        pytest.param(
            [
                *EVICTION_STEPS["ma"],
                *EVICTION_STEPS["mb"],
                Step(bind="default/u", node="a"),
                Step(bind="default/m", node="b"),
            ],
            "the plan is not admissible: default/m is placed, and its pod group default/g is evicted",
            id="a group is evicted and gains a member",
        ),
        pytest.param(
            [*EVICTION_STEPS["ma"], *EVICTION_STEPS["mb"], Step(bind="default/u", node="c")],
            "the plan is not admissible: default/ma is evicted but no preemptor is placed on its node",
            id="a group is evicted without a preemptor",
        ),
        # These steps are valid, but `with_steps` leaves the plan's `bindings` and `evictions` as they were.
        pytest.param(
            [*EVICTION_STEPS["ma"], *EVICTION_STEPS["mb"], Step(bind="default/u", node="a")],
            "the plan contradicts itself: ",
            id="valid steps contradict the rest of the plan",
        ),
    ],
)
def test_replay_rejects_invalid_group_eviction(forged_steps, message):
    snapshot = cluster(A, B, C, WHOLE_GROUP, MEMBERS, URGENT, MEMBER)
    index = build_cluster(snapshot)
    plan = solve(snapshot, OPTIONS)
    replay(index, plan)
    with pytest.raises(ReplayFailure) as failure:
        replay(index, with_steps(*forged_steps)(plan))
    assert message in str(failure.value)


def test_whole_group_couples_nodes_of_its_members():
    """Two pinned pods are independent, unless a group that is evicted whole runs on both nodes."""
    pinned = [URGENT.named(f"u{n}").nodes("hostname", "In", n) for n in "ab"]
    evicted_singly = group("g", gang=1, disruptionMode="Pod")
    assert len(components_of(cluster(A, B, evicted_singly, MEMBERS, pinned))) == 2
    assert len(components_of(cluster(A, B, WHOLE_GROUP, MEMBERS, pinned))) == 1
