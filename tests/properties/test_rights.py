"""The optimum's extra rights are reported, and `--rights kube-scheduler` removes exactly those."""

from dataclasses import replace

import pytest
import yaml
from click.testing import CliRunner
from support.assertions.plans import OPTIONS, solve_and_replay
from support.builders.core import cluster, group, manifest, node, pod
from support.generators.device_shares import gpu_node, pod_with_share, round_of, running_share
from support.paths import ROOT
from support.runners.rendering import rendered

import kubestow as ks
from kubestow.cli import main
from kubestow.comparison.harm.extra_rights import relying_pods
from kubestow.framework.definitions import rights
from kubestow.framework.definitions.releases import RELEASES
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.planners.check.plans import check_plan
from kubestow.reports.rounds.comparison import comparison_report
from kubestow.solver.api import solve, solve_round

HELD = EvictionLimits(rights="kube-scheduler")
FULL_NODE = (node("n", cpu="4").label(rack="r"), pod("old").req(cpu="4").on("n"))


def gang(*keys, priority=10):
    member = pod("member").req(cpu="2").priority(10).member("train")
    return cluster(*FULL_NODE, group("train", *keys, gang=2, priority=priority), member.times(2))


def full_card(*more, cpu="8"):
    holder = running_share("old", "n", "g0", "1000", cpu="2")
    return round_of(gpu_node("n", "1000", cpu=cpu), holder, pod_with_share("new", "500", priority=10), *more)


ROUNDS = {
    rights.FOR_GROUP: gang(),
    rights.FOR_TOPOLOGY_GROUP: gang("rack"),
    rights.FOR_DEVICE: full_card(),
    rights.OF_TERMINATING: cluster(
        node("n", cpu="4"),
        pod("old").req(cpu="4").priority(10).on("n").terminating(),
        pod("new").req(cpu="1"),
    ),
    rights.BESIDE_AFFINITY: cluster(
        *FULL_NODE,
        pod("cache").label(app="cache").on("n"),
        pod("new").req(cpu="1").priority(10).affinity("rack", {"app": "cache"}),
    ),
    rights.BEYOND_NEED: cluster(
        node("n", cpu="4"),
        pod("old").req(cpu="3").on("n"),
        pod("small").req(cpu="1").priority(10),
        pod("polite").req(cpu="3").priority(10).never().created(1),
        pod("other").req(cpu="9").priority(10),
    ),
}


@pytest.mark.parametrize("release", [KubeVersion.V1_35, KubeVersion.V1_36, KubeVersion.V1_37], ids=str)
@pytest.mark.parametrize("right", ROUNDS, ids=lambda right: right.name)
def test_greedy_and_the_held_optimum_lack_the_rights_in_the_table(right, release):
    snapshot = replace(ROUNDS[right], kube_version=release)
    cycle = RELEASES[release].workload_cycle
    if right is rights.FOR_TOPOLOGY_GROUP and cycle in rights.FOR_GROUP.lacked_by:
        right = rights.FOR_GROUP
    solved = solve_round(snapshot, OPTIONS)
    optimal, greedy = solve_and_replay(replace(snapshot, limits=HELD))
    is_lacked = cycle in right.lacked_by
    assert len(optimal.placed()) == len(greedy.placed())
    assert (len(solved.plan.placed()) > len(greedy.placed())) == is_lacked
    assert set(relying_pods(solved.cluster, solved.outcome).values()) == ({right} if is_lacked else set())


def test_member_above_its_groups_priority_does_not_preempt_in_1_36():
    snapshot = gang(priority=0)
    solved = solve_round(snapshot, OPTIONS)
    assert set(relying_pods(solved.cluster, solved.outcome).values()) == {rights.FOR_MEMBER}
    assert [plan.placed() for plan in solve_and_replay(replace(snapshot, limits=HELD))] == [{}, {}]


