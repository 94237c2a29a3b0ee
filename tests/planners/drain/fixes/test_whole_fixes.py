"""A change is called a fix only if the whole drain, or the whole rollout, succeeds after it."""

import pytest
from support.builders.dumps import node, pod, pod_spec, raw, workload

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.planners.drain.fixes.attempt import Attempt
from kubestow.planners.suggest import confirmation
from kubestow.runtime.deadline import OutOfTime

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
WEB = {"matchLabels": {"app": "web"}}
SEARCH = {"workers": 1, "time_limit": 600}


def spread(key):
    rule = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": WEB}
    return {"topologySpreadConstraints": [rule]}


def deployment(*revisions, **spec):
    """Return a Deployment that only surges. Each revision lists the nodes of its pods; None is pending."""
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    objects = [
        workload("Deployment", "shop/web", len(revisions[0]), template=pod_spec(**spec), strategy=strategy)
    ]
    for k, hosts in enumerate(revisions):
        name, labels = f"web-r{k}", {"app": "web", "pod-template-hash": f"r{k}"}
        replicas = workload(
            "ReplicaSet", f"shop/{name}", len(hosts), reports=len(hosts), template=pod_spec(**spec)
        )
        replicas["metadata"]["ownerReferences"] = [
            {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "controller": True}
        ]
        replicas["spec"]["selector"] = {"matchLabels": labels}
        pods = [pod(f"shop/{name}-{n}", host, owner=name, **spec) for n, host in enumerate(hosts)]
        for each in (replicas["spec"]["template"], *pods):
            each["metadata"]["labels"] = labels
            each["spec"]["containers"][0]["image"] = "app" if hosts is revisions[-1] else "old"
        objects += [replicas, *pods]
    return objects


def budget(**limit):
    return raw("PodDisruptionBudget", "shop/web", "policy/v1", stored=False, spec={"selector": WEB, **limit})


def drain(*objects, **options):
    return ks.drain(
        snapshot_of([node("a", zone="east"), node("b", zone="west"), *objects]), ["a"], **SEARCH | options
    )


def kinds(fixes):
    return [[step.kind for step in fix.steps] for fix in fixes]


def raising(error):
    def fail(*_, **__):
        raise error

    return fail


# -- drains --

PINNED = deployment("aa", nodeSelector={ZONE: "east"})


@pytest.mark.parametrize("allowed, rolling", [(1, ["option", "budget"]), (2, ["option"])])
def test_rolling_drain_is_advised_alone_only_if_the_pdb_lets_all_pods_wait(allowed, rolling):
    fixes = drain(*PINNED, budget(maxUnavailable=allowed)).answer.fixes
    assert kinds(fixes) == [["addNode"], ["nodeSelector"], rolling]
    assert fixes[-1].waits == 2


def test_fix_has_the_conditions_of_the_drain_that_follows_it():
    objects = (*PINNED, budget(maxUnavailable=2), pod("shop/untried", owner="other"))
    blocked = drain(*objects)
    fix = blocked.answer.fixes[-1]
    assert fix.conditional
    assert fix.conditions == drain(*objects, rolling=1).conditions
    assert f"node is back; conditional: {fix.conditions[0].cause}" in " ".join(str(blocked).split())


@pytest.mark.slow
def test_spread_that_counts_the_cordoned_node_needs_its_policy_or_two_nodes():
    text = str(drain(*deployment("aabb", **spread(HOST)), budget(maxUnavailable=1)))
    assert "fix: nodeTaintsPolicy Honor" in text
    assert "add 2 nodes like" in text


@pytest.mark.slow
def test_fix_lifts_every_obstacle():
    fixes = drain(*PINNED, budget(minAvailable=2)).answer.fixes
    assert kinds(fixes) == [["budget", "addNode"], ["replicas", "addNode"], ["budget", "nodeSelector"]]


@pytest.mark.parametrize("cpu, is_fix", [("1", True), ("3", False)])
def test_further_replica_is_a_fix_only_if_the_remaining_node_holds_both(cpu, is_fix):
    fixes = drain(*deployment("a", cpu=cpu), budget(minAvailable=1)).answer.fixes
    assert (["replicas"] in kinds(fixes)) == is_fix


def test_only_a_node_that_is_not_drained_is_uncordoned():
    spare = node("c", zone="east") | {"spec": {"unschedulable": True}}
    [step] = drain(spare, *PINNED).answer.fixes[0].steps
    assert (step.kind, step.object) == ("uncordon", "Node c")


