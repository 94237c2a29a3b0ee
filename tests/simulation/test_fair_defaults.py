"""Schedulers react equally fast, plan only after a change, and are ranked by a named measure."""

import json
import random
import subprocess
import sys

import pytest
from support.builders.scenarios import summary_of, table, write_scenario
from support.sweeps import seeds

import kubestow as ks

pytestmark = pytest.mark.slow

POLICIES = """
import signal
import kubestow as ks

def first_fit(snapshot):
    view = ks.RoundView(snapshot)
    for pod in view.queue:
        if nodes := view.feasible(pod):
            view.bind(pod, nodes[0])
    return view.placements

def greedy(snapshot):
    return ks.greedy(snapshot)

def slow(snapshot):  # takes a third of its time limit off the timer, which must be set anew for each round
    left, _ = signal.getitimer(signal.ITIMER_REAL)
    assert left > 2400
    signal.setitimer(signal.ITIMER_REAL, left - 1200)
    return first_fit(snapshot)

def stuck(snapshot):
    signal.raise_signal(signal.SIGALRM)  # as the timer does

def shortest_first(snapshot):
    view = ks.RoundView(snapshot)
    [node] = view.nodes
    for pod in reversed(view.pending):
        if node.pods and node.pods[0].labels["kind"] == "long" != pod.labels["kind"]:
            view.evict(node.pods[0])
        if view.feasible(pod):
            view.bind(pod, node)
    return view.placements
"""


def trace(folder, *rows, nodes=1, scheduler=None, **options):
    """Write a scenario with the default delays. A row is `arrival,duration,cpu,count,kind`."""
    (folder / "jobs.csv").write_text("\n".join(["arrival,duration,cpu,count,label.kind", *rows]))
    event = {"at": 0, "jobs": {"file": "jobs.csv", **options}}
    return write_scenario(folder, event, nodes=nodes, scheduler=scheduler or {}, pace={})


def study(folder, scenario, *schedulers, **fields):
    (folder / "policies.py").write_text(POLICIES)
    document = {"instances": [scenario], "schedulers": ["greedy", *schedulers], "workLimit": 1, **fields}
    (folder / "study.json").write_text(json.dumps(document))
    return str(folder / "study.json")


def kubestow(*arguments):
    command = [sys.executable, "-m", "kubestow", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def report(folder, file, *options):
    kubestow("study", file, "--into", folder / "results", "--workers", 1, "--quiet")
    return kubestow("study-report", folder / "results", *options)


def first_in_first_out(snapshot):
    view = ks.RoundView(snapshot)
    for pod in view.pending:
        if not (nodes := view.feasible(pod)):
            break
        view.bind(pod, nodes[0])
    return view.placements


def test_greedy_as_a_function_gives_each_job_the_times_of_greedy(tmp_path):
    rows = ["0,50,2,1,a", "0,70,2,1,a", "0,40,4,1,a", "5,30,4,2,a", "20,25,3,1,a", "33.0005,9,1,1,a"]
    result = ks.simulate(trace(tmp_path, *rows, nodes=2), scheduler={"greedy": "greedy", "own": ks.greedy})
    jobs = result.jobs()
    greedy, own = (list(jobs[jobs["scheduler"] == name]["startSeconds"]) for name in ("greedy", "own"))
    assert greedy[:2] == [0.001, 0.002]
    assert max(greedy) > 60
    assert own == greedy


@pytest.mark.parametrize("seed", seeds(2, 24))
def test_greedy_as_a_function_ties_with_greedy_after_long_waits(tmp_path, seed):
    rng = random.Random(seed)
    rows = [
        f"{rng.uniform(0, 900):.2f},{rng.uniform(200, 9000):.2f},{rng.randint(2, 4)},{rng.randint(1, 2)},a"
        for _ in range(10)
    ]
    path = trace(tmp_path, *rows, nodes=2, scheduler={"cycle": ["1ms", "0s"][seed % 2]})
    greedy, own = (ks.simulate(path, scheduler=each).jobs()["startSeconds"] for each in ("greedy", ks.greedy))
    assert list(own) == list(greedy)


def crowded_trace(folder, seed, *, digits, gang_size=1, top_priority=0, grace=0):
    """Write twelve jobs for two nodes, whose times are minutes with so many decimal `digits`."""
    rng = random.Random(seed)
    rows = [
        f"{60 * round(rng.uniform(0, 10), digits):.2f},{60 * round(rng.uniform(1, 8), digits):.2f},"
        f"{rng.randint(1, 4)},{rng.randint(1, gang_size)},{rng.randint(0, top_priority)}"
        for _ in range(12)
    ]
    text = "\n".join(["arrival,duration,cpu,count,priority", *rows])
    event = table(folder, text, pod={"spec": {"terminationGracePeriodSeconds": grace}})
    return write_scenario(folder, event, nodes=2, scheduler={}, pace={})


def check_tie(path):
    greedy, own = (ks.simulate(path, scheduler=each).jobs() for each in ("greedy", ks.greedy))
    assert own.drop(columns="scheduler").to_csv() == greedy.drop(columns="scheduler").to_csv()


# Not a sweep: a few seeds have overlapping preemptions on one node, which need not tie.
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"digits": 0, "gang_size": 2}, id="close-changes"),
        pytest.param({"digits": 3, "top_priority": 2}, id="preemption"),
        pytest.param({"digits": 0, "top_priority": 2}, id="both"),
        pytest.param({"digits": 3, "top_priority": 2, "grace": 30}, id="grace-period"),
    ],
)
def test_greedy_as_a_function_ties_with_greedy_in_a_crowded_cluster(tmp_path, options, seed):
    check_tie(crowded_trace(tmp_path, seed, **options))


