"""Replacement pods, as their controllers recreate them."""

from support.builders.core import NOW, cluster, pod
from support.builders.devices import claim as device_claim
from support.builders.devices import pod_with_claims, template
from support.builders.storage import claim as volume_claim

from kubestow.models.lifecycle.replacements import with_replacements

RUNNING = (
    pod("p")
    .label(app="web")
    .owned()
    .req(cpu="1")
    .priority(7)
    .claim("data")
    .on("a")
    .started(9)
    .created(9)
    .nominated("b")
)


def test_replacement_has_same_spec_and_no_node():
    old = RUNNING.build()
    new = with_replacements(cluster(RUNNING), {"default/p"}).snapshot.pods[-1]
    assert new.spec == old.spec.model_copy(update={"node_name": None})
    assert new.metadata.labels == old.metadata.labels
    assert new.metadata.owner_references == old.metadata.owner_references
    assert (new.key, new.metadata.creation_timestamp) == ("default/p-moved", NOW)
    assert (new.status.phase, new.status.nominated_node_name, new.status.start_time) == (
        "Pending",
        None,
        None,
    )


def test_replacements_are_appended_with_unused_names():
    before = cluster(RUNNING, pod("p-moved").on("a"), pod("q").on("a"), RUNNING.named("r"))
    after = with_replacements(before, {"default/r", "default/p"})
    assert [item.name for item in after.snapshot.pods] == ["p", "p-moved", "q", "r", "p-moved-2", "r-moved"]
    assert after.replacement == {"default/p": "default/p-moved-2", "default/r": "default/r-moved"}


def test_generated_resource_claim_is_recreated():
    # Two entries of the pod's `resourceClaims` name a template.
    generated = ("e", "p-gpu")  # the entry, and the claim that the pod's status records for it
    not_yet_generated = ("n",)
    old = pod_with_claims("p", "ours", made=[generated, not_yet_generated]).on("a")
    allocated_devices = [("request", "pool", "device")]
    pod_claim = device_claim("p-gpu", owner="p", has=allocated_devices, at="a", users=["p"])
    before = cluster(old, pod_claim, device_claim("ours"))
    after = with_replacements(before, {"default/p"}).snapshot
    [_, new] = after.pods
    assert [item.name for item in after.resource_claims] == ["p-gpu", "ours", "p-moved-e"]
    new_claim = after.resource_claims[-1]
    assert new_claim.spec == pod_claim.spec
    assert new_claim.status.allocation is None
    assert not new_claim.status.reserved_for
    assert new_claim.metadata.controller.uid == new.metadata.uid
    assert [(s.name, s.resource_claim_name) for s in new.status.resource_claim_statuses] == [
        ("e", "p-moved-e")
    ]


def test_unneeded_claim_stays_unneeded():
    needs_no_claim = ("e", None)  # an entry from a template, whose status has no claim name
    old = pod_with_claims("p", made=[needs_no_claim]).on("a")
    [_, new] = with_replacements(cluster(old, template("t")), {"default/p"}).snapshot.pods
    assert new.status.resource_claim_statuses == old.build().status.resource_claim_statuses


def test_ephemeral_volume_is_recreated_and_named_claim_is_kept():
    old = pod("p").claim("data").ephemeral("scratch").on("a")
    old = old.changed(lambda doc: doc["metadata"].update(uid="u"))
    pod_claim = volume_claim("p-scratch", owner="u", to="v1", selected="a")
    after = with_replacements(cluster(old, pod_claim, volume_claim("data")), {"default/p"}).snapshot
    assert [item.name for item in after.persistent_volume_claims] == [
        "p-scratch",
        "data",
        "p-moved-scratch",
    ]
    new_claim = after.persistent_volume_claims[-1]
    assert new_claim.spec == old.build().spec.volumes[-1].ephemeral.volume_claim_template.spec
    assert not new_claim.metadata.annotations
    assert new_claim.metadata.controller.uid == after.pods[-1].metadata.uid
