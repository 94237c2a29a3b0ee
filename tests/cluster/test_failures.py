"""Stale plans change nothing, and a script that stops leaves nothing behind."""

from itertools import count

import pytest
from support.control_plane.client import poll_until
from support.control_plane.objects import anti_affinity, bare_pod, budget, documented_role, node, workload


def set_up_and_plan_drain(cluster, *flags):
    """Run one web pod on n1, add the empty node n2, and return the answer of `kubestow drain n1`.

    The pod requests 3 of a node's 4 cores (`cpu` is in millicores).
    """
    cluster.add(node("n1", disk="ssd"))
    cluster.run(workload("web", cpu=3000, nodeSelector={"disk": "ssd"}, **anti_affinity("web")))
    cluster.add(node("n2", disk="ssd"))
    return cluster.ask("drain", "n1", *flags)


SHRINK = """kubectl patch node n2 --subresource status -p '{"status":{"allocatable":{"cpu":"2500m"}}}'"""
STALE = {
    "n2 does not exist": "kubectl delete node n2",
    "n2 is cordoned": "kubectl cordon n2",
    "n2 has the new taint": "kubectl taint node n2 team=a:NoSchedule",
    "n2 lacks the label disk=ssd": "kubectl label node n2 disk-",
    "n2 has less allocatable cpu": SHRINK,
    "has ended or was replaced": "kubectl delete deployment web -n shop --cascade=foreground",
    "n2 runs pod shop/late": bare_pod("late", cpu=3000, nodeName="n2"),
    "n1 runs pod shop/late": bare_pod("late", cpu=100, nodeName="n1"),
    "cannot evict": budget("web", minAvailable=1),
}
"""Each expected message, with the change that causes it: a shell command, or an object to create."""


@pytest.mark.parametrize("message", STALE)
def test_stale_answer_is_refused_before_first_change(cluster, message):
    answer, change = set_up_and_plan_drain(cluster), STALE[message]
    if isinstance(change, str):
        cluster.shell(change)
    else:
        cluster.add(change)
    kubectl = cluster.kubectl_with_write_hook("*", "touch written")
    assert message in cluster.apply(answer, code=1, WAIT_SECONDS="0", KUBECTL=kubectl).stderr
    assert not (cluster.folder / "written").exists()
    assert not cluster.ask("check", cluster.save(answer), code=1)["holds"]


def test_missing_permissions_are_found_before_first_change(cluster):
    role = documented_role("apply.md")
    role["rules"] = [rule for rule in role["rules"] if rule["resources"] != ["pods/status"]]
    error = cluster.apply(
        set_up_and_plan_drain(cluster), code=1, KUBECONFIG=cluster.account("limited", role)
    ).stderr
    assert "missing RBAC permission" in error
    assert "nothing was changed" in error


def test_drain_goes_on_if_pod_lands_elsewhere(cluster):
    answer = set_up_and_plan_drain(cluster)
    cluster.add(node("n3", disk="ssd"))
    cluster.save(bare_pod("late", cpu=3000, nodeName="n2"), "late.json")
    kubectl = cluster.kubectl_with_write_hook("*/eviction*", "kubectl create -n shop -f late.json")
    assert "landed on n3" in cluster.apply(answer, KUBECTL=kubectl).stdout
    assert (cluster.nodes_of("web"), cluster.cordoned(), cluster.leftovers()) == (["n3"], ["n1"], [])


def test_second_script_is_refused_while_one_runs(cluster):
    answer = set_up_and_plan_drain(cluster)
    cluster.plane.kubelet.frozen.add("n1")
    with cluster.applying(answer, "--steering", "cordons") as await_output:
        await_output("is gone")
        assert "another plan" in cluster.apply(answer, code=1).stderr
        assert cluster.cordoned() == ["n1"]
    assert cluster.leftovers() == []


def test_lock_decides_between_scripts_that_pass_their_checks_together(cluster):
    answer = set_up_and_plan_drain(cluster)
    # This kubectl lets a rival script take the lock, a label on n1, just before ours tries to.
    (cluster.folder / "rival.sh").write_text("""
        case "$*" in *resourceVersion*kubestow/lock*) kubectl label node n1 kubestow/lock=rival ;; esac
        exec kubectl "$@"
    """)
    error = cluster.apply(answer, code=1, KUBECTL="sh rival.sh").stderr
    assert "another plan" in error
    assert "nothing was changed" in error
    assert cluster.nodes_of("web") == ["n1"]
    assert cluster.leftovers() == ["n1"], "the rival's lock must stay"


def test_context_is_pinned(cluster):
    config = cluster.folder / "own.kubeconfig"
    config.write_text((cluster.folder / "admin.kubeconfig").read_text())
    switch = "kubectl config set-context other --cluster test --user nobody; kubectl config use-context other"
    kubectl = cluster.kubectl_with_write_hook("*/eviction*", switch)
    cluster.apply(set_up_and_plan_drain(cluster), KUBECTL=kubectl, KUBECONFIG=str(config))
    assert "current-context: other" in config.read_text()
    assert cluster.nodes_of("web") == ["n2"]


