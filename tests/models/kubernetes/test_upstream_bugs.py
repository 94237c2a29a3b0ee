"""Greedy follows the patch release, and a gain that may rest on an upstream bug says so."""

import pickle

import pytest
from support.builders.core import cluster, node
from support.builders.devices import DRIVER, claim, device_class, gpu, pod_with_claims, request, slice_on

import kubestow as ks
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.upstream_bugs import COUNTER_LEAK, BugInput, bug_notes


@pytest.mark.parametrize(
    "text, value", [("v1.36.2-gke.1", "1.36.2"), ("1.36.3", "1.36"), ("1.35.0", "1.35"), ("1.33.5", "1.33.5")]
)
def test_patch_is_kept_only_if_it_schedules_differently(text, value):
    version = KubeVersion.parse(text)
    assert (version, version.minor) == (value, value[:4])
    assert pickle.loads(pickle.dumps(version)) is version
    assert all(each.minor is each for each in KubeVersion)


@pytest.mark.parametrize(
    "version, fix",
    [("1.34", "1.35.6"), ("v1.35.5", "1.35.6"), ("1.35.10", None), ("1.36.1", "1.36.2"), ("1.36", None)],
)
def test_bug_is_fixed_separately_in_each_release(version, fix):
    assert COUNTER_LEAK._replace(fixes=("1.35.6", "1.36.2")).fix_for(version) == fix


@pytest.mark.parametrize(
    "release, roots, n_placed",
    [("1.36.2", "aba", 0), ("1.35", "aba", 0), ("1.36.2", "aab", 1), ("1.36", "aba", 1)],
)
def test_comparison_names_the_counter_leak_only_if_greedy_met_it(release, roots, n_placed):
    devices = [gpu(f"g{k}", root=root, takes={"card": {"memory": "1"}}) for k, root in enumerate(roots)]
    objects = slice_on("a", *devices, counters={"card": {"memory": "2"}}), pod_with_claims("p", "c")
    pair = claim("c", request("r", count=2), match="root")
    result = ks.compare(
        cluster(node("a"), device_class(), *objects, pair, release=release), work_limit=1
    ).to_dict()
    assert len(result["greedy"]["bindings"]) == n_placed
    assert ("fixed in 1.36.3" in str(result.get("notes"))) == (n_placed == 0)
    assert ("since 1.36.3" in str(result.get("notes"))) == (release == "1.36")


@pytest.mark.parametrize(
    "version, n_devices, n_notes", [("v1.34.3", 2, 1), ("v1.34.3", 1, 0), ("v1.35.0", 2, 0)]
)
def test_bug_is_named_only_for_its_versions_and_inputs(version, n_devices, n_notes):
    devices = [gpu(f"g{k}", shared=True, capacity={"memory": "4"}) for k in range(n_devices)]
    given = BugInput([slice_on("a", *devices)], [], [claim("c", request("r")).spec.devices])
    assert len(bug_notes(version, given)) == n_notes


@pytest.mark.parametrize("requested", ["cpu", f"{DRIVER}/cpu"])
@pytest.mark.parametrize("published", ["cpu", f"{DRIVER}/cpu"])
def test_capacity_is_requested_and_consumed_under_its_published_name(published, requested):
    devices = slice_on("a", gpu("g0", shared=True, capacity={published: "4"}))
    share = claim("c", request("r", capacity={requested: "1"}))
    plan = ks.solve(
        cluster(node("a"), device_class(), devices, share, pod_with_claims("p", "c")), work_limit=1
    )
    consumed = [item["devices"][0]["consumedCapacity"] for item in plan.to_dict()["allocations"]]
    assert consumed == [{published: "1"}] * (published == requested)
    assert (f"devices publish {published};" in str(plan.to_dict().get("notes"))) == (published != requested)
