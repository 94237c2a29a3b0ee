"""A server without MutatingAdmissionPolicy, and a scheduler that packs pods."""

import pytest
from support.control_plane.objects import node, workload

PACKING = {"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}
PROFILES = {"profiles": [{"schedulerName": "default-scheduler", "pluginConfig": [PACKING]}]}


@pytest.mark.control_plane(
    flags={"kube-apiserver": ["--feature-gates=MutatingAdmissionPolicy=false"]}, scheduler_config=PROFILES
)
def test_cordons_are_offered_and_steer(cluster):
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
