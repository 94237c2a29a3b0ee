"""HAMi counts a pod's peak on each card: its largest init container, or the sum of the others."""

import pytest
from support.builders.ecosystem import obj, placed_count

from kubestow.models.kubernetes.gpu_sharing import GPU, HAMI

SHARED_CARDS = "approximated: init containers use the GPUs of one other container"
SIDECAR = "approximated: HAMi may not add a sidecar's GPU share to the others"
REGISTER = "".join(f"GPU-acme{k},10,16000,100,NVIDIA-acme,0,true:" for k in range(2))
TWO_CARDS = obj("v1", "Node", "n", {"annotations": {HAMI.cards_annotation: REGISTER}}) | {
    "status": {"allocatable": {"cpu": 64, "pods": 110, GPU: 20}}
}


def containers(prefix, sizes, **fields):
    limits = ({GPU: 1, HAMI.memory: size} if size else {} for size in sizes)
    return [
        {"name": f"{prefix}{k}", "image": "acme", "resources": {"limits": each}, **fields}
        for k, each in enumerate(limits)
    ]


def hami_pod(name, initial=(), lasting=(0,), sidecars=(), meta=None, **spec):
    """Return a pod whose containers request these MiB."""
    init = [*containers("init", initial), *containers("sidecar", sidecars, restartPolicy="Always")]
    spec |= {"initContainers": init, "containers": containers("main", lasting)}
    return obj("v1", "Pod", name, meta, schedulerName="hami-scheduler", **spec)


@pytest.mark.parametrize(
    "requests, count, causes",
    [
        ({"initial": [10000]}, 2, ()),
        ({"initial": [6000, 8000, 6000]}, 4, ()),
        ({"initial": [10000], "lasting": [4000]}, 2, ()),
        ({"initial": [4000], "lasting": [8000]}, 4, ()),
        ({"initial": [6000], "lasting": [2000, 2000]}, 4, (SHARED_CARDS,)),
        ({"sidecars": [10000]}, 2, ()),
        ({"sidecars": [4000], "lasting": [4000]}, 4, (SIDECAR,)),
    ],
)
def test_pending_pod_takes_its_peak(requests, count, causes):
    assert placed_count([TWO_CARDS, *(hami_pod(f"p{k}", **requests) for k in range(5))], causes) == count


@pytest.mark.parametrize(
    "phase, init_card, count", [("Pending", 0, 5), ("Pending", 1, 4), ("Running", 0, 7), ("Running", 1, 7)]
)
def test_bound_pod_holds_its_init_share_until_it_runs(phase, init_card, count):
    allocated = {HAMI.allocated: f"GPU-acme{init_card},NVIDIA,12000,0:;GPU-acme0,NVIDIA,4000,0:;"}
    bound = hami_pod("old", [12000], [4000], meta={"annotations": allocated}, nodeName="n")
    pending = (hami_pod(f"p{k}", lasting=[4000]) for k in range(8))
    assert placed_count([TWO_CARDS, bound | {"status": {"phase": phase}}, *pending]) == count


def test_namespace_quota_counts_the_peak():
    quota = obj("v1", "ResourceQuota", "gpu", hard={f"limits.{HAMI.memory}": "12000"})
    assert placed_count([TWO_CARDS, quota, *(hami_pod(f"p{k}", [6000], [1000]) for k in range(3))]) == 2
