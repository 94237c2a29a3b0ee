"""`check` refutes plans that are valid, but falsely claim to need only kube-scheduler's rights."""

import json

import pytest
from support.builders.core import budget, cluster, node, pod
from support.generators.device_shares import gpu_node, pod_with_share, round_of, running_share

import kubestow as ks
from kubestow.models.eviction_limits import EvictionLimits

pytestmark = pytest.mark.quick

HELD = EvictionLimits(rights="kube-scheduler")
RIGHTS = "kube-scheduler could make these preemptions"
PREEMPTOR = pod("new").req(cpu="1").priority(9)


def refuted(document, snapshot):
    findings = ks.check(document, snapshot).to_dict()["claims"]
    return [finding["claim"] for finding in findings if finding["holds"] is False]


def running(name, minutes):
    return pod(name).req(cpu="1").label(app="web").on("a").started(minutes)


def with_victim(document, old, new):
    return json.loads(json.dumps(document).replace(f"default/{old}", f"default/{new}"))


@pytest.mark.parametrize("others", [(), (budget("web", app="web", allowed=1),)], ids=["plain", "with a PDB"])
@pytest.mark.parametrize("release", ["1.34", "1.36", "1.38"])
def test_plan_with_an_equally_costly_victim_that_would_be_reprieved_is_refuted(release, others):
    pods = running("elder", 60), running("younger", 1), PREEMPTOR
    snapshot = cluster(node("a", cpu="2"), *pods, *others, release=release)
    solved = ks.solve(snapshot, limits=HELD, work_limit=1)
    [victim] = (key.removeprefix("default/") for key in solved.evicted)
    [spared] = {"elder", "younger"} - {victim}
    assert refuted(solved.to_dict(), snapshot) == []
    assert refuted(with_victim(solved.to_dict(), victim, spared), snapshot) == [RIGHTS]


def test_plan_with_full_rights_may_evict_either_victim():
    snapshot = cluster(node("a", cpu="2"), running("elder", 60), running("younger", 1), PREEMPTOR)
    document = ks.solve(snapshot, work_limit=1).to_dict()
    assert refuted(with_victim(document, "younger", "elder"), snapshot) == []


@pytest.mark.slow
def test_plan_that_preempts_for_a_device_cannot_claim_kube_schedulers_rights():
    parts = (
        gpu_node("a", "1000"),
        running_share("old", "a", "g0", "1000"),
        pod_with_share("new", "500", "1", 9),
    )
    snapshot = round_of(*parts)
    full, held = (ks.solve(snapshot, limits=limits, work_limit=1) for limits in (EvictionLimits(), HELD))
    assert full.evicted
    assert refuted(full.to_dict(), snapshot) == []
    assert refuted(full.to_dict() | {"limits": held.to_dict()["limits"]}, snapshot)
