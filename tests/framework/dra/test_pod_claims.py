"""Resolving a pod's ResourceClaims, and why PreFilter may reject the pod."""

import pytest
from support.builders.core import cluster, group, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.runners.filters import PodProbe, status_text

from kubestow.framework.build import build_cluster
from kubestow.framework.dra.index import device_index

# Pods with one entry, "e", that refers to a ResourceClaimTemplate. They differ in what their status says.
CLAIM_NOT_GENERATED = pod_with_claims("p", made=[("e",)])
NO_CLAIM_NEEDED = pod_with_claims("p", made=[("e", None)])
CLAIM_GENERATED = pod_with_claims("p", made=[("e", "p-e-x")])


def pre_filter_message(*objects):
    """Return the message with which PreFilter rejects the pod, or "" if it accepts it."""
    probe = PodProbe(node("a"), device_class(), slice_on("a", gpu("g0")), *objects)
    rejection = probe.framework.filter_all(probe.state, probe.pod).pre_filter
    text = "" if rejection is None else status_text(rejection)
    return text.removeprefix("UAU DynamicResources: ")  # UAU: UnschedulableAndUnresolvable


@pytest.mark.parametrize(
    "objects, text",
    [
        pytest.param([pod("p")], "", id="a pod without claims"),
        pytest.param([pod_with_claims("p", "c"), claim("c")], "", id="existing claim"),
        pytest.param(
            [pod_with_claims("p", "c")], 'could not find ResourceClaim "default/c"', id="missing claim"
        ),
        pytest.param(
            [pod_with_claims("p", "c"), claim("c", deletionTimestamp="2026-03-01T11:00:00Z")],
            'resourceclaim "c" is being deleted',
            id="a claim that is being deleted",
        ),
        pytest.param(
            [CLAIM_NOT_GENERATED],
            'pod "default/p": ResourceClaim not created yet',
            id="claim not yet generated from template",
        ),
        pytest.param([NO_CLAIM_NEEDED], "", id="template needs no claim"),
        pytest.param(
            [CLAIM_GENERATED, claim("p-e-x", owner="p")],
            "",
            id="the pod's own claim",
        ),
        pytest.param(
            [CLAIM_GENERATED, claim("p-e-x", owner="q")],
            "ResourceClaim default/p-e-x was not created for pod default/p (pod is not owner)",
            id="another pod's claim",
        ),
        pytest.param(
            [CLAIM_GENERATED, claim("p-e-x")],
            "ResourceClaim default/p-e-x was not created for pod default/p (pod is not owner)",
            id="claim without owner",
        ),
        pytest.param(
            [pod_with_claims("p").changed(lambda d: d["spec"].update(resourceClaims=[{"name": "e"}]))],
            "pod default/p, spec.resourceClaim e: none of the supported fields are set",
            id="entry without claim or template",
        ),
    ],
)
def test_pre_filter_rejects_pod_with_unusable_claim(objects, text):
    assert pre_filter_message(*objects) == text


def test_claim_owner_is_matched_by_uid():
    def with_uid(builder):
        return builder.changed(lambda d: d["metadata"].update(uid="1"))

    owned = claim("p-e-x", owner="p")
    (reference,) = owned.metadata.owner_references
    other = reference.model_copy(update={"uid": "2"})
    meta = owned.metadata.model_copy(update={"owner_references": (other,)})
    stale = owned.model_copy(update={"metadata": meta})
    p = with_uid(CLAIM_GENERATED)
    assert "pod is not owner" in pre_filter_message(p, stale)


def group_member(name, **entry):
    def change(doc):
        doc["spec"]["resourceClaims"] = [{"name": "e", **entry}]
        doc["spec"]["schedulingGroup"] = {"podGroupName": "g"}

    return pod(name).changed(change)


CLAIM_STATUS = {"resourceClaimStatuses": [{"name": "e", "resourceClaimName": "g-e-x"}]}


@pytest.mark.parametrize(
    "gates, entry, claim_key",
    [
        pytest.param("", {"resourceClaimTemplateName": "t"}, "default/g-e-x", id="the group's claim"),
        pytest.param(
            "",
            {"resourceClaimTemplateName": "u"},
            None,
            id="different template resolves to the pod's own claim",
        ),
        pytest.param(
            "DRAWorkloadResourceClaims=false",
            {"resourceClaimTemplateName": "t"},
            None,
            id="group claim is not used without the gate",
        ),
    ],
)
def test_member_resolves_claim_of_its_group(gates, entry, claim_key):
    owner = group("g", resourceClaims=[{"name": "e", "resourceClaimTemplateName": "t"}])
    owner = owner.model_copy(update={"status": type(owner.status).model_validate(CLAIM_STATUS)})
    snapshot = cluster(node("a"), group_member("p", **entry), owner, claim("g-e-x"), gates=gates)
    index = device_index(build_cluster(snapshot))
    if claim_key is None:
        with pytest.raises(Exception, match="not created yet"):
            index.claims_of(0)
    else:
        (pod_claim,) = index.claims_of(0)
        assert (pod_claim.key, pod_claim.group) == (claim_key, "default/g")
        # The claim is reserved for the group, not for the pod.
        assert index.consumers_of(0, allocated=()) == [(claim_key, "podgroups default/g")]


def test_claim_listed_twice_counts_once():
    snapshot = cluster(node("a"), pod_with_claims("p", "d", "c", "d"), claim("c"), claim("d"))
    index = device_index(build_cluster(snapshot))
    assert [item.key for item in index.claims_of(0)] == ["default/d", "default/c"]


def test_selectors_are_compiled_only_for_pending_pods():
    broken = claim("c", request("r", "1 +"), at="a", has=[("r", "a", "g0")], users=["q"])
    assert pre_filter_message(pod("p"), pod_with_claims("q", "c").on("a"), broken) == ""