def test_a_pod_that_backs_off_is_overtaken_unless_the_policy_prevents_it(tmp_path):
    event = table(tmp_path, "arrival,duration,cpu,priority\n0,60,4,9\n10,60,4,0\n60.5,60,4,5")
    path = write_scenario(tmp_path, event, scheduler={}, pace={})
    check_tie(path)
    schedulers = ks.greedy, "optimal", first_in_first_out
    starts = [ks.simulate(path, scheduler=each).jobs()["startSeconds"] for each in schedulers]
    assert [low < high for _, low, high in starts] == [True, False, False]


# When the first job ends, the flush has moved the second behind the third.
OVERTAKING = ("0,400,4,1,a", "10,50,4,1,a", "200,90,4,1,a")


@pytest.mark.parametrize("scheduler, order", [("greedy", [0, 2, 1]), (first_in_first_out, [0, 1, 2])])
def test_pending_stays_oldest_first_when_the_queue_does_not(tmp_path, scheduler, order):
    jobs = ks.simulate(trace(tmp_path, *OVERTAKING), scheduler=scheduler).jobs()
    assert list(jobs["startSeconds"].argsort()) == order


def test_a_scheduler_ties_with_itself_through_every_interface(tmp_path):
    trace(tmp_path, *OVERTAKING, jitter="5s")
    script = """
import json, sys
pods = [item for item in json.load(sys.stdin)["items"] if item["kind"] == "Pod"]
print("pod,node")
if not any(pod["spec"].get("nodeName") for pod in pods):
    first = min(pods, key=lambda pod: int(pod["metadata"]["annotations"]["simulate.kubestow/queue-position"]))
    print(first["metadata"]["name"] + ",n-0")
"""
    schedulers = [
        "optimal",
        {"name": "mapping", "python": "policies:first_fit"},
        {"name": "plan", "python": "policies:greedy"},
        {"name": "command", "command": [sys.executable, "-c", script]},
    ]
    file = study(tmp_path, {"scenario": "s.yaml", "seeds": 2}, *schedulers)
    matchups = json.loads(report(tmp_path, file, "-o", "json"))["matchups"]
    assert [(each["wins"], each["ties"], each["losses"]) for each in matchups] == [(0, 2, 0)] * 10


@pytest.mark.parametrize("scheduler", ["optimal", first_in_first_out])
def test_an_interval_delays_rounds_to_its_multiples(tmp_path, scheduler):
    path = trace(tmp_path, "0,5,1,1,a", "11,5,1,1,a", scheduler={"optimal": {"every": "5s"}})
    assert list(ks.simulate(path, scheduler=scheduler).jobs()["startSeconds"]) == [0, 15]


@pytest.mark.parametrize("settings", [{}, {"optimal": {"every": "5s"}}])
@pytest.mark.parametrize("scheduler", ["optimal", first_in_first_out])
def test_a_longer_wait_causes_no_more_rounds(tmp_path, scheduler, settings):
    rounds = [
        summary_of(
            trace(tmp_path, f"0,{wait},3,1,a", "10,60,4,1,a", "20,60,1,1,a", scheduler=settings), scheduler
        )
        for wait in (3000, 30_000_000)
    ]
    assert rounds[0]["rounds"] == rounds[1]["rounds"] < 15
    assert rounds[1]["jobs"]["completed"] == 3