def test_eviction_is_retried_while_its_budget_refuses(cluster):
    answer = set_up_and_plan_drain(cluster)
    cluster.save(budget("web", minAvailable=1), "budget.json")
    # This kubectl creates a blocking budget just before the first eviction, and removes it afterwards.
    (cluster.folder / "once.sh").write_text("""
        case "$*" in *'/eviction '*) [ -f refused ] || {
          kubectl create -n shop -f budget.json
          kubectl wait -n shop pdb/web '--for=jsonpath={.status.currentHealthy}=1'
          kubectl "$@" || { touch refused; kubectl delete -n shop pdb/web; exit 1; }
        } ;; esac
        exec kubectl "$@"
    """)
    cluster.apply(answer, KUBECTL="sh once.sh")
    assert (cluster.folder / "refused").exists()
    assert cluster.nodes_of("web") == ["n2"]


def test_node_stays_cordoned_until_it_is_ready_after_its_maintenance(cluster):
    cluster.add(node("n1"), node("n2"))
    answer = cluster.ask("drain", "n1", "--rolling", 1)
    for status in ("True", "False"):
        patch = f'{{"status":{{"conditions":[{{"type":"Ready","status":"{status}"}}]}}}}'
        (cluster.folder / f"ready-{status}.sh").write_text(
            f"kubectl patch node $1 --subresource status -p '{patch}'"
        )
    # This kubectl appends a line to `polls` whenever the script asks whether n1 is ready.
    polls = cluster.folder / "polls"
    polls.write_text("")
    (cluster.folder / "counting.sh").write_text(
        'case "$*" in *nodes/n1*Ready*) echo >>polls ;; esac; exec kubectl "$@"'
    )
    with cluster.applying(answer, MAINTAIN="sh ready-False.sh", KUBECTL="sh counting.sh"):
        poll_until(lambda: len(polls.read_text()) > 1)
        assert cluster.cordoned() == ["n1"]
        cluster.shell("sh ready-True.sh n1")
    assert (cluster.cordoned(), cluster.leftovers()) == ([], [])


def test_node_whose_maintenance_fails_stays_cordoned(cluster):
    error = cluster.apply(set_up_and_plan_drain(cluster, "--rolling", 1), code=1, MAINTAIN="false").stderr
    assert "n1 stays cordoned" in error
    assert (cluster.cordoned(), cluster.leftovers()) == (["n1"], [])


@pytest.mark.parametrize("signal, code", [("INT", 130), ("TERM", 143)])
def test_interrupt_cleans_up(cluster, signal, code):
    kubectl = cluster.kubectl_with_write_hook("*nominatedNodeName*", f"kill -{signal} $SCRIPT_PID")
    error = cluster.apply(set_up_and_plan_drain(cluster), code=code, KUBECTL=kubectl).stderr
    assert "evict shop/web-" in error.partition("completed:")[2].partition("stopped at:")[0]
    assert (cluster.cordoned(), cluster.leftovers()) == ([], [])
    cluster.await_running("web")


def test_cleanup_mode_reopens_cluster_that_was_steered_by_cordons(cluster):
    arguments = (set_up_and_plan_drain(cluster), "--steering", "cordons")
    cluster.apply(
        *arguments, code=-9, KUBECTL=cluster.kubectl_with_write_hook("*/eviction*", "kill -9 $SCRIPT_PID")
    )
    assert (cluster.cordoned(), cluster.nodes_with_hold_taint()) == (["n1"], ["n1", "n2"])
    cluster.apply(*arguments, CLEANUP="1")
    assert (cluster.cordoned(), cluster.leftovers()) == ([], [])


@pytest.mark.parametrize("first", [1, 2, 3])
def test_cleanup_mode_after_kill_at_every_write(cluster, first):
    """Kill the script after every third write in turn, until it finishes."""
    log = cluster.folder / "writes"
    log.write_text("")
    answer = set_up_and_plan_drain(cluster)
    for killed_at in count(first, 3):
        if "/eviction" in log.read_text():  # until then, the cleanup must leave the plan applicable
            cluster.reset()
            answer = set_up_and_plan_drain(cluster)
        log.write_text("")
        kill = f'echo "$*" >>writes; [ $(wc -l <writes) -ne {killed_at} ] || kill -9 $SCRIPT_PID'
        result = cluster.apply(answer, code=None, KUBECTL=cluster.kubectl_with_write_hook("*", kill))
        if result.returncode == 0:
            break
        assert result.returncode == -9, result.stderr
        if killed_at == 1:
            assert "CLEANUP=1" in cluster.apply(answer, code=1).stderr
            assert cluster.leftovers()
        cluster.apply(answer, CLEANUP="1")
        cluster.await_running("web")
        # Cleanup keeps the cordon only once the script has made it permanent by removing its marker label.
        final_cordon = '"kubestow/temporary-cordon":null}},"spec":{"unschedulable":true}'
        drained = final_cordon in log.read_text()
        assert (cluster.cordoned(), cluster.leftovers()) == (["n1"] if drained else [], [])
        if '"kubestow/lock":null' in log.read_text():  # the last write
            break
    assert killed_at > 10
