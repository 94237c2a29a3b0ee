"""The variants of the workload cycle and their plugin interfaces."""

from random import Random

import numpy as np
import pytest
from support.applicable import require, retry_until_applicable
from support.builders.core import cluster, group, node, pod
from support.paths import ROOT
from support.runners.groups import RULES_OF_1_37, GroupRound, profile, rack

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.definitions import names
from kubestow.framework.definitions.status import SUCCESS, Code, Status
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.workload.attempt import try_placement
from kubestow.framework.workload.cycle import schedule_group
from kubestow.framework.workload.interfaces import PlacementGenerator, PlacementScorer, PlacementState
from kubestow.framework.workload.placement import Placement
from kubestow.framework.workload.proposal import Proposal
from kubestow.framework.workload.v1_37 import V1_37
from kubestow.framework.workload.variant_selection import variant_for
from kubestow.instances.manifests import parse_snapshot
from kubestow.models.errors import KubestowError
from kubestow.outcomes.measures.group_rules import group_violation_messages


def test_the_proposal_is_the_default():
    round_ = GroupRound(node("a"), group("g", gang=1), pod("p").member("g"))
    assert isinstance(round_.variant, Proposal)
    assert [
        p.name for p in (*round_.variant.generators, *round_.variant.states, *round_.variant.scorers)
    ] == [
        names.TOPOLOGY_PLACEMENT,
        names.PLACEMENT_BIN_PACKING,
        names.PLACEMENT_POD_COUNT_SCORER,
    ]


def test_profile_selects_current_variant():
    round_ = GroupRound(node("a"), group("g", gang=1), pod("p").member("g"), configuration=RULES_OF_1_37)
    assert isinstance(round_.variant, V1_37)
    assert [p.name for p in (*round_.variant.generators, *round_.variant.scorers)] == [
        names.TOPOLOGY_PLACEMENT_GENERATOR,
        names.NODE_RESOURCES_FIT,
        names.POD_GROUP_PODS_COUNT,
    ]


def test_each_scheduler_uses_variant_of_its_profile():
    two_profiles = {
        "profiles": [{"schedulerName": "old"}, {"schedulerName": "new", **RULES_OF_1_37["profiles"][0]}]
    }
    pods = [pod("p").member("g").scheduler("old"), pod("q").member("h").scheduler("new")]
    round_ = GroupRound(node("a"), group("g"), group("h"), pods, configuration=two_profiles)
    # The proposal leaves the basic policy to the usual cycle, the current form does not.
    assert ["podGroup" in cycle for cycle in round_.trace.values()] == [False, True]


@pytest.mark.parametrize(
    "fields, field_pattern",
    [
        ("profiles: [{pluginConfig: [{name: GangScheduling, args: {workloadCycle: New}}]}]", "workloadCycle"),
        (
            "profiles: [{pluginConfig: [{name: GangScheduling, args: {placementPlugins: [Mine]}}]}]",
            r"placementPlugins\[0\]",
        ),
        ("percentageOfPlacementsToScore: 101", "percentageOfPlacementsToScore"),
        ("profiles: [{percentageOfPlacementsToScore: -1}]", r"profiles\[0\].percentageOfPlacementsToScore"),
    ],
)
def test_invalid_variant_configuration_raises(fields, field_pattern):
    text = f"apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n{fields}\n"
    with pytest.raises(KubestowError, match=f"KubeSchedulerConfiguration.*{field_pattern}"):
        parse_snapshot([("file.yaml", text.encode())], name="file.yaml")


# -- how many placements are scored --


