"""A recreated group with an exclusive topology stays in one domain. Each node holds one pod."""

import pytest
from support.builders.dumps import node, pod, pod_spec, workload

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes import lws

pytestmark = pytest.mark.slow
RACK = "example.com/rack"


def nodes(*sizes):
    for rack, size in enumerate(sizes, 1):
        for k in range(1, size + 1):
            item = node(f"r{rack}-{k}", kubelet=False)
            item["metadata"]["labels"][RACK] = f"r{rack}"
            yield item


def terms(*requirements):
    selector = {"matchExpressions": [{"key": lws.GROUP_KEY, **each} for each in requirements]}
    return {
        "requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": RACK, "labelSelector": selector}]
    }


def group(index, rack, size, *, templates, annotations=()):
    """Return a group as its operator makes it: the leader has affinities, and the workers a node selector."""
    key, name = f"key{index}", f"chat-{index}"
    affinity = {
        "podAffinity": terms({"operator": "In", "values": [key]}),
        "podAntiAffinity": terms({"operator": "Exists"}, {"operator": "NotIn", "values": [key]}),
    }
    pin = {"nodeSelector": {RACK: rack}}
    for k in range(size):
        owner = name if k else "chat"
        spec = pin if k else {"affinity": affinity}
        item = pod(f"ml/{name}-{k}" if k else f"ml/{name}", f"{rack}-{k + 1}", owner=owner, cpu="4", **spec)
        meta = item["metadata"]
        meta["ownerReferences"][0] |= {"kind": "StatefulSet", "uid": f"uid-StatefulSet-{owner}"}
        meta["labels"] |= {f"{lws.PREFIX}name": "chat", f"{lws.PREFIX}group-index": str(index)}
        meta["labels"] |= {lws.GROUP_KEY: key, lws.WORKER_INDEX: str(k)}
        meta["annotations"] = {lws.EXCLUSIVE: RACK, **dict(annotations)}
        yield item
    if templates:
        options = {"template": pod_spec("4", **pin), "podManagementPolicy": "Parallel"}
        yield workload(
            "StatefulSet", f"ml/{name}", size - 1, reports=size - 1, ordinals={"start": 1}, **options
        )


def racks_after_drain(objects, drained):
    snapshot = snapshot_of(objects)
    result = ks.drain(snapshot, [drained], workers=1)
    assert result.answer.verdict != "possible" or ks.check(result, snapshot).holds
    moves = [move for stage in result.answer.stages for batch in stage.batches for move in batch.moves]
    return [move.target.partition("-")[0] for move in moves]


@pytest.mark.parametrize("templates", [False, True])
@pytest.mark.parametrize("drained", ["r1-1", "r1-2"])
@pytest.mark.parametrize("sizes, rack", [((3, 2, 3), "r3"), ((4, 1), "r1")])
def test_group_is_recreated_in_one_rack_that_holds_it(sizes, rack, drained, templates):
    objects = [*nodes(*sizes), *group(0, "r1", 3, templates=templates)]
    assert racks_after_drain(objects, drained) == [rack] * 3


def test_group_does_not_enter_the_rack_of_another():
    objects = [*nodes(2, 4), *group(0, "r1", 2, templates=True), *group(1, "r2", 2, templates=True)]
    assert racks_after_drain(objects, "r1-1") == []


@pytest.mark.parametrize("sizes, racks", [((3, 3), ["r1", "r1"]), ((2, 3), [])])
def test_group_with_exclusive_subgroups_keeps_its_rack(sizes, racks):
    members = group(
        0, "r1", 2, templates=True, annotations={lws.SUBGROUP_EXCLUSIVE: "kubernetes.io/hostname"}
    )
    assert racks_after_drain([*nodes(*sizes), *members], "r1-1") == racks
