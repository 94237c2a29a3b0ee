"""Suggestions, and proofs that nothing helps, against all combinations of edits made without the menu.

Each family returns a cluster in which the pod or group `web` is pending. It calls `edit(kind, rule)` to ask
whether a rule is relaxed.
"""

import random
from itertools import product
from types import SimpleNamespace

import pytest
from support.builders import core, devices
from support.control_plane.objects import HOST, ZONE, bare_pod, node, selector, workload
from support.generators.quotas import ANY_FLAVOR, cluster_queue, kai_job, kai_queue, kueue_job
from support.sweeps import seeds

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.fix_ranking import LOSSES, OUTAGE, rank_of
from kubestow.models.inputs.step_costs import DEFAULT_COSTS, StepCosts

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
POD_KINDS = (
    *("maxSkew", "minDomains", "scheduleAnyway", "nodeTaintsPolicy", "toleration", "nodeSelector"),
    *("nodeAffinity", "podAffinity", "podAntiAffinity", "request", "uncordon"),
)


def pod_rules(seed, edit):
    rng, items = random.Random(seed), []
    for name in ("n1", "n2", "n3"):
        item = node(
            name, zone=rng.choice("ab"), taint=rng.choice([None, None, "team"]), disk=rng.choice("xy")
        )
        if rng.random() < 0.4:
            del item["metadata"]["labels"][ZONE]
        item["spec"]["unschedulable"] = rng.random() < 0.15 and not edit("uncordon", name)
        items.append(item)
        for k in range(rng.randrange(3)):
            items.append(bare_pod(f"{name}-{k}", 1000, nodeName=name))
            items[-1]["metadata"]["labels"] = {"app": rng.choice(["web", "web", "db"])}
    spec = {"affinity": {}, "topologySpreadConstraints": []}
    for key in rng.sample([ZONE, HOST], rng.choice([1, 1, 2])):
        spread = {"topologyKey": key, "labelSelector": selector("web"), "whenUnsatisfiable": "DoNotSchedule"}
        spread["maxSkew"] = 1 + edit("maxSkew", key)
        spread["minDomains"] = 4 if rng.random() < 0.5 and not edit("minDomains", key) else None
        spread["nodeTaintsPolicy"] = "Honor" if edit("nodeTaintsPolicy", key) else "Ignore"
        if edit("scheduleAnyway", key):
            spread |= {"whenUnsatisfiable": "ScheduleAnyway", "minDomains": None}
        spec["topologySpreadConstraints"].append(spread)
    if edit("toleration", ""):
        spec["tolerations"] = [{"key": "team", "operator": "Exists"}]
    if rng.random() < 0.4 and not edit("nodeSelector", ""):
        spec["nodeSelector"] = {"disk": "x"}
    terms = {
        "nodeAffinity": {
            "nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["a"]}]}]
        },
        "podAffinity": [{"topologyKey": ZONE, "labelSelector": selector("db")}],
        "podAntiAffinity": [{"topologyKey": HOST, "labelSelector": selector("web")}],
    }
    for kind, term in terms.items():
        if rng.random() < 0.25 and not edit(kind, ""):
            spec["affinity"][kind] = {REQUIRED: term}
    cpu = 4000 if rng.random() < 0.3 and not edit("request", "") else 2000
    return snapshot_of([*items, bare_pod("web", cpu, **spec)])


def owned(item, kind, name, **labels):
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": name, "controller": True}
    item["metadata"] |= {"ownerReferences": [owner], "labels": labels}
    return item


