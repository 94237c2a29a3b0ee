"""The allocator matches an exhaustive search, and its allocations in random rounds pass the checker.

The exhaustive search tries every choice of devices in the allocator's documented order, so the first choice
that the checker accepts must equal the allocator's result.
"""

from itertools import chain, combinations, permutations, product

import pytest
from hypothesis import given, note, reject, settings
from hypothesis import strategies as st
from support.builders.core import cluster, node, pod
from support.builders.devices import (
    DRIVER,
    alternative,
    claim,
    device_class,
    devices,
    first_of,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_on,
    taint_rule,
)

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.status import Code
from kubestow.framework.dra.allocation import Allocation, DeviceResult, allocation_from_picks
from kubestow.framework.dra.checker import NewAllocation, faults
from kubestow.framework.dra.devices import DeviceId
from kubestow.framework.dra.index import device_index
from kubestow.framework.dra.search import AllocatorOptions, allocate
from kubestow.framework.state.state import State
from kubestow.models.kubernetes.label_selectors import NodeSelector

ON_A = NodeSelector.model_validate(
    {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}]}
)
RELEASES = st.sampled_from(["1.34", "1.36"])
REQUEST_POLICY = {"default": "2", "validValues": ["2", "4"]}
CARD_COUNTERS = {"card": {"memory": "4"}}
SAFE_MODEL_SELECTOR = f'has(device.attributes["{DRIVER}"].model) && {model("a")}'


@st.composite
def random_device(draw, k):
    """Draw an ordinary device, a partition, a shared device or a tainted device."""
    kind = draw(st.sampled_from(["ordinary", "part", "part", "shared", "tainted"]))
    attributes = {"model": draw(st.sampled_from(["a", "b"])), "numa": draw(st.integers(0, 1))}
    if missing_attribute := draw(st.sampled_from([None, None, None, "model", "numa"])):
        del attributes[missing_attribute]
    more = {
        "ordinary": {},
        "part": {"takes": {"card": {"memory": draw(st.sampled_from(["2", "3"]))}}},
        "shared": {"shared": True, "capacity": {"mem": ("4", draw(st.sampled_from([None, REQUEST_POLICY])))}},
        "tainted": {"taints": [("bad", "NoSchedule")]},
    }[kind]
    return gpu(f"g{k}", **more, **attributes)


@st.composite
def random_request(draw, make, name, *, allow_mode_all=True):
    expressions = draw(st.sampled_from([[], [], [SAFE_MODEL_SELECTOR], ["device.allowMultipleAllocations"]]))
    if allow_mode_all and draw(st.integers(0, 5)) == 0:
        return make(name, "!device.allowMultipleAllocations", *expressions, mode="All")
    return make(
        name,
        *expressions,
        count=draw(st.sampled_from([1, 2, 2])),
        tolerate=draw(st.sampled_from([(), ("bad",)])),
        capacity=draw(st.sampled_from([None, None, None, {"mem": "1"}, {"mem": "3"}])),
    )


@st.composite
def random_claim(draw, name, *, allow_mode_all=True):
    requests = []
    for k in range(draw(st.integers(1, 2))):
        if draw(st.integers(0, 2)):
            requests.append(draw(random_request(request, f"r{k}", allow_mode_all=allow_mode_all)))
        else:
            # Upstream 1.34.1 mishandles mode All in a later alternative.
            alternatives = [
                draw(random_request(alternative, f"s{w}", allow_mode_all=False)) for w in range(2)
            ]
            requests.append(first_of(f"r{k}", *alternatives))
    kind = draw(st.sampled_from([None, "match", "distinct"]))
    over = draw(st.sampled_from([(), ("r0",)])) if kind else ()
    attribute = draw(st.sampled_from(["numa", "model"]))
    return claim(name, *requests, over=over, **({kind: attribute} if kind else {}))


