"""Every victim that Kueue's policies allow is offered, and another queue loses jobs only while it borrows."""

import pytest
from support.builders.ecosystem import RACK, kueue, nodes, solve
from support.generators.reclaiming import TOPOLOGY_FLAVOR, rack_job, rack_queue, running_job

import kubestow
from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind, Leave, Mark
from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes.replay import inadmissible


def two_racks(guest_quota, *, sizes=(2, 2), cohort="all"):
    """Queue guest fills two racks, each with a job of each size. The owner's job needs a whole rack."""
    cores = sum(sizes)
    jobs = (
        running_job(f"{rack}-{k}", "guest", [rack], cpu=size, created=2 * k + (rack == "a2x"))
        for k, size in enumerate(sizes)
        for rack in ("a1x", "a2x")
    )
    return [
        *nodes(a1x=cores, a2x=cores),
        *TOPOLOGY_FLAVOR,
        *rack_queue("guest", guest_quota, cohort=cohort),
        *rack_queue("owner", 2 * cores, reclaimWithinCohort="Any"),
        *(item for job in jobs for item in job),
        rack_job("new", "owner", cpu=cores),
    ]


def counts(objects):
    solution = solve(objects)
    assert solution.proven
    assert not solution.conditions
    return len(solution.placed), len(solution.evicted)


@pytest.mark.parametrize("guest_quota, expected", [(0, (1, 2)), (4, (1, 2)), (5, (1, 2)), (6, (0, 0))])
def test_rack_is_reclaimed_if_the_queue_borrows_until_its_last_victim(guest_quota, expected):
    assert counts(two_racks(guest_quota)) == expected


@pytest.mark.parametrize("guest_quota, expected", [(6, (1, 2)), (7, (0, 0))])
def test_largest_victim_may_be_the_last(guest_quota, expected):
    assert counts(two_racks(guest_quota, sizes=(3, 1))) == expected


@pytest.mark.parametrize("cohort_quota, expected", [(5, (1, 2)), (6, (0, 0))])
def test_victims_cohort_must_borrow_too(cohort_quota, expected):
    cohort = [kueue("Cohort", "inner", parentName="all"), *rack_queue("idle", cohort_quota, cohort="inner")]
    assert counts([*two_racks(0, cohort="inner"), *cohort]) == expected


def test_victim_need_not_use_the_contested_quota_if_it_blocks_the_node():
    other_flavor = kueue("ResourceFlavor", "other")
    policy = {"withinClusterQueue": "LowerPriority"}
    objects = [*nodes(a1x=2), *TOPOLOGY_FLAVOR, other_flavor, *rack_queue("p", 2, **policy)]
    groups = objects[-2]["spec"]["resourceGroups"]
    groups[0]["flavors"].append({"name": "other", "resources": [{"name": "cpu", "nominalQuota": 1}]})
    blocker, *blocking_pods = running_job("blocker", "p", ["a1x"])
    blocker["status"]["admission"]["podSetAssignments"][0]["flavors"] = {"cpu": "other"}
    jobs = [
        *running_job("old", "p", ["a1x"]),
        blocker,
        *blocking_pods,
        rack_job("new", "p", cpu=2, priority=5),
    ]
    assert counts([*objects, *jobs]) == (1, 2)


def test_replay_rejects_a_victim_of_a_queue_that_no_longer_borrows():
    cluster = build_cluster(snapshot_of(two_racks(6)))
    victims = [cluster.pod_index[f"default/a1x-{k}-0"] for k in range(2)]
    moves = [*map(Mark, victims), *map(Leave, victims), Bind(cluster.pending[0], cluster.node_index["a1x"])]
    [error] = inadmissible(cluster, moves)
    assert "ClusterQueue guest no longer borrows" in error


def test_why_names_the_limit_on_reclaiming_and_check_confirms_it():
    snapshot = snapshot_of(two_racks(6))
    answer = kubestow.why(snapshot, "new", workers=1)
    assert any("only while that queue borrows" in row["text"] for row in answer.document["core"])
    assert kubestow.check(answer.to_dict(), snapshot).holds


@pytest.mark.slow
def test_local_search_uses_the_quota_that_victims_free():
    """The cohort has no free quota. Each of the 20 jobs needs one of 40 racks, which the guest has filled."""
    racks = [nodes({RACK: str(k)}, **{f"n{k}x": 2})[0] for k in range(40)]
    running = (item for k in range(80) for item in running_job(f"old{k}", "guest", [f"n{k // 2}x"]))
    queues = [*rack_queue("guest", 40), *rack_queue("owner", 40, reclaimWithinCohort="Any")]
    pending = (rack_job(f"new{k}", "owner", cpu=2) for k in range(20))
    snapshot = snapshot_of([*racks, *TOPOLOGY_FLAVOR, *queues, *running, *pending])
    plan = kubestow.solve(snapshot, work_limit=2, methods=["local-search"]).plan
    assert (len(plan.placed()), len(plan.evictions)) == (20, 40)
