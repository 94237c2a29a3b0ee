"""`explain`, `suggest` and `drain` prefer the changes that keep the user's intent."""

import pytest
from support.builders import dumps
from support.builders.core import budget, cluster, node, pod

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.fix_ranking import OUTAGE, Concession, concession_of
from kubestow.models.inputs.step_costs import StepCosts
from kubestow.planners.suggest.workload_steps import old_pods_first

SEARCH = {"workers": 1, "time_limit": 600}
ZONE = "topology.kubernetes.io/zone"
SELECTIVE = (
    node("a").label(pool="x"),
    node("b"),
    pod("old").req(cpu="4").on("a"),
    pod("p").req(cpu="4").select(pool="x"),
)


def kinds(fixes):
    return ["+".join(step.kind for step in fix.steps) for fix in fixes]


def suggested(snapshot, name, **options):
    return ks.suggest(snapshot, name, **SEARCH, **options).answer.answers[0].suggestions


def common_fixes(snapshot):
    [cause] = ks.pending(snapshot, **SEARCH).summary.causes
    assert tuple(each.fix for each in suggested(snapshot, cause.pods[0])) == cause.fixes
    assert [each.fix for each in suggested(snapshot, cause.pods[0], alternatives=1)] == [cause.fixes[0]]
    return cause.fixes


@pytest.mark.slow
def test_dropped_rule_comes_last_with_its_drawback():
    fixes = common_fixes(cluster(*SELECTIVE))
    assert kinds(fixes) == ["addNode", "nodeSelector"]
    assert f"drawback: {fixes[1].steps[0].loss}" in " ".join(
        str(ks.pending(cluster(*SELECTIVE), **SEARCH)).split()
    )
    assert [each.cheapest for each in suggested(cluster(*SELECTIVE), "p")] == [False, True]


def test_own_costs_decide_the_order():
    costs = StepCosts(costs={"nodeSelector": 4, "addNode": 9})
    assert kinds(suggested(cluster(*SELECTIVE), "p", costs=costs)) == ["nodeSelector", "addNode"]


@pytest.mark.slow
def test_repaired_node_ends_its_terminating_pods_without_a_command():
    stuck = pod("old").req(cpu="4").on("a").terminating(minutes_ago=60)
    fix = common_fixes(
        cluster(node("a").taint("node.kubernetes.io/unreachable"), stuck, pod("p").req(cpu="4"))
    )[0]
    assert kinds([fix]) == ["repair"]
    assert not any("kubectl delete" in line for line in fix.kubectl)


@pytest.mark.slow
@pytest.mark.parametrize(
    "other_owner, order, loss",
    [("logs", ["move", "request", "addNode"], None), ("db", ["request", "move", "addNode"], OUTAGE)],
)
def test_move_of_an_only_replica_names_its_outage_and_ranks_lower(other_owner, order, loss):
    running = [
        dumps.pod("shop/logs-0", "a", owner="logs", cpu="1500m"),
        dumps.pod("shop/other-0", "b", owner=other_owner, cpu="2500m"),
    ]
    objects = [dumps.node("a"), dumps.node("b"), *running, dumps.pod("shop/web-0", cpu="3")]
    fixes = common_fixes(snapshot_of(objects))
    assert kinds(fixes) == order
    assert fixes[order.index("move")].steps[0].loss == loss


@pytest.mark.slow
def test_move_cordons_the_node_that_would_be_taken_again():
    term = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": "web"}}}
    spec = {
        "cpu": "3",
        "affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}},
    }
    nodes = [dumps.node("a", cpu="5"), dumps.node("b1", zone="b"), dumps.node("b2", zone="b")]
    pods = [dumps.pod("shop/web-0", "a", **spec), dumps.pod("shop/web-1", **spec)]
    [fix] = (each for each in common_fixes(snapshot_of([*nodes, *pods])) if kinds([each]) == ["move"])
    assert (fix.kubectl[0], fix.kubectl[-1]) == ("kubectl cordon a", "kubectl uncordon a")


@pytest.mark.parametrize(
    "version, field, key",
    [
        ("scheduling.volcano.sh/v1beta1", "annotations", "scheduling.k8s.io/group-name"),
        ("scheduling.x-k8s.io/v1alpha1", "labels", "scheduling.x-k8s.io/pod-group"),
        ("scheduling.run.ai/v2alpha2", "annotations", "pod-group-name"),
    ],
)
def test_translated_gang_is_resized_in_its_own_field(version, field, key):
    pods = [dumps.pod(f"shop/web-{k}", schedulerName="batch") for k in range(2)]
    verdict = {"type": "PodScheduled", "status": "False", "message": "3/2 tasks in gang unschedulable"}
    for each in pods:
        each["metadata"][field] = {key: "mpi"}
        each["status"] = {"phase": "Pending", "conditions": [verdict]}
    gang = dumps.raw("PodGroup", "shop/mpi", version, spec={"minMember": 3})
    result = ks.pending(snapshot_of([dumps.node("a"), gang, *pods]), **SEARCH)
    target = f"podgroups.{version.partition('/')[0]} mpi -n shop"
    assert f"""kubectl patch {target} --type=merge -p '{{"spec":{{"minMember":2}}}}'""" in str(result)
    assert "minCount" not in str(result)
    assert not result.summary.observations


