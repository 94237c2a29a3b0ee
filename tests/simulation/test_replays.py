"""Replays with objectives, GPU shares, devices, and jobs that are no gangs."""

import json

import pytest
from click.testing import CliRunner
from support.builders.scenarios import summary_of, table, write_scenario
from support.runners.simulation import Run

import kubestow as ks
from kubestow.cli import main

MILLI = "example.com/gpu-milli"


def run_of(path, *options):
    result = CliRunner().invoke(main, ["simulate", str(path), "-o", "json", *options])
    [run] = json.loads(result.stdout)["runs"].values()
    return run


@pytest.mark.slow
@pytest.mark.parametrize("weight, mean", [("pods", 85), ("cpu", 110), ("annotation:worth", 110)])
def test_optimal_rounds_take_a_weight_that_early_rounds_lack(tmp_path, weight, mean):
    text = "arrival,duration,cpu,paid\n0,100,4,0\n10,100,1,0\n20,100,1,0\n30,100,4,1"
    paid = table(tmp_path, text, where={"paid": 1}, pod={"metadata": {"annotations": {"worth": "5"}}})
    path = write_scenario(tmp_path, table(tmp_path, text, where={"paid": 0}), paid)
    run = run_of(path, "--scheduler=optimal", "--work-limit=1", "--prefer=pack", f"--weight-by={weight}")
    assert run["jobs"]["waitSeconds"]["mean"] == pytest.approx(mean, abs=0.1)


@pytest.mark.parametrize("weight", ["annotation:typo", "example.com/typo"])
def test_weight_that_no_object_has_is_refused(tmp_path, weight):
    path = write_scenario(tmp_path, table(tmp_path, "arrival,duration,cpu\n0,1,1"))
    with pytest.raises(ks.KubestowError, match=r"weight by .*typo"):
        ks.simulate(path, scheduler="optimal", weight_by=weight)


@pytest.mark.slow
@pytest.mark.parametrize("scheduler", ["greedy", "optimal"])
def test_limits_prevent_evictions(tmp_path, scheduler):
    path = write_scenario(tmp_path, table(tmp_path, "arrival,duration,cpu,priority\n0,50,4,0\n5,10,4,9"))
    runs = [run_of(path, "--scheduler", scheduler, *limit) for limit in ([], ["--no-evictions"])]
    assert [run["evictions"] for run in runs] == [1, 0]


@pytest.mark.parametrize(
    "scheduler", ["greedy", "easy-backfill", pytest.param("optimal", marks=pytest.mark.slow)]
)
@pytest.mark.parametrize("gpus, wait", [("devices", 80), ("summed", 0)])
def test_a_share_must_fit_on_one_card(tmp_path, scheduler, gpus, wait):
    (tmp_path / "nodes.csv").write_text("sn,cpu_milli,memory_mib,gpu,model\nn,8000,8192,2,T4\n")
    header = "name,cpu_milli,memory_mib,num_gpu,gpu_milli,creation_time,deletion_time,scheduled_time\n"
    rows = "".join(f"p{t},1,1,1,600,{t},{t + 100},{t}\n" for t in (0, 10, 20)) + "w,1,1,2,1000,300,310,300"
    path = write_scenario(
        tmp_path, table(tmp_path, header + rows), cluster={"openb": "nodes.csv", "gpus": gpus}
    )
    jobs = run_of(path, "--scheduler", scheduler)["jobs"]
    assert (jobs["completed"], round(jobs["waitSeconds"]["max"])) == (4, wait)
    assert (jobs["fragmentation"][MILLI] > 0.05) == bool(wait)


def test_wait_for_a_claim_is_no_fragmentation(tmp_path):
    pod = {"spec": {"resourceClaims": [{"name": "gpu", "resourceClaimName": "absent"}]}}
    path = write_scenario(tmp_path, table(tmp_path, "arrival,duration,cpu\n0,9,1", pod=pod), duration="1m")
    jobs = summary_of(path)["jobs"]
    assert (jobs["pending"], jobs["fragmentation"]) == (1, {"cpu": 0})


