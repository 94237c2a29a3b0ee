"""Among plans of equal tiers, the planners choose one that needs no condition and stops no workload."""

import pytest
from support.builders import dumps

import kubestow as ks

pytestmark = pytest.mark.slow
ARCH = "kubernetes.io/arch"
NAMES = ["a", "m", "z"]  # for the pod or node that matters, so that no order by name passes by chance


def node(name, architecture="amd64", cpu="4"):
    host = dumps.node(name, cpu=cpu)
    host["metadata"]["labels"][ARCH] = architecture
    return host


def replicas(owner, *nodes, cpu="1"):
    return [dumps.pod(f"shop/{owner}-{k}", on, owner=owner, cpu=cpu) for k, on in enumerate(nodes)]


@pytest.mark.parametrize("only", NAMES)
def test_spreading_moves_replicas_and_not_the_only_one(tmp_path, only):
    pods = [*replicas("mm", *["n1"] * 5, cpu="100m"), *replicas(only, "n1", cpu="100m")]
    cluster = dumps.load_objects(tmp_path, node("n1"), node("n2"), *pods)
    answer = ks.rebalance(cluster, goal="spread", workers=1).answer
    assert [move.pod.startswith("shop/mm-") for move in answer.optimal.moves] == [True] * 3


@pytest.mark.parametrize("host", NAMES)
def test_freed_node_is_not_that_of_an_only_replica(tmp_path, host):
    others = [name for name in NAMES if name != host]
    pods = [*replicas("web", *others, cpu="2"), *replicas("dns", host, cpu="2")]
    cluster = dumps.load_objects(tmp_path, *map(node, NAMES), *pods)
    answer = ks.rebalance(cluster, goal="free-nodes", workers=1).answer
    assert len(answer.optimal.freed) == 1
    assert answer.execution.outages == ()


@pytest.mark.parametrize("arm", NAMES)
def test_drain_keeps_the_architecture(tmp_path, arm):
    hosts = [node(name, "arm64", cpu="64") if name == arm else node(name) for name in NAMES]
    cluster = dumps.load_objects(tmp_path, node("old"), *hosts, *replicas("web", "old", "old", "old"))
    answer = ks.drain(cluster, ["old"], workers=1).answer
    assert answer.verdict == "possible"
    assert "architecture" not in dumps.causes(answer)


@pytest.mark.parametrize("arm", NAMES)
def test_freeing_nodes_keeps_the_architecture(tmp_path, arm):
    first, second = (name for name in NAMES if name != arm)
    hosts = [node(arm, "arm64"), node(first), node(second)]
    pods = [*replicas("web", first, second, cpu="2"), *replicas("edge", arm, cpu="2")]
    answer = ks.rebalance(dumps.load_objects(tmp_path, *hosts, *pods), goal="free-nodes", workers=1).answer
    assert len(answer.optimal.freed) == 1
    assert "architecture" not in dumps.causes(answer)


def test_tiers_outrank_these_preferences(tmp_path):
    pods = [*replicas("dns", "n1"), *replicas("edge", "n2")]
    cluster = dumps.load_objects(tmp_path, node("n1"), node("n2", "arm64"), *pods)
    answer = ks.rebalance(cluster, goal="free-nodes", workers=1).answer
    assert len(answer.optimal.freed) == len(answer.execution.outages) == 1
    assert "another CPU architecture" in dumps.causes(answer)
