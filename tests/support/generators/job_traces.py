"""Small random traces with node rules, gangs and racks."""

import random

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.scenarios.streams import until_jobs_end
from kubestow.models.inputs.scenario import SECOND, Delays, JobTable, Scenario, TimedEvent, TimedJob
from kubestow.models.kubernetes.pod import Pod


def node(number, cpu, memory):
    labels = {"rack": f"r{number // 2}", "kubernetes.io/hostname": f"n{number}", "odd": str(number % 2)}
    status = {"allocatable": {"cpu": str(cpu), "memory": f"{memory}Gi", "pods": "110"}}
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": f"n{number}", "labels": labels},
        "status": status,
    }


def template(cpu, memory=1, **spec):
    container = {"name": "main", "resources": {"requests": {"cpu": str(cpu), "memory": f"{memory}Gi"}}}
    manifest = {"metadata": {"name": "job"}, "spec": {"containers": [container], **spec}}
    return Pod.model_validate({**manifest, "status": {"phase": "Pending"}})


def trace(nodes, jobs, **delays):
    events = (TimedEvent(0, JobTable(tuple(jobs))),)
    return until_jobs_end(
        Scenario("trace", snapshot_of(nodes, name="trace"), 0, events=events, delays=Delays(**delays))
    )


def random_trace(seed, n_jobs, n_nodes=4, priorities=(0,), **delays):
    draw = random.Random(seed)
    nodes = [node(number, draw.choice((4, 4, 6)), draw.choice((4, 8))) for number in range(n_nodes)]
    kinds = []
    for _ in range(5):
        rule = draw.choice(({}, {}, {}, {"nodeSelector": {"odd": "0"}}))
        size = draw.choice((1, 1, 2, 3))
        pod = template(draw.randint(1, 4), draw.randint(1, 3), priority=draw.choice(priorities), **rule)
        kinds.append((pod, size, draw.choice(("", "rack")) if size > 1 else ""))
    jobs = []
    for number, arrival in enumerate(sorted(draw.choices(range(0, 10 * n_jobs, 20), k=n_jobs))):
        pod, size, key = draw.choice(kinds)
        jobs.append(
            TimedJob(arrival * SECOND, f"j{number}", pod, draw.choice((19, 50, 139, 700)) * SECOND, size, key)
        )
    return trace(nodes, jobs, **delays)
