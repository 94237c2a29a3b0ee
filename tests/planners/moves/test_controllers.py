"""What controllers and operators do after an eviction.

By default, nodes have 4 CPUs, and pods request 1 and have the label `app: web`, which `budget()` selects. A
PDB is *closed* if it allows no disruption. An answer is *conditional* if an operator may open such a PDB.
"""

import json

import pytest
from click.testing import CliRunner
from support.builders import ecosystem
from support.builders.what_if import budget, changed, cluster, meta, node, pod, workload
from support.runners.rendering import rendered

import kubestow as ks
from kubestow.cli import main
from kubestow.framework.rules.movable import DESCRIPTIONS
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import snapshot_of
from kubestow.models.inputs.scenario import SECOND, Drain, Scenario, TimedEvent
from kubestow.models.kubernetes.annotations import NON_PREEMPTIBLE
from kubestow.models.moves import MoveStep
from kubestow.outcomes.replay import ReplayFailure
from kubestow.planners.moves.move_answers import move_cluster_for_steps
from kubestow.planners.moves.replay import replay
from kubestow.planners.rebalance import round as move_rounds
from kubestow.planners.simulate.scenarios import scenario_conditions
from kubestow.reports.changes.drain import drain_report

NODES = [node(f"n{number}") for number in range(1, 5)]
LWS = "leaderworkerset.sigs.k8s.io/"


def drain(*objects, drained=("n1",), node_cpus=(4, 4, 4, 4), **options):
    """Drain a cluster whose nodes n1, n2, ... have these CPUs. A possible drain must pass `check`."""
    nodes = [node(f"n{n}", cpu=str(cpus)) for n, cpus in enumerate(node_cpus, 1)]
    snapshot = cluster(*nodes, *objects)
    result = ks.drain(snapshot, list(drained), workers=1, **options)
    assert result.answer.verdict != "possible" or ks.check(result, snapshot).holds
    return result.answer


def evicted(answer):
    return sorted(step.mark.partition("/")[2] for step in answer.steps if step.mark)


def reasons(answer):
    return [item.reason for item in answer.staying]


def owned(item, api_version, owner):
    """Give an object a controller; `owner` is "Kind/name"."""
    kind, name = owner.split("/")
    item["metadata"]["uid"] = item["metadata"]["name"]
    item["metadata"]["ownerReferences"] = [
        {"apiVersion": api_version, "kind": kind, "name": name, "controller": True}
    ]
    return item


