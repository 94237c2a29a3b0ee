"""A server without MutatingAdmissionPolicy, and a scheduler that packs pods.

An apply script normally steers each pod to its planned node through such a policy. Without one, it can steer
by cordoning the other nodes.
"""

import pytest
from support.control_plane.client import poll_until
from support.control_plane.objects import node, workload

PACKING = {"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}
PROFILES = {"profiles": [{"schedulerName": "default-scheduler", "pluginConfig": [PACKING]}]}
WITHOUT_POLICIES = pytest.mark.control_plane(
    flags={"kube-apiserver": ["--feature-gates=MutatingAdmissionPolicy=false"]}, scheduler_config=PROFILES
)


@WITHOUT_POLICIES
def test_cordon_steering_is_offered_and_works(cluster):
    cluster.add(node("n1", 8))
    cluster.run(workload("large", 3000), workload("small", 2000, 2))
    cluster.add(node("n2", 4), node("n3", 3), node("repair"))
    cluster.shell("kubectl cordon repair")
    answer = cluster.ask("drain", "n1")
    refusal = cluster.apply(answer, code=1).stderr
    assert "--steering cordons" in refusal
    assert "nothing was changed" in refusal
    cluster.apply(answer, "--steering", "cordons")
    assert (cluster.nodes_of("large"), cluster.nodes_of("small")) == (["n3"], ["n2", "n2"])
    assert (cluster.cordoned(), cluster.leftovers()) == (["n1", "repair"], [])


@WITHOUT_POLICIES
def test_moves_that_need_no_steering_outlast_restart_of_api_server(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("web", 1000))
    cluster.add(node("n2"))
    answer = cluster.ask("drain", "n1")
    # On a frozen node the evicted pod never disappears, so the script keeps polling until it "is gone".
    cluster.plane.kubelet.frozen.add("n1")
    (cluster.folder / "record_failure.sh").write_text('kubectl "$@" || { touch failed; exit 1; }')
    with cluster.applying(answer, KUBECTL="sh record_failure.sh") as await_output:
        await_output("is gone")
        # Keep the server down until one of these polls has failed.
        (cluster.folder / "failed").unlink(missing_ok=True)
        with cluster.plane.api_server_down():
            poll_until((cluster.folder / "failed").exists)
    assert (cluster.nodes_of("web"), cluster.cordoned(), cluster.leftovers()) == (["n2"], ["n1"], [])
