"""How placing, removing and taking back pods changes ResourceClaims."""

import pytest
from support.builders.core import cluster, group, node
from support.builders.devices import DRIVER, claim, device_class, gpu, pod_with_claims, request, slice_on

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.dra.devices import DeviceId
from kubestow.framework.dra.index import device_index
from kubestow.framework.state.state import State


class Round:
    """Pods by name on a cluster with two devices on node `a`."""

    def __init__(self, *objects, gates=""):
        devices = device_class(), slice_on("a", gpu("g0"), gpu("g1"))
        self.cluster = build_cluster(cluster(node("a"), node("b"), devices, *objects, gates=gates))
        self.state = State.initial(self.cluster)

    def pod(self, name):
        return self.cluster.pod_index[f"default/{name}"]

    def place(self, name):
        i, n = self.pod(name), self.cluster.node_index["a"]
        self.state.place(i, n, framework_for(self.cluster, i).reserve(self.state, i, n))

    @property
    def allocated(self):
        """The device names of each allocated claim."""
        return {
            key.partition("/")[2]: [result.id.device for result in allocation.results]
            for key, allocation in self.state.claims.allocations.items()
        }

    @property
    def reserved(self):
        """The consumers of each claim, with pods given by name."""
        pods = self.cluster.pods
        return {
            key.partition("/")[2]: {c if isinstance(c, str) else pods[c].pod.name for c in consumers}
            for key, consumers in self.state.claims.reserved.items()
        }

    def in_use(self, device):
        """Whether a device is in use."""
        identity = device_index(self.cluster).inventory.identify(DeviceId(DRIVER, "a", device))
        return self.state.claims.in_use(identity)


SHARED = [pod_with_claims("p", "c"), pod_with_claims("q", "c"), claim("c")]


def test_first_pod_allocates_claim_and_all_pods_reserve_it():
    r = Round(*SHARED)
    r.place("p")
    r.place("q")
    assert r.allocated == {"c": ["g0"]}
    assert r.reserved == {"c": {"p", "q"}}


def test_the_last_pod_to_leave_frees_the_devices():
    r = Round(*SHARED)
    r.place("p")
    r.place("q")
    r.state.remove(r.pod("p"))
    assert r.allocated == {"c": ["g0"]}
    assert r.in_use("g0")
    r.state.remove(r.pod("q"))
    assert r.allocated == r.reserved == {}
    assert not r.in_use("g0")


def test_input_reservation_keeps_claim_allocated():
    r = Round(pod_with_claims("p", "c"), claim("c", has=[("r", "a", "g1")], at="a", users=["gone"]))
    r.place("p")
    r.state.remove(r.pod("p"))
    assert r.allocated == {"c": ["g1"]}
    assert r.reserved == {"c": {"pods default/gone"}}


def test_running_pod_keeps_input_allocation():
    allocated_claim = claim("c", has=[("r", "a", "g1")], at="a", users=["p"])
    r = Round(
        pod_with_claims("p", "c").on("a"), pod_with_claims("q", "d").on("a"), allocated_claim, claim("d")
    )
    assert r.allocated == {"c": ["g1"]}
    assert r.reserved == {"c": {"p"}}
    r.state.remove(r.pod("q"))
    r.state.remove(r.pod("p"))
    assert r.allocated == r.reserved == {}


def test_taking_back_undoes_placing():
    r = Round(*SHARED, pod_with_claims("s", "d"), claim("d"))
    before = r.state.bindings()
    r.place("p")
    between = r.state.bindings()
    r.place("q")
    r.place("s")
    for name in ("s", "q"):
        r.state.take_back(r.pod(name))
    assert r.state.bindings() == between != before
    r.state.take_back(r.pod("p"))
    assert r.state.bindings() == before
    assert not r.in_use("g0")


def test_take_back_keeps_existing_allocation():
    r = Round(pod_with_claims("p", "c"), claim("c", has=[("r", "a", "g1")], at="a"))
    r.place("p")
    r.state.take_back(r.pod("p"))
    assert r.allocated == {"c": ["g1"]}
    assert r.reserved == {}