@pytest.mark.parametrize("scheduler", ["greedy", "fifo"])
def test_job_that_is_no_gang_runs_in_waves(tmp_path, scheduler):
    path = write_scenario(tmp_path, table(tmp_path, "arrival,duration,cpu,count\n0,100,2,9", gang=False))
    result = ks.simulate(path, scheduler=scheduler)
    [job] = result.jobs().to_dict("records")
    assert [job[key] for key in ("pods", "waitSeconds", "completionSeconds")] == [9, 400, 500]
    jobs = result.to_dict()["runs"][scheduler]["jobs"]
    assert (jobs["arrived"], jobs["completed"], jobs["utilisation"]) == (1, 1, {"cpu": 0.9})


def test_eviction_spares_the_other_pods_of_a_job_that_is_no_gang(tmp_path):
    text = "arrival,duration,cpu,count,priority\n0,100,2,2,0\n30,10,2,1,9"
    jobs = summary_of(write_scenario(tmp_path, table(tmp_path, text, gang=False)))["jobs"]
    assert (jobs["completed"], jobs["lostWorkSeconds"], jobs["completionSeconds"]["max"]) == (2, 30, 140)


def test_only_gangs_have_a_topology(tmp_path):
    event = table(tmp_path, "arrival,duration\n0,1", gang=False, topologyKey="rack")
    with pytest.raises(ks.KubestowError, match="topologyKey: applies only to gangs"):
        ks.simulate(write_scenario(tmp_path, event))


def test_later_claims_get_the_devices_of_their_own_selector(tmp_path):
    def resource(kind, name, **spec):
        return {"apiVersion": "resource.k8s.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}

    objects, events = [], []
    for k, name in enumerate("ab"):
        pool = {"name": name, "generation": 1, "resourceSliceCount": 1}
        request = {"name": "r", "exactly": {"deviceClassName": name}}
        objects += [
            resource("DeviceClass", name, selectors=[{"cel": {"expression": f"device.driver == '{name}'"}}]),
            resource(
                "ResourceSlice", name, driver=name, nodeName=f"node-{k}", pool=pool, devices=[{"name": "d"}]
            ),
            resource("ResourceClaimTemplate", name, spec={"devices": {"requests": [request]}}),
        ]
        pod = {"spec": {"resourceClaims": [{"name": "c", "resourceClaimTemplateName": name}]}}
        events.append(table(tmp_path, "name,arrival,duration\na,0,5\nb,10,5", where={"name": name}, pod=pod))
    cluster = {"nodes": [{"count": 2, "allocatable": {"cpu": "1"}}], "objects": objects}
    run = Run(ks.load_scenario(write_scenario(tmp_path, *events, cluster=cluster)))
    assert [run.bound(name)[1] for name in "ab"] == ["node-0", "node-1"]


@pytest.mark.slow
@pytest.mark.parametrize("scheduler", ["greedy", "fifo", "optimal"])
@pytest.mark.parametrize("system", ["kai", "hami"])
def test_arriving_shares_of_other_systems_get_cards(tmp_path, system, scheduler):
    metadata = {"name": "n", "labels": {"nvidia.com/gpu.memory": "1000"}}
    pod = {"metadata": {"annotations": {"gpu-fraction": "0.6"}}, "spec": {"schedulerName": "kai-scheduler"}}
    if system == "hami":
        cards = "".join(f"g{k},10,1000,100,T4,0,true:" for k in range(3))
        metadata["annotations"] = {"hami.io/node-nvidia-register": cards}
        limits = {"nvidia.com/gpu": "1", "nvidia.com/gpumem": "600"}
        pod = {"spec": {"containers": [{"name": "c", "resources": {"limits": limits}}]}}
    allocatable = {"cpu": "8", "pods": "9", "nvidia.com/gpu": "30" if system == "hami" else "3"}
    node = {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": {"allocatable": allocatable}}
    text = "arrival,duration,gpu\n0,100,1\n10,100,0\n20,100,0\n30,100,0\n40,100,0"
    events = table(tmp_path, text, where={"gpu": 1}), table(tmp_path, text, where={"gpu": 0}, pod=pod)
    result = ks.simulate(write_scenario(tmp_path, *events, cluster={"objects": [node]}), scheduler=scheduler)
    assert sorted(result.jobs()["startSeconds"]) == [0, 10, 20, 100, 110]