def unready(item):
    item["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    return item


@pytest.mark.parametrize(
    "policy, drained, expected",
    [("OrderedReady", "n2", ["unready-predecessor"]), ("OrderedReady", "n1", []), ("Parallel", "n2", [])],
)
def test_an_ordered_stateful_set_waits_for_an_unready_pod(policy, drained, expected):
    item = workload("StatefulSet", "db", replicas=2, podManagementPolicy=policy)
    pods = unready(pod("db-0", "n1", "StatefulSet/db")), pod("db-1", "n2", "StatefulSet/db")
    answer = drain(item, *pods, drained=[drained])
    assert (reasons(answer), answer.verdict == "possible") == (expected, not expected)
    assert any("stay unready: shop/db-0" in text for text in answer.assumptions)
    # `what-if` agrees: removing the node loses a pod for good exactly if the drain cannot move it.
    without_node = changed(cluster(*NODES, item, *pods), {"remove": drained})
    assert bool(without_node.lost) == bool(expected)


@pytest.mark.parametrize("partition, verdict", [(0, "impossible"), (1, "possible")])
def test_a_pod_below_the_partition_keeps_its_size(partition, verdict):
    item = workload("StatefulSet", "db", cpu="9", updateStrategy={"rollingUpdate": {"partition": partition}})
    answer = drain(item, pod("db-0", "n1", "StatefulSet/db"))
    assert answer.verdict == verdict
    assumption = "new pods below the partition equal the old ones: StatefulSet shop/db"
    copied = [text for text in answer.assumptions if "equal the old ones" in text]
    assert copied == ([assumption] if partition > 0 else [])


@pytest.mark.parametrize(
    "spec, succeeded, expected", [({}, 1, ["not-replaced"]), ({}, 0, []), ({"completions": 3}, 1, [])]
)
def test_a_work_queue_job_replaces_no_pod_after_a_success(spec, succeeded, expected):
    job = workload("Job", "crawl", parallelism=2, **spec) | {"status": {"succeeded": succeeded}}
    assert reasons(drain(job, pod("worker", "n1", "Job/crawl"))) == expected


@pytest.mark.parametrize(
    "cost, ready, removed", [("-5", True, "old"), ("5", True, "new"), ("5", False, "old")]
)
def test_scaling_down_follows_readiness_and_then_the_deletion_cost(cost, ready, removed):
    old = pod("old", "n1", "ReplicaSet/web", created="2026-01-01T00:00:00Z")
    old["metadata"]["annotations"] = {"controller.kubernetes.io/pod-deletion-cost": cost}
    new = pod("new", "n1", "ReplicaSet/web", created="2026-02-01T00:00:00Z")
    snapshot = cluster(
        NODES[0], workload("ReplicaSet", "web", replicas=2), old if ready else unready(old), new
    )
    assert changed(snapshot, {"scale": "rs/web", "replicas": 1}).removed == (f"shop/{removed}",)


@pytest.mark.parametrize("limits, pods", [({"max": {"storage": "5Gi"}}, 0), ({"min": {"storage": "5Gi"}}, 1)])
def test_a_limit_range_bounds_claims(limits, pods):
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "50Gi"}}}
    item = workload("StatefulSet", "db", volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": claim}])
    spec = {"limits": [{"type": "PersistentVolumeClaim", **limits}]}
    limit_range = {"apiVersion": "v1", "kind": "LimitRange", "metadata": meta("claims"), "spec": spec}
    assert len(snapshot_of([NODES[0], item, limit_range], expand=True).pods) == pods


def leader_worker_set(*node_names, cpu="1"):
    """Return the pods of groups, each given by the nodes of its members."""
    return [
        owned(
            pod(
                f"chat-{g}-{k}",
                node_name,
                cpu=cpu,
                labels={f"{LWS}name": "chat", f"{LWS}group-index": str(g)},
            ),
            "apps/v1",
            f"StatefulSet/chat-{g}",
        )
        for g, members in enumerate(node_names)
        for k, node_name in enumerate(members.split())
    ]


@pytest.mark.parametrize("rolling", [None, 1])
@pytest.mark.parametrize("limits", [(), (budget(minAvailable=2),)])
def test_groups_restart_whole_and_one_stays_ready(rolling, limits):
    answer = drain(*leader_worker_set("n1 n2", "n1 n2"), *limits, rolling=rolling)
    batches = [sorted(move.pod for move in batch.moves) for stage in answer.stages for batch in stage.batches]
    assert sorted(batches) == [[f"shop/chat-{g}-0", f"shop/chat-{g}-1"] for g in range(2)]
    assert answer.execution.outages == ()
    assert all(item.restarts for item in answer.execution.pods)


def test_a_group_restarts_for_each_of_its_nodes_in_a_rolling_drain():
    answer = drain(*leader_worker_set("n1 n2", cpu="4"), drained=["n1", "n2"], node_cpus=(4, 4, 4), rolling=1)
    assert answer.verdict == "possible"
    assert [stage.nodes for stage in answer.stages] == [("n1",), ("n2",)]
    assert answer.execution.outages == ("LeaderWorkerSet shop/chat",)


def test_a_restarted_pod_may_return_to_its_node():
    answer = drain(*leader_worker_set("n1 n2", cpu="4"), node_cpus=(4, 4, 4))
    assert sorted(step.node for step in answer.steps if step.bind) == ["n2", "n3"]


def test_the_replay_refuses_a_partial_restart():
    snapshot = cluster(*NODES, *leader_worker_set("n1 n2"))
    steps = [
        MoveStep(mark="shop/chat-0-0"),
        MoveStep(leave="shop/chat-0-0"),
        MoveStep(bind="shop/chat-0-0-moved", node="n3"),
    ]
    with pytest.raises(ReplayFailure, match="whose group restarts"):
        replay(move_cluster_for_steps(snapshot, steps, drain=True), steps)


def test_a_rebalance_restarts_no_group():
    answer = ks.rebalance(
        cluster(*NODES[:2], *leader_worker_set("n1 n2")), goal="free-nodes", workers=1
    ).answer
    assert (answer.optimal.steps, {item.reason for item in answer.unmovable}) == (
        (),
        {DESCRIPTIONS["restarts-group"]},
    )


@pytest.mark.parametrize(
    "job_policy, task_policy, expected",
    [
        ({"event": "PodEvicted", "action": "RestartJob"}, None, ["a-0", "a-1", "b-0"]),
        ({"events": ["*"], "action": "RestartTask"}, None, ["a-0", "a-1"]),
        ({"event": "PodFailed", "action": "RestartJob"}, None, ["a-0"]),
        ({"event": "PodEvicted", "action": "RestartJob"}, {"event": "*", "action": "RestartPod"}, ["a-0"]),
        ({"event": "PodEvicted", "action": "AbortJob"}, None, []),
    ],
)
def test_the_policy_of_a_volcano_job_decides_what_restarts(job_policy, task_policy, expected):
    template = workload("Job", "unused")["spec"]["template"]
    tasks = [
        {"name": name, "template": template, "policies": [task_policy] if task_policy else []}
        for name in "ab"
    ]
    version = "batch.volcano.sh/v1alpha1"
    job = {
        "apiVersion": version,
        "kind": "Job",
        "metadata": meta("train"),
        "spec": {"policies": [job_policy], "tasks": tasks},
    }
    pods = [
        owned(pod(name, f"n{number}", labels={"volcano.sh/task-spec": name[0]}), version, "Job/train")
        for number, name in enumerate(["a-0", "a-1", "b-0"], 1)
    ]
    assert evicted(drain(job, *pods)) == expected


def postgres(*node_names):
    """Return a CloudNativePG database with an instance on each node, and a PDB for the first, its primary."""
    owner = "postgresql.cnpg.io/v1", "Cluster/db"
    pods = [
        owned(pod(f"db-{n}", node_name, labels={"primary": str(n == 0)}), *owner)
        for n, node_name in enumerate(node_names)
    ]
    return [*pods, owned(budget(minAvailable=1, selector={"matchLabels": {"primary": "True"}}), *owner)]


@pytest.mark.parametrize("events", [(), (TimedEvent(0, Drain("n1")),)])
def test_only_a_simulated_drain_depends_on_a_databases_operator(events):
    snapshot = cluster(node("n1"), node("n2"), *postgres("n1", "n2"))
    causes = [item.cause for item in scenario_conditions(Scenario("db", snapshot, SECOND, events=events))]
    assert any("operators that open their PDBs" in cause for cause in causes) == bool(events)


def test_a_database_switches_over_and_loses_one_instance_at_a_time():
    answer = drain(*postgres("n1", "n2", "n3"), drained=["n1", "n2"])
    assert [len(batch.moves) for batch in answer.stages[0].batches] == [1, 1]


@pytest.mark.parametrize("node_names, verdict", [(["n1"], "impossible"), (["n1", "n1"], "undecided")])
def test_a_database_needs_an_instance_to_switch_to(node_names, verdict):
    """With one instance, the PDB never opens. With a second on the same node, the operator may open it."""
    answer = drain(*postgres(*node_names))
    [obstacle] = answer.obstacles
    assert (answer.verdict, [item.words for item in obstacle.remedies]) == (
        verdict,
        ["a ready instance on a node that is not drained"],
    )


def virtual_machine(*, live=True):
    """Return the pod of a KubeVirt machine. One that migrates live also has a PDB."""
    owner = "kubevirt.io/v1", "VirtualMachineInstance/vm"
    launcher = owned(pod("launcher", "n1", cpu="2"), *owner)
    return [launcher, owned(budget(minAvailable=1), *owner)] if live else [launcher]


@pytest.mark.parametrize("live, outages", [(True, ()), (False, ("VirtualMachineInstance shop/vm",))])
def test_a_virtual_machine_with_a_budget_migrates_without_an_outage(live, outages):
    answer = drain(*virtual_machine(live=live))
    assert (evicted(answer), answer.execution.outages) == (["launcher"], outages)


@pytest.mark.parametrize("live, verdict", [(True, "impossible"), (False, "possible")])
def test_a_migration_cannot_wait_until_its_node_is_back(live, verdict):
    assert drain(*virtual_machine(live=live), node_cpus=(2, 1), rolling=1).verdict == verdict


@pytest.mark.parametrize("live", [True, False])
def test_rolling_drain_is_advised_only_for_a_machine_that_can_wait(live):
    [obstacle] = drain(*virtual_machine(live=live), node_cpus=(2, 1)).obstacles
    assert obstacle.migrates == live


def test_a_migration_gets_the_capacity_before_a_pod_that_can_wait():
    """n1 is full, and n2 holds either the machine or one of the many larger pods, which can wait for n1."""
    web = [pod(f"web-{n}", "n1", "ReplicaSet/web", cpu="3", labels={"app": "other"}) for n in range(15)]
    answer = drain(*web, *virtual_machine(), node_cpus=(15 * 3 + 2, 3), rolling=1)
    moves = (move for batch in answer.stages[0].batches for move in batch.moves)
    assert [move.pod for move in moves if not move.waits] == ["shop/launcher"]


def test_a_migration_starts_only_once_its_target_is_back():
    web = pod("web", "n2", "ReplicaSet/web", cpu="2", labels={"app": "other"})
    steps = drain(web, *virtual_machine(), drained=["n1", "n2"], node_cpus=(2, 2), rolling=2).steps
    assert steps.index(MoveStep(uncordon="n2")) < steps.index(MoveStep(mark="shop/launcher"))


def test_the_replay_refuses_a_migration_that_waits():
    waiting = drain(*virtual_machine(live=False), node_cpus=(2, 1), rolling=1).steps
    snapshot = cluster(node("n1", cpu="2"), node("n2", cpu="1"), *virtual_machine())
    with pytest.raises(ReplayFailure, match="during a migration"):
        replay(move_cluster_for_steps(snapshot, waiting, drain=True), waiting)


@pytest.mark.parametrize("operated", [postgres("n1", "n2"), virtual_machine()])
def test_an_anonymised_snapshot_keeps_known_operators(operated):
    snapshot = snapshot_of(list(anonymous([*NODES, *operated], Anonymiser())))
    assert ks.drain(snapshot, rolling=1, workers=1).answer.verdict == "possible"


def test_the_revisions_of_an_argo_rollout_are_one_workload():
    pods = [
        pod(
            f"web-{revision}-0",
            "n1",
            f"ReplicaSet/web-{revision}",
            labels={"rollouts-pod-template-hash": revision},
        )
        for revision in ("old", "new")
    ]
    assert drain(*pods).execution.outages == ()
    assert drain(pods[0]).execution.outages == ("Rollout shop/web",)


def free_nodes(snapshot, **options):
    return ks.rebalance(snapshot, "free-nodes", workers=1, **options)


def consolidate(snapshot):
    return ks.consolidate(snapshot, workers=1)


def brokers(api_version="kafka.example.com/v1", cpu="1"):
    """Return a pod on each of n1 and n2, and a closed PDB whose owner has this API version."""
    pods = [pod(f"broker-{n}", f"n{n}", "ReplicaSet/broker", cpu=cpu) for n in (1, 2)]
    return [*pods, owned(budget(minAvailable=2), api_version, "Kafka/events")]


@pytest.mark.parametrize("plan", [free_nodes, consolidate])
@pytest.mark.parametrize(
    "objects, conditional",
    [
        pytest.param(brokers(), True, id="an unknown operator owns the PDB"),
        pytest.param(brokers(api_version="v1"), False, id="an owner in the core API group is no operator"),
        pytest.param(brokers(cpu="3"), False, id="the pods could not share a node anyway"),
        pytest.param(
            [*brokers(), pod("bare-1", "n1", labels={"app": "x"}), pod("bare-2", "n2", labels={"app": "x"})],
            False,
            id="unmovable pods keep both nodes anyway",
        ),
        pytest.param([*postgres("n1", "n2"), pod("bare", "n2")], True, id="a database can switch over"),
        pytest.param([*postgres("n1"), pod("bare", "n2")], False, id="a single instance cannot switch over"),
    ],
)
def test_optimum_is_conditional_on_operator_managed_pdb(plan, objects, conditional):
    result = plan(cluster(node("n1", cpu="4"), node("n2", cpu="4"), *objects))
    headline = " ".join(rendered(result.report()).split())
    assert ("; conditional: PDB shop/keep is closed, but the operator of" in headline) == conditional
    assert not result.answer.optimal.moves


def test_the_condition_stays_if_no_time_is_left_to_refute_it():
    snapshot = cluster(node("n1", cpu="4"), node("n2", cpu="4"), *brokers(cpu="3"))
    [condition] = free_nodes(snapshot, time_limit=1e-6).conditions
    assert condition.pods == ("shop/broker-1", "shop/broker-2")


def test_a_storage_manager_is_evicted_last_and_not_replaced():
    manager = owned(pod("manager", "n1"), "longhorn.io/v1beta2", "InstanceManager/m")
    app = owned(pod("app", "n1", labels={"app": "other"}), "apps/v1", "ReplicaSet/app")
    answer = drain(manager, budget(minAvailable=1), app)
    assert (evicted(answer), reasons(answer)) == (["app"], ["stops-with-node"])
    result = CliRunner().invoke(
        main,
        ["apply-plan", "-", "--accept-conditions", "-o", "json"],
        input=answer.model_dump_json(by_alias=True),
    )
    assert [item["action"] for item in json.loads(result.stdout)][-3:] == ["settle", "stop_pod", "retire"]


def test_the_budget_of_an_unknown_operator_makes_the_verdict_conditional():
    closed = owned(budget(minAvailable=1), "kafka.example.com/v1", "Kafka/events")
    answer = drain(pod("broker-0", "n1", "StatefulSet/broker"), closed)
    assert (answer.verdict, answer.once_open) == ("undecided", "possible")
    assert answer.obstacles[0].remedies
    assert ["may open it" in item.cause for item in answer.conditions] == [True]
    assert "conditional: blocked unless an operator opens PDB shop/keep" in rendered(drain_report(answer))
    assert (
        drain(pod("broker-0", "n1", "StatefulSet/broker"), closed, pod("bare", "n1")).verdict == "impossible"
    )


@pytest.mark.parametrize("kind", ["StatefulSet", "ReplicaSet", "Deployment"])
def test_operator_that_does_not_own_the_budget_is_not_awaited(kind):
    items = [owned(workload(kind, "db"), "kafka.example.com/v1", "Kafka/events")]
    pod_owner = f"{kind}/db"
    if kind == "Deployment":
        items.append(workload("ReplicaSet", "db", owner="Deployment/db"))
        pod_owner = "ReplicaSet/db"
    answer = drain(*items, pod("db-0", "n1", pod_owner), budget(minAvailable=1))
    assert (answer.verdict, bool(answer.obstacles[0].remedies)) == ("impossible", True)


@pytest.mark.parametrize(
    "min_available, pdb_is_shared, outage, assumed",
    [
        (None, False, True, "stay unready"),
        (0, False, True, "stay unready"),
        (1, False, False, "become ready"),
        (1, True, True, "become ready"),
    ],
)
def test_unready_replica_prevents_outage_only_under_own_pdb(min_available, pdb_is_shared, outage, assumed):
    pods = [pod("web-0", "n1", "ReplicaSet/web"), unready(pod("web-1", "n1", "ReplicaSet/web"))]
    others = [pod("api", "n2", "ReplicaSet/api")] if pdb_is_shared else []
    budgets = [] if min_available is None else [budget(minAvailable=min_available)]
    answer = drain(*pods, *others, *budgets)
    assert answer.execution.outages == (("ReplicaSet shop/web",) if outage else ())
    [text] = (text for text in answer.assumptions if "shop/web-1" in text)
    assert assumed in text


def test_an_unready_predecessor_stays_unready_under_a_budget_too():
    pods = unready(pod("db-0", "n1", "StatefulSet/db")), pod("db-1", "n1", "StatefulSet/db")
    answer = drain(workload("StatefulSet", "db", replicas=2), *pods, budget(minAvailable=1))
    assert [text for text in answer.assumptions if "shop/db-0" in text] == [
        "these pods, and any replacements of them, stay unready: shop/db-0"
    ]


def test_one_pod_of_a_kueue_job_moves_alone():
    labels, annotations = {ecosystem.KUEUE + "podset": "main"}, {ecosystem.KUEUE + "workload": "acme"}
    pods = ecosystem.pods("render", 2, labels, annotations)
    for item, node_name in zip(pods, ("a1x", "a1y"), strict=True):
        item["spec"]["nodeName"] = node_name
    queued = [*ecosystem.queue(), ecosystem.workload(ecosystem.pod_set(2))]
    snapshot = snapshot_of([*ecosystem.nodes(a1x=1, a1y=2), *queued, *pods])
    assert evicted(ks.drain(snapshot, ["a1x"], workers=1).answer) == ["render-0"]


def test_a_pod_that_its_scheduler_never_preempts_can_be_drained():
    item = pod("serve", "n1", "ReplicaSet/serve")
    item["metadata"]["annotations"] = {NON_PREEMPTIBLE: "true"}
    assert evicted(drain(item)) == ["serve"]


@pytest.mark.parametrize("plan", [free_nodes, consolidate])
def test_interrupt_in_the_second_search_keeps_the_answer_and_its_condition(monkeypatch, plan):
    """A second search, without the operator's PDB, drops the condition if opening that PDB gains nothing."""
    blocked_by_pdbs = move_rounds._blocked_by_pdbs  # noqa: SLF001

    def interrupt_without_pdbs(indexed, options):
        if not indexed.snapshot.pod_disruption_budgets:
            raise KeyboardInterrupt
        return blocked_by_pdbs(indexed, options)

    monkeypatch.setattr(move_rounds, "_blocked_by_pdbs", interrupt_without_pdbs)
    with pytest.raises(KeyboardInterrupt) as raised:
        plan(cluster(node("n1", cpu="4"), node("n2", cpu="4"), *brokers(cpu="3")))
    answer = raised.value.result.answer
    assert answer.conditions
    interrupted = answer.stats.interrupted if plan is free_nodes else answer.interrupted
    assert interrupted


def test_a_database_may_not_switch_over_while_an_instance_is_unready():
    objects = postgres("n1", "n2", "n3")
    objects[2]["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    assert drain(*objects).verdict == "undecided"


@pytest.mark.parametrize("drained, is_conditional", [("n1", True), ("n2", False)])
def test_only_the_drain_of_a_primary_depends_on_a_switchover(drained, is_conditional):
    answer = drain(*postgres("n1", "n2", "n3"), drained=[drained])
    assert ["has taken over" in item.cause for item in answer.conditions] == [True] * is_conditional