def test_pods_without_their_workload_in_the_input_get_fixes():
    fixes = drain(pod("shop/web-0", "a", nodeSelector={ZONE: "east"})).answer.fixes
    assert kinds(fixes) == [["addNode"], ["nodeSelector"], ["option"]]


def test_new_node_resembles_that_of_the_stranded_pod():
    nodes = [node(f"n{k}", zone=f"z{k}") for k in range(6)]
    snapshot = snapshot_of([*nodes, pod("shop/web-0", "n4", nodeSelector={ZONE: "z4"})])
    assert "add a node like n4" in str(ks.drain(snapshot, [f"n{k}" for k in range(5)], **SEARCH))


def test_leaving_a_pod_on_the_node_is_no_fix():
    bare = pod("shop/web-0", "a", volumes=[{"name": "cache", "emptyDir": {}}], schedulerName="other")
    result = drain(bare)
    assert result.answer.fixes == ()
    assert "check (unconfirmed): --leave-unmovable" in str(result)


def test_drain_without_time_has_only_something_to_check():
    result = drain(*deployment("a"), budget(minAvailable=1), time_limit=1e-6)
    assert result.answer.fixes is None
    assert "fix:" not in str(result)
    assert all(part in str(result) for part in ("check (unconfirmed)", "minAvailable 0", "--time-limit"))


def test_interrupted_search_for_fixes_keeps_the_verdict(monkeypatch):
    monkeypatch.setattr(Attempt, "after", raising(KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt) as raised:
        drain(*PINNED)
    answer = raised.value.result.answer
    assert (answer.verdict, answer.fixes, answer.stats.interrupted) == ("impossible", None, True)


# -- rollouts --


@pytest.mark.slow
@pytest.mark.parametrize("old", [("a1", "a2", "b1", "c1"), ("b1", "c1", "a1", "a2")])
def test_change_that_stalls_the_rollout_in_some_order_is_no_fix(old):
    apart = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": HOST, "labelSelector": WEB}]}
    web = deployment(old, [None], affinity={"podAntiAffinity": apart}, **spread(ZONE))
    snapshot = snapshot_of([*(node(name, zone=name[0]) for name in (*old, "a3")), *web])
    [cause] = ks.pending(snapshot, **SEARCH).summary.causes
    assert sorted(kinds(cause.fixes)) == [["maxSkew"], ["rollout"], ["scheduleAnyway"]]
    [answer] = ks.suggest(snapshot, "web-r1-0", alternatives=9, **SEARCH).answer.answers
    assert kinds(each for each in answer.suggestions if each.stalls) == [["matchLabelKeys"]]


@pytest.mark.slow
def test_fix_includes_the_strategy_that_its_rollout_needs():
    apart = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": HOST, "labelSelector": WEB}]}
    web = deployment(["a", None], nodeSelector={ZONE: "east"}, affinity={"podAntiAffinity": apart})
    [cause] = ks.pending(
        snapshot_of([node("a", zone="east"), node("b", zone="west"), *web]), **SEARCH
    ).summary.causes
    assert kinds(cause.fixes)[:2] == [["addNode"], ["nodeSelector", "rollout"]]
    assert any("maxUnavailable" in line for line in cause.fixes[1].kubectl if line.startswith("kubectl"))


@pytest.mark.slow
def test_change_whose_rollout_lacks_the_time_is_something_to_check(monkeypatch):
    snapshot = snapshot_of([node("a"), *deployment([None], cpu="5")])
    assert "fix: request 4 cpu" in str(ks.pending(snapshot, **SEARCH))
    monkeypatch.setattr(confirmation, "apply_fix", raising(OutOfTime))
    text = str(ks.pending(snapshot, **SEARCH))
    assert "check (unconfirmed): request 4 cpu" in text
    assert "fix:" not in text


def test_fix_of_a_pending_pod_names_the_condition_that_it_adds():
    linux = node("a")
    linux["metadata"]["labels"]["kubernetes.io/os"] = "linux"
    windows = pod("shop/web", os={"name": "windows"}, nodeSelector={ZONE: "north"})
    result = ks.pending(snapshot_of([linux, windows]), **SEARCH)
    [cause] = result.to_dict()["causes"]
    [condition] = cause["fixes"][0]["conditions"]
    assert condition["cause"] not in {each.cause for each in result.conditions}
    assert f"conditional: {condition['cause']}" in " ".join(str(result).split())
