"""GPU fractions of KAI, HAMi and Volcano are shares of single cards."""

import json

import pytest
import yaml
from support.assertions.plans import SHORT_SOLVE_OPTIONS
from support.builders.ecosystem import obj, placed_count, solve
from support.builders.what_if import changed
from support.releases import each_release  # noqa: F401
from support.runners.drains import drain

import kubestow
from kubestow.api.notes import conditions_on
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import parse_snapshot, snapshot_of
from kubestow.instances.node_groups.existing import existing_shapes
from kubestow.instances.writing import snapshot_json
from kubestow.models.errors import InputError
from kubestow.models.inputs.purchases import PRICE_SCALE
from kubestow.models.kubernetes.gpu_sharing import GPU, HAMI, VOLCANO
from kubestow.planners.moves.task import DrainOptions
from kubestow.solver.api import solve_round


def gpu_node(name, resources, labels=None, annotations=None):
    meta = {"labels": {"kubernetes.io/hostname": name, **(labels or {})}, "annotations": annotations}
    return obj("v1", "Node", name, meta) | {"status": {"allocatable": {"cpu": 64, "pods": 110, **resources}}}


def gpu_pod(name, limits=None, annotations=None, labels=None, **spec):
    containers = [{"name": "main", "image": "acme", "resources": {"limits": limits or {}}}]
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": True}
    meta = {"annotations": annotations, "labels": labels, "ownerReferences": [owner]}
    return obj("v1", "Pod", name, meta, containers=containers, **spec)


def kai_node(name, cards, memory=16000):
    return gpu_node(name, {GPU: cards}, {"nvidia.com/gpu.memory": str(memory)})


def kai_pod(name, fraction=None, memory=None, card=None, **spec):
    """Return a pod that requests a fraction of a card, or MiB of it. `card` is the one it already uses."""
    annotations = {"gpu-fraction": fraction} if fraction else {"gpu-memory": memory}
    return gpu_pod(name, None, annotations, card and {"runai-gpu-group": card}, **spec)


def hami_node(name, cards, slots=10):
    """Return a node with healthy cards of 16000 MiB, each of which `slots` pods can share."""
    # The fields of a card: id, slots, MiB, percentage of cores, type, NUMA node, healthy.
    register = "".join(f"GPU-acme{k},{slots},16000,100,NVIDIA-acme,0,true:" for k in range(cards))
    return gpu_node(name, {GPU: cards * slots}, annotations={HAMI.cards_annotation: register})


def hami_pod(name, running_on_card=None, *, cards=1, mem=None, mem_percentage=None, cores=None):
    """Return a pod that requests these amounts of each card. It is pending, or runs on a card of node n."""
    amounts = {HAMI.memory: mem, HAMI.percentage: mem_percentage, HAMI.cores: cores}
    limits = {GPU: cards} | {resource: amount for resource, amount in amounts.items() if amount is not None}
    if running_on_card is None:
        return gpu_pod(name, limits, schedulerName="hami-scheduler")
    allocated = f"GPU-acme{running_on_card},NVIDIA,{mem},0:;"  # id, type, MiB, percentage of cores
    return gpu_pod(name, limits, {HAMI.allocated: allocated}, nodeName="n")


def numbered(make, count, *arguments, **options):
    return [make(f"p{k}", *arguments, **options) for k in range(count)]