@st.composite
def random_round(draw):
    """A pod with one or two claims, a node with up to four devices, one of which may be in use."""
    device_list = [draw(random_device(k)) for k in range(draw(st.integers(2, 4)))]
    claims = [draw(random_claim(f"c{k}")) for k in range(draw(st.sampled_from([1, 1, 2])))]
    objects = [slice_on("a", *device_list, counters=CARD_COUNTERS), *claims]
    if draw(st.integers(0, 3)) == 0 and not device_list[0]["allowMultipleAllocations"]:
        objects.append(claim("held", has=[("r", "a", "g0")], at="a", users=["q"]))
    if draw(st.integers(0, 4)) == 0:
        objects.append(taint_rule("rule", "bad", "NoSchedule", SAFE_MODEL_SELECTOR))
    owner = pod_with_claims("p", *(item.name for item in claims))
    return cluster(node("a"), device_class(), owner, *objects, release=draw(RELEASES))


def consumed_capacity(device, requested):
    """Return the capacity of a shared device that a request consumes."""
    capacity = device.capacity["mem"]
    if capacity.request_policy is None:
        amount = capacity.value if requested is None else requested
    else:
        amount = 2 if requested is None else next(value for value in (2, 4) if value >= requested)
    return ((f"{DRIVER}/mem", amount),)


def choices(device_list, device_request, name):
    """Return every choice of devices for one request, in order, whether valid or not."""
    requested = (device_request.capacity.requests if device_request.capacity else {}).get("mem")

    def results(chosen):
        return tuple(
            DeviceResult(
                name,
                DeviceId(DRIVER, "a", device.name),
                share=str(k) if device.allow_multiple_allocations else "",
                consumed=consumed_capacity(device, requested) if device.allow_multiple_allocations else (),
            )
            for k, device in enumerate(chosen)
        )

    if device_request.allocation_mode == "All":
        sizes = range(1, len(device_list) + 1)
        return map(results, chain.from_iterable(combinations(device_list, size) for size in sizes))
    if any(device.allow_multiple_allocations for device in device_list):
        return map(results, product(device_list, repeat=device_request.count))
    return map(results, permutations(device_list, device_request.count))


def claim_choices(device_list, resource_claim):
    """Every choice for one claim, in the allocator's order."""
    per_request = []
    for item in resource_claim.spec.devices.requests:
        if item.exactly is not None:
            per_request.append(list(choices(device_list, item.exactly, item.name)))
        else:
            alternatives = item.first_available
            per_request.append(
                [
                    c
                    for device_request in alternatives
                    for c in choices(device_list, device_request, f"{item.name}/{device_request.name}")
                ]
            )
    for parts in product(*per_request):
        yield Allocation(tuple(chain.from_iterable(parts)), ON_A)


def first_valid_allocation(snapshot):
    """The first choice for all claims of the pod that the checker accepts; None if it accepts none."""
    device_list = snapshot.resource_slices[0].spec.devices
    requested_claims = [item for item in snapshot.resource_claims if item.name != "held"]
    existing = {}
    if any(item.name == "held" for item in snapshot.resource_claims):
        existing = {"default/held": Allocation((DeviceResult("r", DeviceId(DRIVER, "a", "g0")),), ON_A)}

    def is_valid(pairs):
        return next(iter(checker_errors(snapshot, pairs, existing)), None) is None

    valid_options = [
        [option for option in claim_choices(device_list, item) if is_valid([(item, option)])]
        for item in requested_claims
    ]
    for combined in product(*valid_options):
        if is_valid(zip(requested_claims, combined, strict=True)):
            return {
                item.name: devices(option) for item, option in zip(requested_claims, combined, strict=True)
            }
    return None