def test_deallocating_frees_devices_and_reservations():
    r = Round(pod_with_claims("p", "c"), claim("c", has=[("r", "a", "g1")], at="a", users=["p"]))
    version = r.state.version
    r.state.deallocate("default/c")
    assert r.allocated == r.reserved == {}
    assert r.state.version != version
    r.place("p")
    assert r.allocated == {"c": ["g0"]}


def test_claim_state_copy_is_independent():
    r = Round(*SHARED)
    other = r.state.copy()
    r.place("p")
    assert other.claims.allocations == {}
    later = r.state.copy()
    r.state.remove(r.pod("p"))
    assert set(later.claims.allocations) == {"default/c"}
    assert [any(map(state.claims.in_use, range(2))) for state in (other, later, r.state)] == [
        False,
        True,
        False,
    ]


def test_equal_uids_are_one_consumer():
    def with_uid(builder, uid):
        return builder.changed(lambda d: d["metadata"].update(uid=uid))

    allocated_claim = claim("c", has=[("r", "a", "g1")], at="a", users=["p"])
    (reference,) = allocated_claim.status.reserved_for
    other = reference.model_copy(update={"uid": "2"})
    stale = allocated_claim.model_copy(
        update={"status": allocated_claim.status.model_copy(update={"reserved_for": (other,)})}
    )
    assert Round(with_uid(pod_with_claims("p", "c"), "2"), stale).reserved == {"c": {"p"}}
    assert Round(with_uid(pod_with_claims("p", "c"), "1"), stale).reserved == {"c": {"pods default/p 2"}}


@pytest.mark.parametrize(
    "objects",
    [
        pytest.param([], id="empty cluster"),
        pytest.param([pod_with_claims("p").on("a")], id="pods without claims"),
    ],
)
def test_a_cluster_without_devices_has_no_claims(objects):
    assert State.initial(build_cluster(cluster(node("a"), *objects))).claims is None


def test_allocation_is_cached_until_its_pools_change(monkeypatch):
    """For 20 equivalent pods, the allocator runs again only on the node where a pod was just placed."""
    from kubestow.framework.dra import allocation_cache

    allocator_calls = []
    original = allocation_cache.AllocationCache.run_allocator

    def recording_allocate(*args):
        allocator_calls.append(args[-1])
        return original(*args)

    monkeypatch.setattr(allocation_cache.AllocationCache, "run_allocator", recording_allocate)
    nodes = [node(f"n{k}") for k in range(10)]
    slices = [slice_on(f"n{k}", gpu("g0"), gpu("g1")) for k in range(10)]
    pods = [pod_with_claims(f"p{k}", f"c{k}") for k in range(20)]
    claims = [claim(f"c{k}", request("r")) for k in range(20)]
    cluster_index = build_cluster(cluster(*nodes, device_class(), *slices, *pods, *claims))
    state = State.initial(cluster_index)
    for i in cluster_index.pending:
        framework = framework_for(cluster_index, i)
        n = int(framework.filter_all(state, i).feasible[0])
        state.place(i, n, framework.reserve(state, i, n))
    assert len(state.claims.allocations) == 20
    assert len(allocator_calls) == 10 + 19


def test_nodes_in_equal_states_share_one_search_and_get_their_own_devices(monkeypatch):
    from kubestow.framework.dra import allocation_cache

    searches, original = [], allocation_cache.allocate
    monkeypatch.setattr(allocation_cache, "allocate", lambda *args: searches.append(1) or original(*args))
    roots = {"a": (0, 1, 1), "b": (0, 1, 1), "c": (0, 1, 0)}
    slices = [
        slice_on(name, *(gpu(f"g{k}", root=root, uuid=f"{name}{k}") for k, root in enumerate(values)))
        for name, values in roots.items()
    ]
    pair = claim("c", request("r", count=2), match="root")
    cluster_index = build_cluster(
        cluster(*map(node, roots), device_class(), *slices, pod_with_claims("p", "c"), pair)
    )
    state, framework = State.initial(cluster_index), framework_for(cluster_index, 0)
    results = [result for n in range(3) for result in framework.reserve(state, 0, n)["default/c"].results]
    assert [each.id.pool + each.id.device for each in results] == ["ag1", "ag2", "bg1", "bg2", "cg0", "cg2"]
    assert len(searches) == 2


