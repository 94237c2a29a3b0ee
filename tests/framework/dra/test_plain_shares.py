"""The fast path for shared devices returns the same shares as the search."""

from dataclasses import dataclass, field
from fractions import Fraction

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.core import cluster, node
from support.builders.devices import (
    DRIVER,
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_on,
)

from kubestow.framework.build import build_cluster
from kubestow.framework.dra.index import device_index
from kubestow.framework.dra.plain_shares import MAX_DEVICES, plain_shares
from kubestow.framework.dra.search import AllocatorOptions, allocate, allocate_by_search

STEP_POLICY = {"default": "1", "validRange": {"min": "1", "max": "3", "step": "2"}}


@dataclass
class FakeUsage:
    """Usage by other claims, by device identity."""

    amounts: dict[int, int] = field(default_factory=dict)
    exclusive: frozenset[int] = frozenset()

    def in_use(self, identity):
        return identity in self.exclusive

    def is_held(self, identity):
        return identity in self.exclusive or identity in self.amounts

    def counters_used(self, scope):
        return sum(amount for identity, amount in scope.packed.items() if self.is_held(identity))

    def consumed(self, identity):
        amount = self.amounts.get(identity)
        return {} if amount is None else {f"{DRIVER}/mem": Fraction(amount)}


@st.composite
def devices_and_claim(draw):
    """Up to five devices of some models, and a claim for some of them."""
    devices = [
        gpu(
            f"g{k}",
            shared=draw(st.booleans()),
            takes=draw(st.sampled_from([{}, {}, {"card": {"cores": "1"}}, {"card": {"cores": "1500m"}}])),
            capacity={
                "mem": (draw(st.sampled_from("234")), draw(st.sampled_from([None, None, STEP_POLICY])))
            },
            taints=draw(st.sampled_from([(), (), [("bad", "NoSchedule")]])),
            model=draw(st.sampled_from("ab")),
        )
        for k in range(draw(st.integers(1, 5)))
    ]
    device_request = request(
        "r",
        *draw(st.sampled_from([(), (model("a"),)])),
        count=draw(st.integers(1, 3)),
        tolerate=draw(st.sampled_from([(), ("bad",)])),
        capacity=draw(st.sampled_from([None, {"mem": "1"}, {"mem": "2"}, {"mem": "500m"}])),
    )
    return devices, claim("c", device_request)


def inventory_and_specs(devices, resource_claim):
    cluster_index = build_cluster(
        cluster(
            node("a"),
            device_class(),
            slice_on("a", *devices, counters={"card": {"cores": "2500m"}}),
            resource_claim,
            pod_with_claims("p", "c"),
        )
    )
    index = device_index(cluster_index)
    spec = index.spec("default/c")
    return index.inventory, [spec]


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(devices_and_claim(), st.data())
def test_fast_path_matches_search_for_any_usage(round_, data):
    inventory, specs = inventory_and_specs(*round_)
    view = inventory.view(0)
    identities = [device.identity for device in inventory.devices]
    usage = FakeUsage(
        data.draw(st.dictionaries(st.sampled_from(identities), st.integers(1, 4))),
        data.draw(st.frozensets(st.sampled_from(identities), max_size=1)),
    )
    for repeated in (False, True):
        options = AllocatorOptions(repeated_shares=repeated, leaks_counters=data.draw(st.booleans()))
        expected = allocate_by_search(view, specs, usage, inventory.counters, options)
        assert allocate(view, specs, usage, inventory.counters, options) == expected
        fast_path = plain_shares(view, specs, repeated=repeated)
        several = specs[0].requests[0].alternatives[0].count > 1
        assert fast_path is not None or several or any(device.taints for device in view.devices)


MEM = {"mem": ("4", None)}
SHARED = gpu("g0", shared=True, capacity=MEM)
SHARE_REQUEST = request("r", capacity={"mem": "1"})
COMPLEX_CLAIMS = [
    pytest.param([SHARED], claim("c", SHARE_REQUEST, request("s")), id="two requests"),
    pytest.param([SHARED], claim("c", SHARE_REQUEST, match="model"), id="a constraint"),
    pytest.param([SHARED], claim("c", first_of("r", alternative("x"), alternative("y"))), id="alternatives"),
    pytest.param([SHARED], claim("c", request("r", mode="All")), id="all devices"),
    pytest.param([SHARED], claim("c", request("r", "device.attributes['x'].y")), id="a selector that fails"),
    pytest.param(
        [gpu(f"g{k}", shared=True, capacity=MEM) for k in range(MAX_DEVICES + 1)],
        claim("c", request("r", count=2)),
        id="too many devices to search for pairs",
    ),
]


@pytest.mark.parametrize("devices, resource_claim", COMPLEX_CLAIMS)
def test_fast_path_declines_complex_claims(devices, resource_claim):
    inventory, specs = inventory_and_specs(devices, resource_claim)
    assert plain_shares(inventory.view(0), specs, repeated=False) is None