def checker_errors(snapshot, pairs, existing):
    new = [NewAllocation(item.key, item.spec.devices, option, "a") for item, option in pairs]
    return faults(snapshot, new, existing)


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(random_round())
def test_allocator_returns_first_valid_allocation(snapshot):
    """Filter and a search by the documented rules match the exhaustive search; Reserve's result is valid.

    Reserve uses the release's own search. That of 1.36 *leaks* counters: those of a device that a taint or a
    constraint rejects stay consumed for the rest of the search. So it may choose other devices.
    """
    cluster_index = build_cluster(snapshot)
    state = State.initial(cluster_index)
    (i,) = cluster_index.pending
    framework = framework_for(cluster_index, i)
    status = framework.filter_node(state, i, 0)
    if status.code is Code.ERROR:
        assert "claim constraint" in status.message
        reject()  # there is no allocation to compare, so this example does not count
    expected = first_valid_allocation(snapshot)
    if not status.ok:
        assert expected is None
        return
    index = device_index(cluster_index)
    keys = [item.key for item in index.claims_of(i)]
    allocator_options = AllocatorOptions(
        cluster_index.release.allows_several_shares_per_request, leaks_counters=False
    )
    specs, inventory = [index.spec(key) for key in keys], index.inventory
    picks_by_claim = allocate(inventory.view(0), specs, state.claims, inventory.counters, allocator_options)
    without_leak = {
        key: allocation_from_picks(key, picks, "a") for key, picks in zip(keys, picks_by_claim, strict=True)
    }
    assert {
        key.partition("/")[2]: devices(allocation) for key, allocation in without_leak.items()
    } == expected

    reserved = framework.reserve(state, i, 0)
    existing = {key: result for key, result in index.initial_allocations.items() if key not in keys}
    pairs = [(index.claims[key], result) for key, result in reserved.items()]
    assert list(checker_errors(snapshot, pairs, existing)) == []
    if not cluster_index.release.allocator_leaks_counters:  # the release does not leak
        assert reserved == without_leak


@st.composite
def random_cluster(draw):
    """Two nodes with devices and some in the network, pods with claims of their own and shared ones."""
    slices = [
        slice_on(
            name, *(draw(random_device(k)) for k in range(draw(st.integers(1, 3)))), counters=CARD_COUNTERS
        )
        for name in ("a", "b")
    ]
    net = slice_on("net", *(draw(random_device(k)) for k in range(2)), name="net", counters=CARD_COUNTERS)
    spec = net.spec.model_copy(update={"node_name": None, "all_nodes": True})
    slices.append(net.model_copy(update={"spec": spec}))
    claims = [draw(random_claim(f"c{k}", allow_mode_all=False)) for k in range(4)]
    names = [item.name for item in claims]
    pods = [
        pod_with_claims(f"p{k}", *draw(st.lists(st.sampled_from(names), min_size=1, max_size=2, unique=True)))
        .priority(draw(st.integers(0, 1)))
        .req(cpu=draw(st.sampled_from(["1", "3"])))
        for k in range(draw(st.integers(2, 5)))
    ]
    filler = pod("filler").req(cpu="3").priority(-1).on("a")
    return cluster(node("a"), node("b"), device_class(), *slices, *claims, *pods, filler)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(random_cluster())
def test_random_round_allocations_pass_checker(snapshot):
    cluster_index = build_cluster(snapshot)
    state = State.initial(cluster_index)
    pdb_tracker = PdbTracker(cluster_index)
    new = []
    for i in cluster_index.pending:
        cycle = schedule_one(framework_for(cluster_index, i), state, i, pdb_tracker)
        note(f"{cluster_index.pods[i].key}: {cycle.outcome} {cycle.message(cluster_index.n_nodes)}")
        specs = {item.key: item.spec.devices for item in snapshot.resource_claims}
        new += [
            NewAllocation(key, specs[key], allocation, cluster_index.node_names[cycle.node])
            for key, allocation in cycle.allocations.items()
        ]
        apply(state, cycle, pdb_tracker)
    assert list(faults(snapshot, new)) == []
    assert {item.key: item.allocation for item in new} == dict(state.claims.allocations)
