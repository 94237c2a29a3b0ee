"""The built-in queueing policies, against their textbook definitions and on Kubernetes' rules."""

import json
import random

import pytest

import kubestow as ks
from kubestow.comparison.given import score_given
from kubestow.instances import catalogue
from kubestow.instances.inputs.placements import returned_placements
from kubestow.planners.policies.baselines import BASELINES
from kubestow.solver.options import SolveOptions


@pytest.fixture
def starts(tmp_path):
    """Return when jobs start, given as `arrival,duration,count` on nodes that hold one pod each."""

    def run(scheduler, rows, nodes=({"count": 4},), **settings):
        lines = "".join(f"j{k},1,{row}\n" for k, row in enumerate(rows))
        (tmp_path / "jobs.csv").write_text("name,cpu,arrival,duration,count\n" + lines)
        scenario = {
            "cluster": {"nodes": [{"allocatable": {"cpu": "1"}, **each} for each in nodes]},
            "scheduler": {"optimal": {"every": "1s"}},
            "pace": {"start": "0s"},
            "events": [{"at": "0s", "jobs": {"file": "jobs.csv", **settings}}],
        }
        file, log = tmp_path / "scenario.json", tmp_path / "log"
        file.write_text(json.dumps(scenario))
        ks.simulate(file, scheduler=scheduler, log=log)
        events = map(json.loads, log.read_text().splitlines())
        times = {e["pod"].split("-")[0]: e["t"] for e in events if e["event"] == "PodBound"}
        return [times.get(f"default/j{k}") for k in range(len(rows))]

    return run


def textbook_starts(policy, jobs, capacity):
    """Schedule `(arrival, duration, size)` on a pool of processors, second by second."""
    started = {}

    def free(time):
        return capacity - sum(jobs[k][2] for k, start in started.items() if start + jobs[k][1] > time)

    for now in range(1000):
        queue = [k for k, job in enumerate(jobs) if job[0] <= now and k not in started]
        if policy.startswith("shortest"):
            queue.sort(key=lambda k: jobs[k][1])
        shadow, reserved = None, 0
        for k in queue:
            _, duration, size = jobs[k]
            if size <= free(now):
                if shadow is None or now + duration <= shadow or size <= free(shadow) - reserved:
                    started[k] = now
            elif policy == "fifo":
                break
            elif policy.endswith("backfill") and shadow is None:
                shadow, reserved = next(time for time in range(now, 1000) if free(time) >= size), size
    return [started[k] for k in range(len(jobs))]


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("policy", BASELINES)
def test_policy_agrees_with_its_definition(starts, policy, seed):
    draw = random.Random(seed)
    jobs = [(3 * k, draw.randint(2, 40), draw.choice((1, 1, 2, 3, 5))) for k in range(12)]
    rows = [",".join(map(str, job)) for job in jobs]
    assert starts(policy, rows, [{"count": 6}]) == textbook_starts(policy, jobs, 6)


@pytest.mark.parametrize(
    "policy, expected",
    [
        ("fifo", [0, 0, 30, 30, 40]),
        ("shortest-first", [0, 0, 50, 3, 30]),
        ("easy-backfill", [0, 0, 30, 3, 40]),
        ("shortest-backfill", [0, 0, 30, 3, 40]),
    ],
)
def test_gang_waits_for_a_whole_rack(starts, policy, expected):
    racks = [{"count": 6, "topology": {"rack": 3}}]
    rows = ["0,30,2", "0,50,2", "2,10,3", "3,100,1", "4,100,2"]
    assert starts(policy, rows, racks, topologyKey="rack") == expected


@pytest.mark.parametrize("policy", BASELINES)
def test_job_that_can_never_start_blocks_no_other(starts, policy):
    tainted = {"count": 2, "name": "tainted", "taints": [{"key": "a", "effect": "NoSchedule"}]}
    assert starts(policy, ["0,10,3", "1,10,2", "2,10,1"], [{"count": 2}, tainted]) == [None, 1, 11]


@pytest.mark.slow
@pytest.mark.parametrize("name", catalogue.names())
def test_started_jobs_break_no_rule_of_a_bundled_round(name):
    snapshot = ks.load(name).snapshot
    placements = returned_placements(snapshot, name, BASELINES["easy-backfill"](snapshot))
    solved = score_given(snapshot, placements, SolveOptions())
    assert solved.outcome.admissible
    assert not solved.plan.evictions