@pytest.mark.parametrize(
    "global_percentage, profile_percentage, racks, nodes, expected",
    [
        pytest.param(0, None, 10, 1, 10, id="default scores all placements of a small cluster"),
        pytest.param(0, None, 10, 500, 10, id="default scores all placements of a large cluster"),
        pytest.param(50, None, 10, 1, 5, id="as configured"),
        pytest.param(50, 20, 10, 1, 2, id="profile overrides the percentage"),
        pytest.param(50, 0, 10, 250, 10, id="profile value 0 selects the default"),
        pytest.param(3, None, 10, 1, 1, id="at least one"),
        pytest.param(100, None, 10, 250, 10, id="all"),
    ],
)
def test_percentage_limits_scored_placements(global_percentage, profile_percentage, racks, nodes, expected):
    configuration = {
        "percentageOfPlacementsToScore": global_percentage,
        "profiles": [{**RULES_OF_1_37["profiles"][0], "percentageOfPlacementsToScore": profile_percentage}],
    }
    round_ = GroupRound(node("a"), group("g", gang=1), pod("p").member("g"), configuration=configuration)
    placements = [Placement(str(k), np.ones(nodes, dtype=bool)) for k in range(racks)]
    assert round_.variant.placements_to_score(placements) == expected


def test_the_search_ends_with_enough_feasible_placements():
    """Placements are tried by name: r1 does not fit, r2 ends the search, and r3 would score higher."""
    racks = [*rack("r1", ("a", 1)), *rack("r2", ("b", 8)), *rack("r3", ("c", 2))]
    objects = [racks, group("g", "rack", gang=1), pod("p").member("g").req(cpu="2")]
    one_placement = {**RULES_OF_1_37, "percentageOfPlacementsToScore": 34}
    assert GroupRound(*objects, configuration=one_placement).placed == {"p": "b"}
    assert GroupRound(*objects, configuration=RULES_OF_1_37).placed == {"p": "c"}


# -- custom plugins --


class Log:
    """What was called, in order."""

    def __init__(self):
        self.lines = []


def plugins(log, *, refused=()):
    class OddNodes(PlacementGenerator):
        name = "OddNodes"

        def generate_placements(self, state, info, parents):
            log.lines.append(f"generate {len(parents)}")
            return [
                Placement(f"{parent.name}/{odd}", parent.nodes & (self.parity == odd))
                for parent in parents
                for odd in (0, 1)
            ]

        @property
        def parity(self):
            return np.arange(self.cluster.n_nodes) % 2

    class RecordingState(PlacementState):
        name = "Assumes"

        def assume_placement(self, state, info, placement):
            log.lines.append(f"assume {placement.name}")
            if placement.name in refused:
                return Status(Code.UNSCHEDULABLE, self.name, ("not there",))
            return SUCCESS

        def revert_placement(self, state, info, placement):
            log.lines.append(f"revert {placement.name}")
            return SUCCESS

    class LastDigitScorer(PlacementScorer):
        name = "Last"
        weight = 3

        def score_placement(self, state, info, placement, assignment):
            log.lines.append(f"score {placement.name} {len(assignment)}")
            return float(placement.name[-1])

    return OddNodes, RecordingState, LastDigitScorer


def with_plugins(round_, log, **options):
    generator, state, scorer = (make(round_.cluster) for make in plugins(log, **options))
    variant = Proposal(round_.cluster, [generator, state, scorer])
    round_.cluster.caches[variant_for] = {"default-scheduler": variant}
    return variant


def test_placement_plugins_are_called_in_phase_order():
    log = Log()
    round_ = GroupRound(node("a"), node("b"), group("g", gang=2), pod("p").member("g").times(2))
    with_plugins(round_, log)
    cycle = round_.cycle()
    assert cycle.attempt.placement.name == "/1"
    assert [line for line in log.lines if not line.startswith("score")] == [
        "generate 1",
        "assume /0",
        "revert /0",
        "assume /1",
        "revert /1",
    ]
    assert {"score /0 2", "score /1 2"} <= set(log.lines)


def test_placement_that_cannot_be_assumed_is_skipped():
    log = Log()
    round_ = GroupRound(node("a"), node("b"), group("g", gang=2), pod("p").member("g").times(2))
    with_plugins(round_, log, refused=["/1"])
    assert round_.cycle().attempt.placement.name == "/0"
    assert "revert /1" not in log.lines


def test_group_cycle_does_not_modify_state():
    round_ = GroupRound(rack("r1", ("a", 4)), group("g", "rack", gang=2), pod("p").member("g").times(2))
    before = round_.state.version, round_.state.node_of.tolist()
    assert round_.cycle().placed
    assert (round_.state.version, round_.state.node_of.tolist()) == before


