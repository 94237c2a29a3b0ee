"""Admission webhooks and policies that can refuse an eviction, reduced to the namespaces that they select.

Source: k8s.io/apiserver pkg/admission/plugin/webhook/predicates.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from pydantic import ValidationError

from .base import shared
from .custom import ClusterResource, CustomPart
from .field_paths import value_at
from .label_selectors import LabelSelector

ADMISSION_GROUP: Final = "admissionregistration.k8s.io"
ADMISSION_KINDS: Final = (
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
    "ValidatingAdmissionPolicy",
)

# A rule matches an eviction if each of these fields has one of the values. `*` matches no subresource.
_MATCHING_VALUES: Final = {
    "apiGroups": ("", "*"),
    "apiVersions": ("v1", "*"),
    "operations": ("CREATE", "*"),
    "resources": ("pods/eviction", "pods/*", "*/eviction", "*/*"),
}
# These act only on KubeVirt's pods, or on those that OpenKruise has marked, which have their own conditions.
_KNOWN_WEBHOOKS: Final = (
    "virt-launcher-eviction-interceptor.kubevirt.io",
    "hotplug-pod-eviction-interceptor.kubevirt.io",
    "vpodeviction.kb.io",
)
_POD_LABELS: Final = {"strimzi-drain-cleaner.strimzi.io": "strimzi.io/kind"}
_NAMESPACE_NAME: Final = "kubernetes.io/metadata.name"


class InterceptedPods(CustomPart):
    """The pods in some namespaces; with a `pod_label`, only those that have this key."""

    namespace_selector: LabelSelector = shared(LabelSelector)
    pod_label: str = ""

    def may_select(self, namespace: str, labels: Mapping[str, str] | None) -> bool:
        """Whether a namespace may be selected. Its `labels` are None if the input lacks the Namespace."""
        selector = self.namespace_selector
        if labels is None:
            selector = LabelSelector(
                match_labels={k: v for k, v in selector.match_labels.items() if k == _NAMESPACE_NAME},
                match_expressions=tuple(e for e in selector.match_expressions if e.key == _NAMESPACE_NAME),
            )
        return selector.matches({**(labels or {}), _NAMESPACE_NAME: namespace})


class EvictionWebhookSpec(CustomPart):
    """The pods of each webhook that matches evictions."""

    intercepts: tuple[InterceptedPods, ...] = ()


class EvictionWebhook(ClusterResource):
    """Stands for an object of `ADMISSION_KINDS` that matches evictions. Its name is KIND.NAME."""

    api_version: str = "kubestow/v1"
    kind: str = "EvictionWebhook"
    spec: EvictionWebhookSpec


def webhook_record(kind: str, api_version: str, raw: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the raw `EvictionWebhook` for a raw object, or None if it intercepts no eviction."""
    if kind not in ADMISSION_KINDS or api_version.partition("/")[0] != ADMISSION_GROUP:
        return None
    webhooks = _objects([value_at(raw, "spec.matchConstraints")]) or _objects(raw.get("webhooks"))
    if not (intercepts := list(_intercepted_pods(webhooks))):
        return None
    name = f"{kind.lower()}.{value_at(raw, 'metadata.name') or 'unnamed'}"[:253]
    return {
        "apiVersion": "kubestow/v1",
        "kind": "EvictionWebhook",
        "metadata": {"name": name},
        "spec": {"intercepts": intercepts},
    }


def _intercepted_pods(webhooks: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the raw `InterceptedPods` of each matching webhook; its `matchConditions` are assumed to hold."""
    for webhook in webhooks:
        name, rules = str(webhook.get("name")), _objects(webhook.get("rules") or webhook.get("resourceRules"))
        # The object selector sees the Eviction, which has none of the pod's labels.
        is_selected = _selector(webhook.get("objectSelector")).matches({})
        if is_selected and name not in _KNOWN_WEBHOOKS and any(map(_matches_eviction, rules)):
            namespaces = _selector(webhook.get("namespaceSelector"))
            yield {
                "namespaceSelector": namespaces.model_dump(mode="json", by_alias=True, exclude_defaults=True),
                "podLabel": _POD_LABELS.get(name, ""),
            }


def _matches_eviction(rule: Mapping[str, Any]) -> bool:
    return rule.get("scope") != "Cluster" and all(
        isinstance(listed := rule.get(field), list) and any(value in listed for value in values)
        for field, values in _MATCHING_VALUES.items()
    )


def _selector(raw: object) -> LabelSelector:
    """Parse a selector. An absent one matches everything, and an invalid one is assumed to."""
    try:
        return LabelSelector.model_validate(raw or {})
    except ValidationError:
        return LabelSelector()


def _objects(raw: object) -> list[dict[str, Any]]:
    return [item for item in raw if isinstance(item, dict)] if isinstance(raw, list) else []