def full_node(seed, edit):
    rng = random.Random(seed)
    cpu, held, spare = rng.choice([2000, 3000, 4000, 5000]), rng.randint(1, 3), rng.randint(1, 3)
    cpu //= 1 + edit("request", "")
    items = [node("n1", disk="x"), node("n2", spare), bare_pod("web", cpu, nodeSelector={"disk": "x"})]
    target = "n2" if held <= spare and edit("move", "") else "n1"
    items.append(owned(bare_pod("db", 1000 * held, nodeName=target), "ReplicaSet", "db"))
    items[0]["metadata"]["creationTimestamp"] = "2026-01-02T00:00:00Z"
    if rng.random() < 0.6 and not edit("terminating", ""):
        items.append(bare_pod("stuck", 1000, nodeName="n1"))
        items[-1]["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    items[0]["spec"]["unschedulable"] = rng.random() < 0.4 and not edit("uncordon", "")
    if rng.random() < 0.4 and not edit("repair", ""):
        pressure = {"key": "node.kubernetes.io/disk-pressure", "effect": "NoSchedule"}
        items[0]["spec"]["taints"] = [pressure]
    return snapshot_of([*items, node("n3", disk="x")] if edit("addNode", "") else items)


def guarded_victims(seed, edit):
    rng = random.Random(seed)
    victim = core.pod("db").req(cpu="1").label(app="db").on("n").priority(rng.choice([0, 0, 10])).guard(1000)
    web = devices.pod_with_claims("web", "own").req(cpu=str(rng.randint(1, 3)))
    is_held = rng.random() < 0.5 and not edit("deallocate", "")
    allocation = {"has": [("r", "n", "card")], "at": "n"} if is_held else {}
    return core.cluster(
        core.node("n", cpu="3"),
        victim.times(3),
        core.budget("db", {"app": "db"}, allowed=edit("budget", 1) + edit("budget", 2)),
        web.priority(1000 if edit("priority", "") else 10),
        devices.device_class(),
        devices.slice_on("n", devices.gpu("card")),
        devices.claim("idle", devices.request("r"), **allocation),
        devices.claim("own", devices.request("r")),
        configuration={
            "profiles": [{"plugins": {"postFilter": {"disabled": [{"name": "DynamicResources"}]}}}]
        },
    )


def gang(seed, edit):
    rng = random.Random(seed)
    nodes = [
        core.node(f"n{k}", cpu=str(rng.randint(1, 4))).label(rack=f"r{k}", block=f"b{k // 2}")
        for k in range(4)
    ]
    key = "block" if edit("topologyWider", "") else "rack"
    keys = [] if edit("topologyDropped", "") else [key]
    size = rng.randint(2, 4)
    group = core.group("web", *keys, gang=size - sum(edit("minCount", k) for k in range(size - 1)))
    return core.cluster(*nodes, group, core.pod("web").req(cpu="2").member("web").times(size))


def surge_pod(seed, edit):
    rng = random.Random(seed)
    spread = {"topologyKey": ZONE, "labelSelector": selector("web"), "whenUnsatisfiable": "DoNotSchedule"}
    spread |= {"maxSkew": rng.randint(1, 2) + edit("maxSkew", ""), "minDomains": 2}
    spread["matchLabelKeys"] = ["pod-template-hash"] if edit("matchLabelKeys", "") else []
    spec, cpu = {"topologySpreadConstraints": [spread]}, rng.choice([1500, 2500, 3500])
    strategy = {"strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    n_old = 2 - edit("rollout", 1) - edit("rollout", 2)
    pods = [("old", bare_pod(f"old-{k}", 1000, nodeName="n1")) for k in range(n_old)]
    items = [node("n1"), workload("web", cpu, 2, extra=strategy, **spec)]
    for revision, pod in [*pods, ("new", bare_pod("web", cpu, **spec))]:
        items.append(
            owned(pod, "ReplicaSet", f"web-{revision}", app="web", **{"pod-template-hash": revision})
        )
    return snapshot_of(items)


def queued_job(seed, edit):
    rng = random.Random(seed)
    quota, size = rng.randint(1, 3) + 9 * edit("quota", ""), rng.randint(2, 5)
    nodes = [node("n1", 2), node("n2", 2)]
    nodes[1]["spec"]["unschedulable"] = rng.random() < 0.5 and not edit("uncordon", "")
    if rng.random() < 0.5:
        return snapshot_of([*nodes, kai_queue("team", quota), *kai_job("web", "team", size)])
    return snapshot_of([*nodes, ANY_FLAVOR, *cluster_queue("team", quota), *kueue_job("web", "team", size)])


def outdated_pod(seed, edit):
    rng = random.Random(seed)
    old, new, host = rng.choice([3000, 5000]), rng.choice([2000, 6000]), node("n1")
    host["spec"]["unschedulable"] = rng.random() < 0.5 and not edit("uncordon", "")
    pod = owned(bare_pod("web", new if edit("recreate", "") else old), "ReplicaSet", "web", app="web")
    return snapshot_of([host, workload("web", new, kind="ReplicaSet"), pod])


KINDS_BY_FAMILY = {
    outdated_pod: ("recreate", "uncordon"),
    pod_rules: POD_KINDS,
    full_node: ("move", "terminating", "addNode", "request", "uncordon", "repair"),
    guarded_victims: ("budget", "priority", "deallocate"),
    gang: ("minCount", "topologyWider", "topologyDropped"),
    surge_pod: ("rollout", "matchLabelKeys", "maxSkew"),
    queued_job: ("quota", "uncordon"),
}


def concession_and_cost(edits):
    # The pod that may move is its workload's only replica.
    costs, losses = DEFAULT_COSTS | {"move": 2 * DEFAULT_COSTS["move"]}, LOSSES | {"move": OUTAGE}
    steps = [SimpleNamespace(kind=k, cost=costs[k], loss=losses.get(k), supplies=False) for k, _ in edits]
    rank = rank_of(steps)
    return rank.concession, rank.cost


def cheapest_cost(family, seed, kinds):
    """Return the lowest cost among the edits that place `web` and give up least; None if none place it."""
    rules = []
    family(seed, lambda *rule: bool(rules.append(rule)))
    choices = [[(), (rule,)] for rule in rules if rule[0] in kinds]
    sets = sorted((concession_and_cost(edits), edits) for edits in (sum(c, ()) for c in product(*choices)))
    for (_, cost), edits in sets:
        if ks.greedy(family(seed, lambda *rule, edits=edits: rule in edits)).placed:
            return cost
    return None


@pytest.mark.slow
@pytest.mark.parametrize("kind, cpu", [("terminating", 4000), ("request", 5000)])
def test_move_is_offered_if_it_frees_enough_only_with_another_step(kind, cpu):
    objects = [
        core.node("n1", cpu="4").label(disk="x"),
        core.node("n2", cpu="2"),
        core.pod("stuck").req(cpu="1").on("n1").terminating(minutes_ago=60),
        core.pod("web").req(cpu=f"{cpu}m").select(disk="x"),
        core.pod("db").req(cpu="2").on("n1").changed(lambda item: owned(item, "ReplicaSet", "db")),
    ]
    costs = StepCosts(costs={"move": 3, kind: 2})
    [answer] = ks.suggest(core.cluster(*objects), "web", costs=costs, workers=1).answer.answers
    assert {step.kind for step in answer.suggestions[0].steps} == {"move", kind}


@pytest.mark.slow
def test_move_is_offered_from_a_node_that_needs_a_toleration():
    db = owned(bare_pod("db", 2000, nodeName="n1"), "ReplicaSet", "db")
    snapshot = snapshot_of([node("n1", 4, taint="team"), node("n2", 2), db, bare_pod("web", 3000)])
    costs = StepCosts(costs={"move": 3, "toleration": 3})
    [answer] = ks.suggest(snapshot, "web", costs=costs, workers=1).answer.answers
    assert {step.kind for step in answer.suggestions[0].steps} == {"move", "toleration"}


def test_families_cover_every_kind_of_step():
    assert set().union(*KINDS_BY_FAMILY.values()) == DEFAULT_COSTS.keys()


# With seed 147 of `pod_rules`, a toleration undoes the effect of nodeTaintsPolicy. With seed 42, the
# cheapest edits drop a rule, and dearer ones do not.
@pytest.mark.slow
@pytest.mark.parametrize("family", KINDS_BY_FAMILY)
@pytest.mark.parametrize("seed", sorted({*seeds(10, 300), 42, 147}))
def test_cheapest_suggestion_matches_brute_force_on_manifests(family, seed):
    kinds = random.Random(seed).sample(KINDS_BY_FAMILY[family], 7 if family is pod_rules else 2)
    costs = StepCosts(costs={kind: DEFAULT_COSTS[kind] for kind in kinds}, max_skew=1)
    options = {"costs": costs, "alternatives": 1, "workers": 1, "others_may_wait": family is guarded_victims}
    [answer] = ks.suggest(family(seed, lambda *_: False), "web", **options).answer.answers
    cost = answer.suggestions[0].cost if answer.suggestions else {"placed": 0, "nothing": None}[answer.answer]
    assert cost == cheapest_cost(family, seed, kinds)