def test_drain_deletes_the_overlapping_budget_that_exposes_no_pod():
    pods = [pod(app).label(app=app, team="x").owned(f"ReplicaSet/{app}").on(app) for app in "ab"]
    budgets = budget("wide", team="x", allowed=1), budget("narrow", app="a", allowed=1)
    first, second = ks.drain(cluster(node("a"), node("b"), *pods, *budgets), ["a"], **SEARCH).answer.fixes
    assert (first.kubectl, first.steps[0].loss) == (
        ("kubectl delete poddisruptionbudget narrow -n default",),
        None,
    )
    assert second.steps[0].loss == "no PDB protects default/b"


@pytest.mark.parametrize("app, is_reported", [("web", False), ("wbe", True)])
def test_affinity_may_exclude_its_own_revision(app, is_reported):
    others = [{"key": "revision", "operator": "NotIn", "values": ["1"]}]
    term = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": app}, "matchExpressions": others}}
    rule = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "podAffinityTerm": term}]}
    pods = [dumps.pod(f"shop/web-{k}", "a", affinity={"podAffinity": rule}) for k in range(2)]
    for each in pods:
        each["metadata"]["labels"] = {"app": "web", "revision": "1"}
    summary = ks.pending(snapshot_of([dumps.node("a"), *pods]), **SEARCH).summary
    assert bool(summary.ineffective_selectors) == is_reported


@pytest.mark.slow
@pytest.mark.parametrize(
    "hosts, order", [("a", ["priority", "move", "request"]), ("ab", ["priority", "request", "move"])]
)
def test_priority_of_a_daemon_precedes_a_move_and_whole_fixes_precede_partial_ones(hosts, order):
    web = [dumps.pod(f"ml/web-{host}", host, cpu="3200m") for host in hosts]
    agents = []
    for host in hosts:
        term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [host]}]}
        rule = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
        agents.append(dumps.pod(f"ml/agent-{host}", owner="agent", cpu="1", affinity={"nodeAffinity": rule}))
        agents[-1]["metadata"]["ownerReferences"][0] |= {"kind": "DaemonSet", "uid": "uid-DaemonSet-agent"}
    owner = dumps.workload("DaemonSet", "ml/agent", reports=len(hosts), template=dumps.pod_spec("1"))
    nodes = [*map(dumps.node, hosts), dumps.node("spare", cpu="8")]
    web.append(dumps.pod("ml/web-spare", "spare"))
    [cause] = ks.pending(snapshot_of([*nodes, owner, *web, *agents]), **SEARCH).summary.causes
    assert kinds(cause.fixes) == order


def deployment(hosts, **spec):
    """Return a Deployment with a pod on each host, whose rollouts only surge."""
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    template = dumps.pod_spec(**spec)
    item = dumps.workload(
        "Deployment", "ml/web", len(hosts), reports=len(hosts), template=template, strategy=strategy
    )
    pods = [dumps.pod(f"ml/web-{k}", host, owner="web-1", **spec) for k, host in enumerate(hosts)]
    for each in pods:
        each["metadata"]["labels"] = {"app": "web", "pod-template-hash": "1"}
    return [item, *pods]


@pytest.mark.parametrize("replicas, outages", [(1, [True]), (3, [False, False, True])])
def test_rollout_that_may_stop_all_replicas_states_the_outage(replicas, outages):
    [item] = snapshot_of([dumps.node("a"), *deployment("a" * replicas)]).deployments
    steps = [step.document() for step in old_pods_first(item, replicas)]
    assert [step.loss == OUTAGE for step in steps] == outages
    assert concession_of(steps) is Concession.ADJUSTS


@pytest.mark.slow
def test_taints_policy_precedes_a_toleration_although_its_rollout_needs_room():
    spread = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule"}
    spread["labelSelector"] = {"matchLabels": {"app": "web"}}
    nodes = [dumps.node(name, zone=name[0]) for name in ("a1", "a2", "b1", "c1")]
    nodes[-1]["spec"] = {"taints": [{"key": "tenant", "effect": "NoSchedule"}]}
    objects = deployment(["a1", "b1", None], cpu="3", topologySpreadConstraints=[spread])
    [cause] = ks.pending(snapshot_of([*nodes, *objects]), **SEARCH).summary.causes
    assert kinds(cause.fixes)[0] == "nodeTaintsPolicy+rollout"
    assert "toleration" in str(kinds(cause.fixes))
