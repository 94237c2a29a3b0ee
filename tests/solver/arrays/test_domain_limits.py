"""The limits on devices that several nodes share count every device, whichever slice lists it."""

import pytest
from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_, slice_on, zone
from support.runners.kernels import model_of

pytestmark = pytest.mark.quick

FIRST_POOL = slice_("first", gpu("g0"), gpu("g1"), nodeSelector=zone("z1"))
FURTHER_SLICES = {
    "another pool of the zone": ([slice_("second", gpu("g2"), nodeSelector=zone("z1"))], [3]),
    "a device of one node": ([slice_on("a", gpu("g2"))], [3]),
    "a pool of another zone": ([slice_("second", gpu("g2"), nodeSelector=zone("z2"))], [2, 1]),
    "a pool that joins the zones": ([slice_("second", gpu("g2"), allNodes=True)], [3]),
}


@pytest.mark.parametrize("slices, expected", FURTHER_SLICES.values(), ids=FURTHER_SLICES)
def test_limit_of_a_domain_is_the_total_of_its_free_devices(slices, expected):
    nodes = [node("a", zone="z1"), node("b", zone="z1"), node("c", zone="z2"), node("d", zone="z2")]
    pods = [item for k in range(4) for item in (claim(f"c{k}"), pod_with_claims(f"p{k}", f"c{k}"))]
    [limit] = model_of(cluster(nodes, device_class(), FIRST_POOL, slices, pods)).domain_limits
    assert [free for free in limit.free if free] == expected