# -- properties --


def random_round(seed):
    """Racks of unequal nodes, some in use, and groups of members that may differ."""
    rng = Random(seed)
    racks = [
        node(f"n{k}", cpu=str(rng.randint(1, 6)), memory=f"{rng.randint(2, 8)}Gi").label(
            {} if rng.random() < 0.1 else {"rack": f"r{rng.randint(1, 3)}"}
        )
        for k in range(rng.randint(2, 6))
    ]
    objects = list(racks)
    for k in range(rng.randint(1, 3)):
        name, size = f"g{k}", rng.randint(1, 5)
        keys = ["rack"] if rng.random() < 0.7 else []
        gang = rng.randint(1, size) if rng.random() < 0.7 else None
        desired = rng.randint(1, 6) if gang is None and rng.random() < 0.5 else None
        objects.append(group(name, *keys, gang=gang, desired=desired))
        for j in range(size):
            member = pod(f"{name}-{j}").member(name).req(cpu=str(rng.randint(1, 2)), memory="1Gi")
            if rng.random() < 0.15:
                member = member.on(rng.choice(racks).doc["metadata"]["name"])
            if rng.random() < 0.2:
                member = member.priority(5)
            objects.append(member.created(rng.randint(1, 9)))
    objects += [pod(f"lone-{k}").req(cpu="1").created(rng.randint(1, 9)) for k in range(rng.randint(0, 3))]
    objects += [pod(f"low-{k}").req(cpu="2").priority(-1).on("n0") for k in range(rng.randint(0, 2))]
    return objects


@pytest.mark.parametrize("configuration", [None, RULES_OF_1_37], ids=["proposal", "current"])
@pytest.mark.parametrize("seed", range(60))
@retry_until_applicable
def test_greedy_respects_group_rules(seed, configuration):
    cluster_index = build_cluster(cluster(*random_round(seed), configuration=configuration))
    outcome = run_to_quiescence(cluster_index)
    evicted = [victim for victim, _, _ in outcome.victims]
    require(set(evicted) <= set(cluster_index.bound))
    assert list(group_violation_messages(cluster_index, outcome.node_of_new, evicted)) == []


@pytest.mark.parametrize("seed", range(60))
@retry_until_applicable
def test_pruning_keeps_best_placement(seed):
    """The cycle chooses the same placement as trying every one without pruning."""
    round_ = GroupRound(*random_round(seed))
    cluster_index, state, pdb_tracker = round_.cluster, round_.state, PdbTracker(round_.cluster)
    constrained = [
        pod_group
        for pod_group in round_.groups
        if pod_group.waiting_reason is None and pod_group.pending and pod_group.is_constrained
    ]
    compared = 0
    for pod_group in constrained:
        cycle = schedule_group(cluster_index, state, pod_group, pdb_tracker)
        placements = [round_.everywhere()]
        for generator in cycle.variant.generators:
            placements = generator.generate_placements(state, cycle.info, placements)
        if isinstance(placements, Status):
            assert not cycle.placed
            continue
        attempts = [
            try_placement(cycle.variant, state.copy(), cycle.info, p, pdb_tracker) for p in placements
        ]
        feasible = [t for t in attempts if not t.rejection_reason]
        assert cycle.placed == bool(feasible)
        if feasible:
            best = cycle.variant.choose(state, cycle.info, feasible)
            assert (cycle.attempt.placement.name, cycle.attempt.assignment) == (
                best.placement.name,
                best.assignment,
            )
            compared += 1
    require(compared)


def test_variant_is_cached_per_profile():
    round_ = GroupRound(node("a"), group("g", gang=1), pod("p").member("g"), configuration=profile())
    assert round_.variant is round_.variant


def test_the_configuration_in_the_documentation_is_accepted():
    page = (ROOT / "docs/reference/groups.md").read_text()
    text = page.partition("```yaml\n")[2].partition("```")[0]
    configuration = parse_snapshot([("groups.md", text.encode())], name="groups.md").configuration
    assert configuration.percentage_of_placements_to_score == 50
    assert configuration.profiles[0].args(names.GANG_SCHEDULING).workload_cycle == "Current"
