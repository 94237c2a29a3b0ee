"""Random arrivals: independent streams, distributions of run times, and agreement with queueing theory."""

from dataclasses import replace
from math import exp, factorial, log
from statistics import fmean, stdev

import pytest
from support.builders.scenarios import stream, table, write_scenario

from kubestow.instances.scenarios.loader import load_scenario
from kubestow.instances.scenarios.streams import with_load
from kubestow.models.inputs.placements import Placements
from kubestow.models.inputs.scenario import SECOND
from kubestow.planners.simulate.scenarios import simulation_of
from kubestow.simulation.job_statistics import job_statistics


def world_after(scenario, scheduler="greedy", **changes):
    simulation = simulation_of(replace(scenario, **changes), scheduler)
    simulation.run()
    return simulation.world


def arrivals(scenario, scheduler="greedy", **changes):
    return {(job.arrival, job.duration) for job in world_after(scenario, scheduler, **changes).jobs.records}


def load(folder, *events, duration=20, **fields):
    return load_scenario(write_scenario(folder, *events, duration=duration, **fields))


def test_equal_streams_are_independent_and_keep_each_others_pods(tmp_path):
    one, two = (load(tmp_path, *[stream("web", 1, 20, "0")] * n) for n in (1, 2))
    assert arrivals(one) < arrivals(two)
    world = world_after(two)
    assert len(arrivals(two)) == len(world.jobs.records) == len(world.record.waits)


def test_neighbouring_seeds_share_no_stream(tmp_path):
    second = stream("web", 1, 20)
    second["arrivals"]["seed"] = 1
    scenario = load(tmp_path, stream("web", 1, 20), second)
    assert not arrivals(scenario, seed=0) & arrivals(scenario, seed=1)


def test_adding_a_stream_before_another_does_not_change_it(tmp_path):
    web = stream("web", 1, 20)
    assert arrivals(load(tmp_path, web)) < arrivals(load(tmp_path, stream("batch", 1, 20), web))


def test_loads_share_no_draws(tmp_path):
    scenario = load(tmp_path, stream("web", 1, 20, runsFor=5))
    run_times = [{time for _, time in arrivals(each)} for each in (scenario, with_load(scenario, 1.01))]
    assert not run_times[0] & run_times[1]


def test_schedulers_and_clusters_get_the_same_jobs(tmp_path):
    web = stream("web", 0.5, 10, "4", runsFor=5)
    expected = arrivals(load(tmp_path, web))
    assert expected
    assert arrivals(load(tmp_path, web), lambda snapshot: Placements("idle", {})) == expected
    assert arrivals(load(tmp_path, web, nodes=3)) == expected


def test_load_compresses_a_table_and_shortens_its_run(tmp_path):
    event = table(tmp_path, "arrival,duration\n0,5\n100,5\n")
    scenario = load_scenario(write_scenario(tmp_path, event, load=2))
    assert arrivals(with_load(scenario, 2)) == {(0, 5 * SECOND), (25 * SECOND, 5 * SECOND)}
    assert world_after(with_load(scenario, 0.25)).jobs.records[-1].is_completed


def test_random_gangs_stay_in_one_rack(tmp_path):
    gangs = stream("gang", 2, 3, "4", count=2, topologyKey="rack")
    jobs = [job for job in world_after(load(tmp_path, gangs, nodes=6, racks=3)).jobs.records if job.is_placed]
    assert [job.size for job in jobs] == [2, 2]  # a third would need both racks


@pytest.mark.slow
def test_lognormal_run_times_have_the_given_mean_and_sigma(tmp_path):
    jobs = stream("web", 1, 2000, "0", runsFor=10, distribution="lognormal", sigma=0.5)
    times = [time / SECOND for _, time in arrivals(load(tmp_path, jobs, duration=2000))]
    assert fmean(times) == pytest.approx(10, rel=0.04)
    assert stdev(map(log, times)) == pytest.approx(0.5, rel=0.05)


def test_single_server_follows_lindleys_recursion(tmp_path):
    world = world_after(
        load(tmp_path, stream("job", 0.08, 1000, "4", runsFor=10, distribution="fixed"), duration=2000)
    )
    free_at, waits = 0, []
    for job in world.jobs.records:
        waits.append(max(0, free_at - job.arrival))
        free_at = job.arrival + waits[-1] + job.duration
    assert sum(job.wait for job in world.jobs.records) == sum(waits) > 0


def erlang_c_wait(rate, mean, servers):
    offered = rate * mean
    busy = offered**servers / factorial(servers) / (1 - offered / servers)
    return busy / (busy + sum(offered**k / factorial(k) for k in range(servers))) * mean / (servers - offered)


def pollaczek_khinchine_wait(rate, mean, squared_variation):
    return rate * mean**2 * (1 + squared_variation) / (2 * (1 - rate * mean))


@pytest.mark.slow
@pytest.mark.parametrize(
    "servers, rate, run_times, expected",
    [
        (4, 0.028, {}, erlang_c_wait(0.028, 100, 4)),
        (1, 0.005, {"distribution": "fixed"}, pollaczek_khinchine_wait(0.005, 100, 0)),
        (
            1,
            0.005,
            {"distribution": "lognormal", "sigma": 0.7},
            pollaczek_khinchine_wait(0.005, 100, exp(0.49) - 1),
        ),
    ],
)
def test_mean_wait_agrees_with_queueing_theory(tmp_path, servers, rate, run_times, expected):
    seconds = round(1200 / rate)
    jobs = stream("job", rate, seconds, runsFor=100, **run_times)
    scenario = load(tmp_path, jobs, cpu=str(servers), duration=seconds + 2000, warmUp=2000)
    runs = [job_statistics(world_after(scenario, seed=seed)) for seed in range(10)]
    waits = [run["waitSeconds"]["mean"] for run in runs]
    assert fmean(waits) == pytest.approx(expected, rel=0.15)  # 1.5 to 4 standard errors
    assert fmean(run["utilisation"]["cpu"] for run in runs) == pytest.approx(rate * 100 / servers, rel=0.06)