@pytest.mark.parametrize("run_time", [10, 2500, 9000])
def test_a_policy_is_woken_when_it_asks(tmp_path, run_time):
    calls = []

    def after_two_hours(snapshot):
        view = ks.RoundView(snapshot)
        [pod] = view.pending
        calls.append((snapshot.now - pod.manifest.metadata.creation_timestamp).total_seconds())
        if calls[-1] < 7200:
            view.wake_after(7200 - calls[-1])
        else:
            view.bind(pod, view.nodes[0])
        return view.placements

    jobs = ks.simulate(trace(tmp_path, f"0,{run_time},1,1,a"), scheduler=after_two_hours).jobs()
    assert list(jobs["endSeconds"]) == [7201 + run_time]
    assert list(jobs["startSeconds"]) == [7200]
    assert calls == [0.001, 7200]


@pytest.mark.parametrize("seconds", [600, 1e15])
def test_a_policy_that_only_sets_timers_is_stopped_with_a_note(tmp_path, monkeypatch, seconds):
    def never(snapshot):
        view = ks.RoundView(snapshot)
        view.wake_after(seconds)
        return view.placements

    monkeypatch.setattr("kubestow.simulation.run_length._MAX_EXTENSIONS", 3)
    result = ks.simulate(trace(tmp_path, "0,10,1,1,a"), scheduler=never)
    assert "set duration to run it longer" in json.dumps(result.to_dict())


def test_a_run_without_a_duration_waits_for_an_ordered_node(tmp_path):
    group = {"name": "new", "template": {"allocatable": {"cpu": "8"}}, "provisioning": "2h"}
    event = table(tmp_path, "arrival,duration,cpu\n0,10,8")
    path = write_scenario(tmp_path, event, autoscaler={"groups": [group]})
    assert summary_of(path)["jobs"]["completed"] == 1


def test_a_run_without_a_duration_waits_for_a_resubmission(tmp_path):
    event = table(tmp_path, "arrival,duration,cpu,priority\n0,10,4,0\n5,10,4,9")
    assert summary_of(write_scenario(tmp_path, event, pace={"resubmit": "2h"}))["jobs"]["completed"] == 2


@pytest.mark.parametrize("seconds", [0, -1, float("nan"), float("inf"), "5s", True])
def test_wake_after_refuses_anything_but_positive_seconds(seconds):
    with pytest.raises(ks.KubestowError, match="wake_after: must be a positive number"):
        ks.RoundView(ks.cluster(ks.node("n", cpu="1"))).wake_after(seconds)


def test_the_summary_counts_the_proven_rounds_of_the_solver_only(tmp_path):
    result = ks.simulate(
        trace(tmp_path, "0,5,1,1,a", "11,5,1,1,a"), scheduler=["optimal", first_in_first_out]
    )
    runs = result.to_dict()["runs"]
    assert runs["optimal"]["provenRounds"] == runs["optimal"]["rounds"] == 2
    assert "provenRounds" not in runs["first_in_first_out"]
    assert "2 of 2 rounds proven" in str(result)


def test_utilisation_starts_with_the_first_job(tmp_path):
    path = trace(tmp_path, "900000,3600,4,1,a", "900100,3600,4,1,a", origin="zero")
    assert summary_of(path)["jobs"]["utilisation"]["cpu"] == pytest.approx(1, abs=0.001)


def test_the_headline_names_its_measure_and_follows_the_tier(tmp_path):
    rows = ["0,10000,4,1,long", "200,60,4,1,short"]
    trace(tmp_path, *rows, scheduler={"preemptEqualPriority": True}, onEviction="resume")
    file = study(tmp_path, {"scenario": "s.yaml"}, {"name": "own", "python": "policies:shortest_first"})
    default = " ".join(report(tmp_path, file).split())
    assert "own against greedy wins 0, ties 0 and loses 1 (p = 1.000) by evicted;" in default
    selected = " ".join(
        kubestow("study-report", tmp_path / "results", "--tier", "completionMeanSeconds").split()
    )
    assert "own against greedy wins 1, ties 0 and loses 0 (p = 1.000) by completionMeanSeconds;" in selected


def test_a_timeout_limits_each_round_and_not_the_simulation(tmp_path):
    trace(tmp_path, *(f"{10 * k},5,1,1,a" for k in range(4)))
    schedulers = [{"name": name, "python": f"policies:{name}", "timeout": 3600} for name in ("slow", "stuck")]
    file = study(tmp_path, {"scenario": "s.yaml"}, *schedulers)
    [failed] = json.loads(report(tmp_path, file, "-o", "json"))["failed"]
    assert failed["scheduler"] == "stuck"
    assert "a round timed out after 3600 s" in failed["error"]
