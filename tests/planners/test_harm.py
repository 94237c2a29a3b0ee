"""Every command that shows preemptions reports their harm, and a plan spares gangs if that costs nothing."""

from dataclasses import replace

import pytest
from support.builders.cascade import CASCADE
from support.builders.core import cluster, group, manifest, node, pod
from support.docs.manual import run

import kubestow as ks
from kubestow.models.eviction_limits import EvictionLimits, PodSelector

URGENT = pod("urgent").req(cpu="4").priority(100)
TRAIN = (
    group("train", gang=2),
    *(node(name, cpu="4") for name in "ab"),
    *(pod(f"train-{name}").req(cpu="4").member("train").on(name) for name in "ab"),
)
BROKEN_GANG = cluster(*TRAIN, URGENT)
COMMANDS = {
    "solve": lambda snapshot: ks.solve(snapshot, work_limit=1),
    "greedy": ks.greedy,
    "compare": lambda snapshot: ks.compare(snapshot, work_limit=1),
    "trace": ks.trace,
    "explain": lambda snapshot: ks.explain(snapshot, "urgent"),
    "why": lambda snapshot: ks.why(snapshot, "urgent", workers=1),
    "pending": ks.pending,
    "suggest": lambda snapshot: ks.suggest(snapshot, "urgent", workers=1),
}


def text_of(result):
    return " ".join(str(result).split())


def notes_of(result):
    return "\n".join(result.to_dict().get("notes", ()))


@pytest.mark.parametrize("command", COMMANDS)
def test_command_reports_a_gang_below_its_min_count(command):
    assert "running gangs below their minCount: default/train (1 of 2)" in notes_of(
        COMMANDS[command](BROKEN_GANG)
    )


@pytest.mark.parametrize("command", COMMANDS)
def test_command_reports_a_victim_that_preempts_in_turn(command):
    assert "default/cache would preempt default/batch in turn" in notes_of(COMMANDS[command](CASCADE))


def test_fit_reports_a_gang_below_its_min_count():
    assert "below their minCount" in notes_of(ks.fit(cluster(*TRAIN), URGENT, evict=True, most=1, workers=1))


@pytest.mark.parametrize("n_other_nodes", [0, pytest.param(3_100, marks=pytest.mark.slow)])
def test_plan_of_equal_tiers_spares_the_gang_that_greedy_breaks(n_other_nodes):
    full = [
        each
        for k in range(n_other_nodes)
        for each in (node(f"x{k}", cpu="4"), pod(f"x{k}").req(cpu="4").priority(1).on(f"x{k}"))
    ]
    snapshot = cluster(*TRAIN, node("c", cpu="4"), pod("lone").req(cpu="4").on("c"), *full, URGENT)
    comparison = ks.compare(snapshot, work_limit=20).comparison
    assert [each.pod for each in comparison.greedy.evictions] == ["default/train-a"]
    assert [each.pod for each in comparison.optimal.evictions] == ["default/lone"]
    assert comparison.first_difference is None


@pytest.mark.parametrize("command", ["solve", "compare"])
def test_fewer_running_pods_and_gpus_than_under_greedy_are_reported_with_the_deciding_tier(command):
    gpu = {"example.com/gpu": "1"}
    snapshot = cluster(
        node("a", cpu="4").label(size="large").offer({"example.com/gpu": "4"}),
        *(pod(f"old-{k}").req(gpu, cpu="1").on("a") for k in range(4)),
        group("train", "size", gang=1, priority=10),
        pod("member").req(cpu="4").priority(10).member("train"),
    )
    result = COMMANDS[command](snapshot)
    gain = "in order to do better in scheduled pods of priority 10 (1 against 0)"
    assert f"(example.com/gpu: 0 against 4), {gain}" in notes_of(result)
    option = "(forbid with --max-evictions 0)"
    subject = {
        "solve": "Gain over kube-scheduler: schedules 1 more pod of priority 10. Cost",
        "compare": "Cost, compared with greedy",
    }[command]
    assert f"{subject}: 4 more evictions {option}; 3 fewer running pods {option}." in text_of(result)
    assert "Cost" not in text_of(COMMANDS[command](replace(snapshot, limits=EvictionLimits(evictions=0))))


@pytest.mark.parametrize("command", ["solve", "compare"])
def test_fewer_running_pods_that_no_option_forbids_have_their_reason(command):
    snapshot = cluster(
        node("a", cpu="4"),
        node("b", cpu="3", memory="1Gi"),
        pod("first").req(cpu="3").priority(10),
        pod("second").req(cpu="4").priority(10),
        *(pod(f"small-{k}").req(cpu="1") for k in range(3)),
    )
    assert "2 fewer running pods (to schedule more important pods)" in text_of(COMMANDS[command](snapshot))


@pytest.mark.parametrize("command", ["solve", "compare"])
def test_gang_that_greedy_keeps_is_a_loss_in_the_verdict_with_its_option(command):
    snapshot = cluster(
        group("train", gang=2),
        *(node(name, cpu="4").label(rack=name) for name in "ab"),
        *(pod(f"train-{name}").req(cpu="4").label(app="train").member("train").on(name) for name in "ab"),
        group("urgent", "rack", gang=1, priority=10),
        pod("member").req(cpu="4").priority(10).member("urgent"),
    )
    text = text_of(COMMANDS[command](snapshot))
    assert "; 1 more broken gang (protect with --never-evict)." in text
    assert "Break (1 running gang) default/train 1 pod left, minCount 2" in text
    limits = EvictionLimits(never=(PodSelector("app=train"),))
    assert "gang" not in text_of(COMMANDS[command](replace(snapshot, limits=limits)))


@pytest.mark.parametrize("command", ["solve", "compare"])
@pytest.mark.parametrize("options, has_note", [("", False), ("-o name", True), ("-v", True)])
def test_note_on_a_broken_gang_does_not_repeat_the_report(command, options, has_note, tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(manifest(BROKEN_GANG))
    result = run(f"kubestow {command} {file} --work-limit 1 {options}")
    assert ("below their minCount" in result.stderr) == has_note
    assert has_note or "default/train   1 pod left, minCount 2" in result.stdout


def test_gang_that_greedy_breaks_too_is_counted_but_is_no_loss():
    assert "1 gang broken" in text_of(ks.greedy(BROKEN_GANG))
    text = text_of(COMMANDS["compare"](BROKEN_GANG))
    assert "running gangs broken 1 1" in text
    assert "Worse" not in text