HALF_USED = [kai_node("n", 2), *(kai_pod(f"r{k}", "0.5", card=f"acme{k}", nodeName="n") for k in range(2))]
VOLCANO_NODE = gpu_node(
    "n",
    {VOLCANO.card_count: 20},
    annotations={
        VOLCANO.cards_annotation: (
            "GPU-acme0,10,16000,acme,true,hami-core:GPU-acme1,10,16000,acme,false,hami-core:"
        )
    },
)
ONE_UNHEALTHY = gpu_node(
    "n",
    {GPU: 20},
    annotations={
        HAMI.cards_annotation: "GPU-acme0,10,16000,100,acme,0,false:GPU-acme1,10,16000,100,acme,0,true:"
    },
)
ON_BOTH_CARDS = gpu_pod(
    "r",
    {GPU: 2, HAMI.memory: 8000},
    {HAMI.allocated: "GPU-acme0,NVIDIA,8000,0:GPU-acme1,NVIDIA,8000,0:;"},
    nodeName="n",
)
# name -> (objects, number of pods placed)
CASES = {
    "a pod on an unhealthy card leaves the others free": (
        [ONE_UNHEALTHY, hami_pod("r", running_on_card=0, mem=16000), *numbered(hami_pod, 3, mem=8000)],
        2,
    ),
    "a pod on an unhealthy and a healthy card uses the healthy one": (
        [ONE_UNHEALTHY, ON_BOTH_CARDS, *numbered(hami_pod, 3, mem=8000)],
        1,
    ),
    "fractions do not span cards": ([kai_node("n", 2), *numbered(kai_pod, 3, "0.6")], 2),
    "memory and fractions share a card": (
        [kai_node("n", 1), kai_pod("m", memory="8000"), *numbered(kai_pod, 3, "0.25")],
        3,
    ),
    "a fraction follows the card's size": (
        [kai_node("n", 1), kai_node("big", 1, 32000), *numbered(kai_pod, 5, "0.5")],
        4,
    ),
    "running pods stay on their cards": ([*HALF_USED, kai_pod("p", "0.6"), gpu_pod("whole", {GPU: 1})], 0),
    "a whole GPU takes a card": (
        [kai_node("n", 2), gpu_pod("whole", {GPU: 1}, nodeName="n"), *numbered(kai_pod, 3, "0.5")],
        2,
    ),
    "a reservation pod is not a second user": (
        [
            kai_node("n", 2),
            kai_pod("r", "0.5", card="acme", nodeName="n"),
            gpu_pod("reservation", {GPU: 1}, labels={"runai-gpu-group": "acme"}, nodeName="n"),
            *numbered(kai_pod, 4, "0.5"),
        ],
        3,
    ),
    "HAMi memory": ([hami_node("n", 2), *numbered(hami_pod, 3, mem=9000)], 2),
    "HAMi percentage": ([hami_node("n", 1), *numbered(hami_pod, 3, mem_percentage=40)], 2),
    "HAMi cores": ([hami_node("n", 1), *numbered(hami_pod, 4, mem=100, cores=30)], 3),
    "HAMi split count": ([hami_node("n", 1, slots=2), *numbered(hami_pod, 3, mem=100)], 2),
    "HAMi distinct cards": ([hami_node("n", 1), hami_pod("p", cards=2, mem=100)], 0),
    "HAMi allocations": (
        [
            hami_node("n", 2),
            *(hami_pod(f"r{k}", running_on_card=k, mem=100) for k in range(2)),
            hami_pod("whole"),
        ],
        0,
    ),
    "Volcano skips an unhealthy card": (
        [
            VOLCANO_NODE,
            *numbered(gpu_pod, 3, {VOLCANO.card_count: 1, VOLCANO.memory: 8000}, schedulerName="volcano"),
        ],
        2,
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_gpu_share_must_fit_on_one_card(case):
    objects, placed = CASES[case]
    solution = solve(objects)
    assert (len(solution.placed), solution.proven) == (placed, True)


@pytest.mark.parametrize("case", CASES)
def test_anonymised_or_rewritten_input_places_same_number_of_pods(case):
    objects, _ = CASES[case]
    renamed = list(anonymous(objects, Anonymiser()))
    assert "acme" not in str(renamed)
    rewritten = parse_snapshot([("file", snapshot_json(snapshot_of(objects)))], name="file")
    expected = len(kubestow.greedy(snapshot_of(objects)).placed)
    for snapshot in (snapshot_of(renamed), rewritten):
        assert len(kubestow.greedy(snapshot).placed) == expected


def test_assumed_price_counts_cards_and_not_their_slots():
    """A core is assumed to cost 0.03 and a card 1. The node advertises its 2 cards as 20 GPUs."""
    node = hami_node("n", cards=2, slots=10)
    node["status"]["allocatable"]["cpu"] = 100
    [offer] = existing_shapes(snapshot_of([node])).offers
    assert offer.price == (3 + 2) * PRICE_SCALE  # 100 * 0.03 + 2 * 1


def test_fit_counts_shares(tmp_path):
    (tmp_path / "pod.json").write_text(json.dumps(kai_pod("p", "0.25")), encoding="utf-8")
    for pod in (tmp_path / "pod.json", "r0"):
        copies = kubestow.fit(snapshot_of(HALF_USED), pod, workers=1).fit.optimal.copies
        assert copies == (2 if pod == "r0" else 4)


def test_drain_needs_a_card_for_each_replacement():
    for cards, verdict in ((1, "possible"), (0, "impossible")):
        snapshot = snapshot_of([*HALF_USED, kai_node("spare", cards)])
        assert kubestow.drain(snapshot, ["n"], workers=1).answer.verdict == verdict


@pytest.mark.slow
def test_provisioned_nodes_get_shareable_cards(tmp_path):
    template = {"allocatable": {"cpu": 8, "pods": 110, GPU: 1}, "labels": {"nvidia.com/gpu.memory": "16000"}}
    groups = {"kind": "NodeGroups", "nodeGroups": [{"name": "gpu", "price": 1, "template": template}]}
    (tmp_path / "groups.yaml").write_text(yaml.safe_dump(groups), encoding="utf-8")
    snapshot = snapshot_of([*HALF_USED, *numbered(kai_pod, 2, "0.7"), gpu_pod("whole", {GPU: 1})])
    assert kubestow.provision(snapshot, [str(tmp_path / "groups.yaml")], workers=1).answer.purchase.nodes == 3


@pytest.mark.parametrize(
    "item",
    [
        kai_pod("p", "1.5"),
        kai_pod("p", "half"),
        kai_pod("p", memory="1Gi"),
        gpu_node("n", {}, None, {HAMI.cards_annotation: "a,b:"}),
    ],
)
def test_invalid_gpu_annotation_error_names_annotation(item):
    with pytest.raises(InputError, match=r"metadata\.annotations\["):
        snapshot_of([item])


@pytest.mark.parametrize(
    "fraction, memory", [(str(1 / 60), 266), ("5e-1", 8000), ("+.25", 4000), ("1.", None)]
)
def test_every_decimal_spelling_of_a_fraction_is_read(fraction, memory):
    """The fraction becomes a request for that part of the card's 16000 MiB, rounded down."""
    for objects in ([kai_pod("p", fraction)], anonymous([kai_pod("p", fraction)], Anonymiser())):
        [claim] = snapshot_of([kai_node("n", 1), *objects]).resource_claims
        capacity = claim.spec.devices.requests[0].exactly.capacity
        if memory is None:  # a whole card is requested without an amount
            assert capacity is None
        else:
            assert capacity.requests["memory"] == memory


def test_pod_on_an_unhealthy_card_needs_a_healthy_one_after_a_drain():
    running = [ONE_UNHEALTHY, hami_pod("r", running_on_card=0, mem=9000), hami_node("spare", 1)]
    other = gpu_pod("other", {GPU: 1, HAMI.memory: 9000}, nodeName="spare")
    for objects, verdict in ((running, "possible"), ([*running, other], "impossible")):
        assert kubestow.drain(snapshot_of(objects), ["n"], workers=1).answer.verdict == verdict


def with_cordon(node, cards):
    node["metadata"]["annotations"]["hami.io/device-cordon"] = cards
    return node


def holder(name, cores):
    limits = {GPU: 1, HAMI.memory: 1000, HAMI.cores: cores}
    return gpu_pod(name, limits, {HAMI.allocated: f"GPU-acme0,NVIDIA,1000,{cores}:;"}, nodeName="n")


def gpu_quota(resource, limit):
    return obj("v1", "ResourceQuota", "acme", hard={f"limits.{resource}": limit})


@pytest.mark.parametrize(
    "cluster, request_, placed",
    [
        ([with_cordon(hami_node("n", 2), "GPU-acme1")], {"mem": 9000}, 1),
        ([with_cordon(hami_node("n", 2), "GPU-acme0, GPU-acme1")], {}, 0),
        ([hami_node("n", 2), holder("r", 0)], {"mem": 1000, "cores": 100}, 1),
        ([hami_node("n", 1), holder("r", 100)], {"mem": 1000}, 0),
        ([hami_node("n", 1), holder("r", 50), holder("s", 50)], {"mem": 1000}, 0),
        ([hami_node("n", 1), holder("r", 99)], {"mem": 1000}, 3),
        ([hami_node("n", 2), holder("r", 0), gpu_quota(HAMI.memory, 4000)], {"mem": 1000, "cards": 2}, 1),
        ([hami_node("n", 3), gpu_quota(HAMI.memory, 8000)], {"mem_percentage": 25}, 2),
        ([hami_node("n", 3), gpu_quota(HAMI.cores, 250)], {}, 2),
    ],
)
def test_hami_honours_cordons_exclusive_cores_and_quotas(cluster, request_, placed):
    assert placed_count([*cluster, *numbered(hami_pod, 3, **request_)]) == placed


@pytest.mark.slow
def test_suggest_raises_a_hami_quota():
    objects = [hami_node("n", 1), gpu_quota(HAMI.memory, 1000), hami_pod("p", mem=3000)]
    assert "kubectl patch resourcequota acme -n default" in str(
        kubestow.suggest(snapshot_of(objects), workers=1)
    )


def container_memory(**bounds):
    return {f"nvidia.com/container.main.gpu-memory.{bound}": text for bound, text in bounds.items()}


@pytest.mark.parametrize("bounds, placed", [({"request": "6Gi", "limit": "12Gi"}, 2), ({"limit": "12Gi"}, 1)])
def test_kai_container_memory_is_the_request_or_else_the_limit(bounds, placed):
    assert placed_count([kai_node("n", 1), *numbered(gpu_pod, 3, None, container_memory(**bounds))]) == placed


def test_invalid_kai_container_memory_is_refused():
    with pytest.raises(InputError, match=r"gpu-memory\.request.*must be a positive amount"):
        snapshot_of([kai_node("n", 1), gpu_pod("p", None, container_memory(request="lots"))])


def test_cordoned_cards_are_not_reported_as_missing_resource_slices(tmp_path):
    file = tmp_path / "cluster.json"
    file.write_text(json.dumps([with_cordon(hami_node("n", 1), "GPU-acme0"), hami_pod("p", mem=1000)]))
    result = kubestow.greedy(file)
    assert not result.placed
    assert "ResourceSlices" not in str(result.notes)


@pytest.mark.parametrize("scheduler, conditions", [("default-scheduler", 1), ("hami-scheduler", 0)])
def test_pod_that_opts_out_of_hamis_webhook_is_a_condition(scheduler, conditions):
    item = hami_pod("p", mem=1000)
    item["metadata"]["labels"] = {"hami.io/webhook": "ignore"}
    item["spec"]["schedulerName"] = scheduler
    assert len(conditions_on(snapshot_of([hami_node("n", 1), item]))) == conditions


@pytest.mark.parametrize("memory", [8000, 16000, 80000])
@pytest.mark.parametrize("had_cards", [True, False])
def test_new_card_of_any_size_holds_two_halves(memory, had_cards):
    existing = [kai_node("n", 1), kai_pod("old", "0.9", card="c", nodeName="n")] if had_cards else []
    snapshot = snapshot_of([gpu_node("cpu", {}), *existing, *numbered(kai_pod, 3, "0.5")])
    after = changed(snapshot, {"addNodes": "new"}, groups=[kai_node("new", 1, memory)])
    assert len(solve_round(after.snapshot, SHORT_SOLVE_OPTIONS).plan.placed()) == 2


def test_replacement_takes_its_fraction_of_a_new_card():
    running = [kai_pod(f"p{k}", "0.5", card="c", nodeName="n") for k in range(2)]
    snapshot = snapshot_of([kai_node("n", 1), *running])
    after = changed(snapshot, {"addNodes": "new"}, groups=[kai_node("new", 1, 8000)])
    assert drain(after.snapshot, ["n"], DrainOptions()).verdict == "possible"


def test_percentage_of_hami_is_taken_of_a_new_card():
    small = hami_node("new", 1)
    annotations = small["metadata"]["annotations"]
    annotations[HAMI.cards_annotation] = annotations[HAMI.cards_annotation].replace("16000", "8000")
    snapshot = snapshot_of([hami_node("n", 1), *numbered(hami_pod, 5, mem_percentage=50)])
    after = changed(snapshot, {"addNodes": "new"}, groups=[small])
    assert len(solve_round(after.snapshot, SHORT_SOLVE_OPTIONS).plan.placed()) == 4


@pytest.mark.parametrize("n_cards, n_placed", [(2, 1), (3, 0), (5, 0)])
def test_hami_request_needs_as_many_distinct_cards_as_it_asks_for(n_cards, n_placed):
    result = solve([hami_node("n", 2), hami_pod("p", cards=n_cards, mem=1000)])
    assert (len(result.placed), result.proven) == (n_placed, True)
    assert kubestow.check(result).holds