def test_allocator_runs_once_for_each_of_two_alternating_states(monkeypatch):
    from kubestow.framework.dra.allocation_cache import AllocationCache

    r = Round(
        pod_with_claims("p", "c"), pod_with_claims("q", "d"), claim("c"), claim("d", request("r", count=2))
    )
    framework, before = framework_for(r.cluster, r.pod("q")), r.state.copy()
    r.place("p")
    calls, original = [], AllocationCache.run_allocator
    monkeypatch.setattr(AllocationCache, "run_allocator", lambda *args: calls.append(1) or original(*args))
    verdicts = [framework.filter_node(state, r.pod("q"), 0).ok for state in (before, r.state) * 3]
    assert (verdicts, len(calls)) == ([True, False] * 3, 2)


def test_allocation_cache_distinguishes_states():
    """Two diverged states are queried alternately."""
    r = Round(
        pod_with_claims("p", "c"),
        pod_with_claims("q", "d"),
        pod_with_claims("s", "e"),
        claim("c"),
        claim("d", request("r", count=2)),
        claim("e"),
    )
    framework = framework_for(r.cluster, r.pod("q"))
    other = r.state.copy()
    assert framework.filter_node(other, r.pod("q"), 0).ok
    r.place("p")
    for _ in range(2):
        assert not framework.filter_node(r.state, r.pod("q"), 0).ok
        assert list(framework.filter_all(r.state, r.pod("q")).feasible) == []
        assert framework.filter_node(other, r.pod("q"), 0).ok
        assert list(framework.filter_all(other, r.pod("q")).feasible) == [0]
    r.state.take_back(r.pod("p"))
    assert framework.filter_node(r.state, r.pod("q"), 0).ok


# -- claims that are reserved for a pod group --


def claim_reserved_for(*references):
    """Claim `c` with a device, reserved for consumers: ``("podgroups", "g")``."""
    allocated_claim = claim("c", has=[("r", "a", "g1")], at="a")
    reserved = [{"resource": resource, "name": name} for resource, name in references]
    return allocated_claim.model_copy(
        update={
            "status": type(allocated_claim.status).model_validate(
                {**allocated_claim.status.model_dump(by_alias=True), "reservedFor": reserved}
            )
        }
    )


GROUP = group("g", resourceClaims=[{"name": "e0", "resourceClaimName": "c"}])
PENDING_MEMBER = pod_with_claims("p", "c").member("g")


@pytest.mark.parametrize(
    "objects, gates, idle",
    [
        pytest.param([claim_reserved_for(("podgroups", "g"))], "", True, id="no member runs"),
        pytest.param(
            [claim_reserved_for(("podgroups", "g")), pod_with_claims("q").member("g").on("b")],
            "",
            False,
            id="a member runs",
        ),
        pytest.param(
            [claim_reserved_for(("podgroups", "g")), pod_with_claims("q").member("g").on("b").terminating()],
            "",
            False,
            id="a member is terminating",
        ),
        pytest.param(
            [claim_reserved_for(("podgroups", "g"), ("pods", "x"))], "", False, id="also reserved for a pod"
        ),
        pytest.param(
            [claim_reserved_for(("podgroups", "g"))],
            "DRAWorkloadResourceClaims=false",
            False,
            id="feature gate off",
        ),
    ],
)
def test_group_claim_is_idle_without_running_members(objects, gates, idle):
    r = Round(GROUP, PENDING_MEMBER, *objects, gates=gates)
    assert r.state.claims.is_idle("default/c") == idle
    assert r.allocated == {"c": ["g1"]}


def test_a_placed_member_reserves_the_claim_for_its_group():
    r = Round(GROUP, PENDING_MEMBER, claim_reserved_for(("podgroups", "g")))
    r.place("p")
    assert r.reserved == {"c": {"podgroups default/g"}}
    assert not r.state.claims.is_idle("default/c")