def test_small_preemptor_cannot_evict_for_a_pod_that_needs_the_device():
    snapshot = full_card([pod("small").req(cpu="1").priority(10)])
    optimal, _ = solve_and_replay(replace(snapshot, limits=HELD))
    assert list(optimal.placed()) == ["default/small"]
    limits = replace(HELD, disruption="any")
    forged = solve(snapshot, OPTIONS).model_copy(update={"limits": limits.document()})
    findings = check_plan(replace(snapshot, limits=limits), forged)
    assert "kube-scheduler could make these preemptions" in [
        each.claim for each in findings if each.holds is False
    ]


def test_later_pod_may_take_the_device_of_anothers_victim():
    snapshot = full_card([pod("large").req(cpu="3").priority(10)], cpu="4")
    optimal, greedy = solve_and_replay(replace(snapshot, limits=HELD))
    assert greedy.stats.admissible
    assert len(optimal.placed()) == len(greedy.placed()) == 2


def test_compare_and_explain_name_the_right_as_the_cause():
    snapshot = full_card([pod("huge").req(cpu="64")])
    compared = ks.compare(snapshot, work_limit=1)
    text = " ".join(rendered(comparison_report(compared.comparison)).split())
    assert "Under kube-scheduler's preemption rules (same-rules), no better plan than greedy's was" in text
    assert "1 pod relies on evictions that kube-scheduler would not make" in text
    assert "kube-scheduler's order" not in text
    cause = "can fit by a preemption, but kube-scheduler does not preempt to free a device"
    assert cause in text
    assert cause in [each["text"] for each in ks.pending(snapshot).to_dict()["causes"]]
    assert any(
        "does not preempt to free a device" in note for note in ks.why(snapshot, "new").to_dict()["notes"]
    )
    assert ks.check(compared).holds


def test_held_comparison_records_its_rights_and_passes_check():
    compared = ks.compare(full_card(), limits=HELD, work_limit=1)
    document = compared.to_dict()["optimal"]
    assert document["limits"]["rights"] == "kube-scheduler"
    assert (compared.first_difference, "extraRights" in document) == (None, False)
    assert ks.check(compared).holds


def test_unknown_rights_are_refused():
    with pytest.raises(ks.KubestowError, match="not one of full, kube-scheduler"):
        EvictionLimits(rights="all")


def test_manual_lists_every_right_with_its_action_and_source():
    rows = [line.split(" | ") for line in (ROOT / "docs/model.md").read_text().splitlines()]
    listed = {row[0].strip("| `"): (row[1], row[3].removesuffix(" |")) for row in rows if len(row) == 4}
    assert all(listed[name] == (right.action, right.source) for name, right in rights.RIGHTS.items())


@pytest.mark.slow
def test_study_variant_holds_the_optimum_and_the_default_gets_a_note():
    variants = [{"name": "full"}, {"name": "held", "rights": "kube-scheduler"}]
    studied = ks.Study([full_card()], schedulers=["optimal"], variants=variants, work_limit=1).run()
    rows = studied.runs().query("tier == 'scheduled[priority=10]'").set_index("variant")
    assert rows.value.to_dict() == {"full": 1, "held": 0}
    assert "preemptions that kube-scheduler does not make" in rows.notes["full"]


@pytest.mark.slow
@pytest.mark.parametrize("setting, n_placed", [("full", 1), ("kube-scheduler", 0)])
def test_suite_records_the_optimum_under_its_rights(tmp_path, setting, n_placed):
    (tmp_path / "round.yaml").write_text(manifest(full_card()))
    (tmp_path / "suite.yaml").write_text(f"rights: {setting}\nworkLimit: 1\ninstances: [round.yaml]\n")
    assert CliRunner().invoke(main, ["regress", "run", str(tmp_path), "--update"]).exit_code == 0
    [record] = yaml.safe_load((tmp_path / "best-known.yaml").read_text())["instances"].values()
    assert record["optimal"][0]["value"] == n_placed
    assert ("rights kube-scheduler" in record["rules"]) == (setting != "full")
