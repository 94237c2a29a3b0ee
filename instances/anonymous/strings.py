"""Rewrite a string according to its role, such as a label key, a resource or a driver.

`roles` assigns a role to each field. A role either has a rule in `StringRewriter`, or is directly a category
of `Pseudonyms`, such as "node". The rules keep public names and the structure that scheduling depends on, and
replace the rest with pseudonyms.

The same code runs twice. In the first pass, `_pseudonym(category, text)` only collects the string. In the
second, when `Pseudonyms.assigned` is true, it returns the string's pseudonym.
"""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, Final

import orjson

from ...models.ecosystem.projects import is_project_group, key_support
from ...models.kubernetes import gpu_sharing, jobset, kai_keys, lws, ray, spark
from ...models.kubernetes.annotations import (
    ARGO_NODE_NAME,
    BETA_CLASS,
    BETA_IS_DEFAULT_CLASS,
    COMPLETION_INDEX,
    DEFAULT_TOLERATIONS,
    DELETION_COST,
    DO_NOT_DISRUPT,
    EXCLUSIVE_LEVELS,
    EXTENDED_RESOURCE_CLAIM,
    GANG_COUNTS,
    GANG_LEVELS,
    GANG_NAMES,
    INDEX_FAILURES,
    IS_DEFAULT_CLASS,
    MIGRATED_PLUGINS,
    MIRROR,
    NAMESPACE_NODE_SELECTOR,
    PROJECT_NODE_SELECTOR,
    QUEUE_POSITION,
    RESTARTED_AT,
    REVISION,
    RUNS_FOR,
    SAFE_LOCAL_VOLUMES,
    SAFE_TO_EVICT,
    SCALE_DOWN_DISABLED,
    SELECTED_NODE,
    UNMODELLED,
)
from ...models.kubernetes.distributions import VERSION_MARKS
from ...models.kubernetes.images import normalized
from ...models.kubernetes.kinds import CUSTOM_KINDS, KINDS, api_groups
from ...models.kubernetes.kube_version import minor_of, patch_of
from ...models.kubernetes.kueue import SliceLayer
from ...models.kubernetes.kueue_keys import GATED_BY, SLICE_LAYERS, UNCONSTRAINED
from ...models.kubernetes.label_selectors import int64
from ...models.kubernetes.node import ZONE
from ...models.kubernetes.pod_creators import POD_CREATORS
from ...models.kubernetes.requests import is_extended_resource
from ...models.kubernetes.volcano import RegexMatch
from ...models.kubernetes.volcano_keys import PREEMPTABLE, PREEMPTABLE_VALUES
from ...models.kubernetes.workload_kinds import WORKLOAD_KINDS
from ...models.lifecycle.admission_plugins import parse_node_selector, parse_tolerations
from ...models.lifecycle.controller_doubts import ARGO_ATTEMPT
from ...models.lifecycle.jobs import INDEX_INTERVAL
from ...models.lifecycle.node_states import ISSUE_BY_TAINT_VALUE, ROLE_KEYS, ROLE_VALUES
from ..parsing.field_pruning import saved_annotations
from . import public
from .cel import CelSelector

if TYPE_CHECKING:
    from collections.abc import Callable

    from .pseudonyms import Pseudonyms

_PRESERVED_DOMAINS: Final = (
    *("node-restriction.kubernetes.io", "node-role.kubernetes.io"),
    *("node.kubernetes.io", "node.cloudprovider.kubernetes.io"),
)
"""Label key prefixes that are kept when the name after them is replaced."""
KNOWN_DRIVERS: Final = frozenset(
    (
        *("ebs.csi.aws.com", "pd.csi.storage.gke.io", "disk.csi.azure.com", "cinder.csi.openstack.org"),
        *("pxd.portworx.com", "file.csi.azure.com", "csi.vsphere.vmware.com"),
    )
)
"""CSI drivers that replaced in-tree volume plugins. The scheduler knows them by name, so they stay."""

STANDARD_ATTRIBUTES: Final = "resource.kubernetes.io"
"""The domain of attributes that Kubernetes defines for devices of all drivers (KEP-4381)."""

# Kinds and API groups that kubestow knows by name, even if only in owner references.
_PUBLIC_KINDS: Final = frozenset(
    (*KINDS, *(kind for kind, _ in (*CUSTOM_KINDS, *POD_CREATORS)), *(row.kind for row in WORKLOAD_KINDS))
)
_PUBLIC_GROUPS: Final = (
    api_groups() | {row.group for row in WORKLOAD_KINDS} | {group for _, group in POD_CREATORS}
)

_ZONES: Final = re.compile(r".*/(?:zone|region)")
_ZONE_SEPARATOR: Final = "__"  # joins the zones in the label of a regional volume
_HYPHENS_OF_A_ZONE: Final = 2  # as in us-central1-a, whose region is us-central1
_CONDITIONS: Final = frozenset(
    (
        *("Ready", "PodScheduled", "Initialized", "ContainersReady", "PodReadyToStartContainers"),
        *("DisruptionTarget", "NodeProvisioningInProgress", "PodResizePending", "PodResizeInProgress"),
        *("MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"),
        *("Finished", "Complete", "Failed", "Suspended", "FailureTarget", "SuccessCriteriaMet"),
        *("PodsReady", "DeactivationTarget"),
        *("QuotaReserved", "Admitted", "Evicted", "LiveMigratable", "ReplicaFailure"),
    )
)
_REASONS: Final = frozenset(
    (
        *(
            "Unschedulable",
            "SchedulingGated",
            "SchedulerError",
            "PreemptionByScheduler",
            "Infeasible",
            "Deferred",
            "SyncFailed",
        ),
        *("ImagePullBackOff", "ErrImagePull", "CrashLoopBackOff", "OutOfcpu", "OutOfmemory", "OutOfpods"),
    )
)
_CLASS_RESOURCE: Final = "deviceclass.resource.kubernetes.io/"
_OBJECT_COUNT_QUOTA: Final = re.compile(
    r"(count/)?(pods|persistentvolumeclaims|resourceclaims\.resource\.k8s\.io)|devices"
)
_CLASS_QUOTA: Final = re.compile(r"(.+)(\.(?:storageclass\.storage|deviceclass\.resource)\.k8s\.io/)(.+)")
_CONTAINER_IN_KEY: Final = re.compile(r"(?<=^nvidia\.com/container\.)[^.]+")
_FIELD_NAME: Final = re.compile(r"[A-Z]\w*\.[\w.]+(=Other)?")


def _release(version: str) -> str:
    """Reduce a version to its patch release and distribution."""
    patch = "" if patch_of(version) is None else f".{patch_of(version)}"
    mark = next((f"{mark}0" for mark in VERSION_MARKS if mark in version), "")
    return f"v1.{minor}{patch}{mark}" if (minor := minor_of(version)) else ""


_NUMBER_WITH_UNITS: Final = re.compile(r"([\d.]+([KMGT]i?|k|h|[mun]?s|m))+|[-+:.\dTZe]+")  # or a time
_EBS: Final = re.compile(r"vol-[^/]*")
_SYSTEM_CLASSES: Final = ("system-cluster-critical", "system-node-critical")


def well_known(key: str) -> bool:
    """Whether a label or taint key is defined by Kubernetes, or belongs to a project with a support table."""
    return key in public.KEYS or key_support(key) is not None


class StringRewriter:
    """Replacements for the strings of objects, by role.

    Attributes
    ----------
    numeric_keys : set of str
        Keys of labels and taints whose values are compared as numbers. Their numeric values are kept.
    string_inspecting_selectors : dict
        An ordered set of the device selectors that inspect parts of strings, such as with `startsWith`. They
        could read any attribute, so if there is one, all attributes keep their names.
    """

    def __init__(self, pseudonyms: Pseudonyms) -> None:
        self.numeric_keys: set[str] = {gpu_sharing.CARD_MEMORY, *jobset.NUMERIC_LABELS, *lws.NUMERIC_LABELS}
        self.string_inspecting_selectors: dict[str, None] = {}
        self._pseudonyms = pseudonyms
        self._pseudonym = pseudonyms.collect_or_get
        self._extended_resources: set[str] = set()
        self._words_in_selectors: set[str] = set()  # attribute names that CEL mentions have to stay
        self._string_rewriters: dict[str, Callable[[str], str]] = {
            "enum": lambda text: (
                text if re.fullmatch(public.API_VALUES, text) else self._pseudonym("kind", text)
            ),
            "indexes": lambda text: ",".join(filter(INDEX_INTERVAL.fullmatch, text.split(","))),
            "resource_domain": self._resource_domain,
            "release": _release,
            "zone": lambda text: self.label_value(ZONE, text),
            "node_pattern": self._node_pattern,
            "group": self._group,
            "project_group": lambda text: text if is_project_group(text) else self._group(text),
            "kind": self._kind,
            "condition": lambda text: text if text in _CONDITIONS else self._pseudonym("name", text),
            "pod_image": lambda text: self._pseudonym("image", normalized(text)) if text else text,
            "key": self.key,
            "request": lambda text: "/".join(self._pseudonym("name", part) for part in text.split("/")),
            "resource": self._resource,
            "driver": self._driver,
            "attribute_name": self._qualified_name,
            "expression": self._expression,
            "ebs": self._ebs,
            "consumer": lambda text: text if text in ("pods", "podgroups") else self._pseudonym("name", text),
            "priority": self._priority,
        }
        self._map_rewriters: dict[str, Callable[[str, Any], tuple[str, Any]]] = {
            "labels": lambda key, value: (self.key(key), self.label_value(key, value)),
            "amounts": lambda name, amount: (self._resource(name), amount),
            "flavors": lambda name, flavor: (self._resource(name), self._pseudonym("name", flavor or "")),
            "quotas": lambda name, amount: (self._quota(name), amount),
            "named": lambda name, value: (self._pseudonym("name", name), value),
            "qualified": lambda name, value: (self._qualified_name(name), value),
        }

    def rewritten(self, role: str, value: Any) -> Any:
        """Return the new value of a field of that role: a string, a list of strings, or a map."""
        if isinstance(value, list):
            return [self.rewritten(role, item) for item in value]
        if isinstance(value, dict):
            if role == "annotations":
                return self._annotations(value)
            rewrite_entry = self._map_rewriters.get(role)
            return (
                None
                if rewrite_entry is None
                else dict(rewrite_entry(key, item) for key, item in value.items())
            )
        if not isinstance(value, str):
            return value
        if role == "keep":
            return value
        if role == "reason":
            return value if value in _REASONS else None
        rewrite = self._string_rewriters.get(role)
        return rewrite(value) if rewrite is not None else self._pseudonym(role, value)

    def label_value(self, key: str, text: Any) -> Any:
        """Return the new value of a label or taint."""
        if not isinstance(text, str) or (key in self.numeric_keys and int64(text) is not None):
            return text
        if (
            (key, text) in ROLE_VALUES
            or (key, text) in ISSUE_BY_TAINT_VALUE
            or (key in ROLE_KEYS and text == "false")
        ):
            return text
        if key == PREEMPTABLE and text in ("true", "false"):
            return text
        if (key, text) in ((ray.NODE_TYPE, "head"), (spark.ROLE, "executor"), gpu_sharing.HAMI_OPT_OUT):
            return text
        if key == kai_keys.PREEMPTIBILITY and text in kai_keys.PREEMPTIBILITIES:
            return text
        if (support := key_support(key)) and text in support.neutral:
            return text
        if key == kai_keys.PRIORITY_CLASS:
            return self._priority(text)
        if _ZONES.fullmatch(key) and well_known(key):
            return _ZONE_SEPARATOR.join(map(self._zone, text.split(_ZONE_SEPARATOR)))
        return self._pseudonym("value", text)

    def key(self, key: str) -> str:
        """Return the new key of a label or taint; well-known keys are kept."""
        if well_known(key):
            return key
        if key in self._extended_resources:  # admission tolerates the taint that is named after a resource
            return self._resource(key)
        domain, _, name = key.rpartition("/")
        if domain in _PRESERVED_DOMAINS or domain == gpu_sharing.KAI_CARD:
            return f"{domain}/{self._pseudonym('key', name)}"
        return self._pseudonym("key", key)

    def _zone(self, text: str) -> str:
        """Return the pseudonym of a zone or region.

        A zone such as `us-central1-a` must stay within its region `us-central1`, so its pseudonym is the
        region's followed by a suffix.
        """
        is_zone = text.count("-") == _HYPHENS_OF_A_ZONE
        if is_zone and not self._pseudonyms.assigned:
            region, _, suffix = text.rpartition("-")
            self._pseudonyms.collect("zone", region)
            self._pseudonyms.collect("suffix", suffix)
            self._pseudonyms.define_composite(text, head=region, separator="-", tail=suffix)
        return self._pseudonym("zone", text)

    def _group(self, text: str) -> str:
        """Anonymise an API group, or the group in an apiVersion."""
        group, slash, version = text.rpartition("/") if "/" in text else (text, "", "")
        if not slash and group == "v1":
            return text
        if slash and not re.fullmatch(r"v\d+((alpha|beta)\d+)?", version):
            version = "v1"
        return f"{group if group in _PUBLIC_GROUPS else self._pseudonym('driver', group)}{slash}{version}"

    def _kind(self, text: str) -> str:
        return text if text in _PUBLIC_KINDS else self._pseudonym("kind", text)

    def _node_pattern(self, pattern: str) -> str:
        """Return a pattern that lists the new names of the matching nodes."""
        names = (
            RegexMatch(pattern=pattern).select(self._pseudonyms.strings_in("node"))
            if self._pseudonyms.assigned
            else ()
        )
        return f"^({'|'.join(self._pseudonym('node', name) for name in names)})$"

    def _tolerations(self, text: str) -> str:
        """Anonymise a Namespace's JSON list of tolerations; an invalid one becomes empty."""
        items = [
            item.to_manifest()
            | {
                "key": item.key and self.key(item.key),
                "value": item.value and self.label_value(item.key, item.value),
            }
            for item in parse_tolerations(text)
        ]
        return json.dumps(items)

    def _slice_layers(self, text: str) -> str:
        """Anonymise the label keys in Kueue's JSON annotation of topology slices; empty if it is invalid."""
        try:
            layers = [SliceLayer.model_validate(item) for item in orjson.loads(text)]
        except ValueError, TypeError:
            return ""
        return orjson.dumps(
            [{"topology": self.key(item.topology), "size": item.size} for item in layers]
        ).decode()

    def _resource(self, name: str) -> str:
        """Anonymise a resource name, unless it is a public one such as cpu."""
        if name.startswith(_CLASS_RESOURCE):
            return _CLASS_RESOURCE + self._pseudonym("name", name.removeprefix(_CLASS_RESOURCE))
        if is_extended_resource(name):
            self._extended_resources.add(name)
        if re.fullmatch(public.RESOURCES, name):
            return name
        # The prefixes decide whether the scheduler counts a resource, and whether it is an extended one.
        domain, slash, _ = name.partition("/")
        pseudonym = self._pseudonym("key", name)
        if slash:
            return (
                f"kubernetes.io/{pseudonym}"
                if "kubernetes.io/" in name
                else f"{self._resource_domain(domain)}/{pseudonym}"
            )
        return f"attachable-volumes-{pseudonym}" if name.startswith("attachable-volumes-") else pseudonym

    def _quota(self, name: str) -> str:
        """Rename the resource or class in a quota's key as it is renamed elsewhere."""
        if _OBJECT_COUNT_QUOTA.fullmatch(name):
            return name
        if match := _CLASS_QUOTA.fullmatch(name):
            class_name, infix, limited = match.groups()
            return self._pseudonym("name", class_name) + infix + self._quota(limited)
        kind, _, resource = name.partition(".")
        return (
            f"{kind}.{self._resource(resource)}" if kind in ("requests", "limits") else self._resource(name)
        )

    def _resource_domain(self, domain: str) -> str:
        if domain in public.RESOURCE_DOMAINS:
            return domain
        return ("requests." if domain.startswith("requests.") else "") + self._pseudonym("key", domain)

    def _driver(self, text: str) -> str:
        is_public = text in KNOWN_DRIVERS or text in public.PROVISIONERS
        return text if is_public else self._pseudonym("driver", text)

    def _qualified_name(self, name: str) -> str:
        """Anonymise the name of a device attribute or capacity, and its driver's domain if it has one."""
        domain, slash, local_name = name.rpartition("/")
        keeps_name = (
            self.string_inspecting_selectors
            or local_name in self._words_in_selectors
            or domain == STANDARD_ATTRIBUTES
        )
        if not keeps_name:
            local_name = self._pseudonym("identifier", local_name)
        return f"{self._driver(domain)}/{local_name}" if slash else local_name

    def _expression(self, text: str) -> str:
        """Anonymise a CEL device selector, and record the words in it, whose attributes keep their names."""
        selector = CelSelector(text)
        self._words_in_selectors.update(re.findall(r"\w+", text), re.findall(r"[\w-]+", text))
        if selector.opaque and not self._pseudonyms.assigned:
            self.string_inspecting_selectors[text] = None
        return selector.rewritten(self._driver, lambda literal: self._pseudonym("attribute", literal))

    def _ebs(self, text: str) -> str:
        """Return a volume's id; if it has a zone prefix, the driver uses only the last part."""
        if not text.startswith("aws://"):
            return self._pseudonym("ebs" if _EBS.fullmatch(text) else "name", text)
        last = text.removeprefix("aws://").partition("/")[2].strip("/")
        return f"aws:///{self._pseudonym('ebs' if _EBS.fullmatch(last) else 'name', last)}"

    def _priority(self, text: str) -> str:
        return text if text in _SYSTEM_CLASSES else self._pseudonym("priority", text)

    def _annotations(self, annotations: dict[str, Any]) -> dict[str, Any]:
        return {
            _CONTAINER_IN_KEY.sub(lambda name: self._pseudonym("name", name[0]), key): self._annotation(
                key, text
            )
            for key, text in saved_annotations(annotations).items()
        }

    def _gpu_annotation(self, key: str, text: str) -> str | None:
        """Return an annotation about shared GPUs with other card ids; None for any other annotation."""
        if key in gpu_sharing.KAI_MARKS:
            return text if re.fullmatch(gpu_sharing.KAI_FRACTION_PATTERN, text) else ""
        if key == gpu_sharing.HAMI_CORDON:
            return ",".join(self._pseudonym("uid", card.strip()) for card in text.split(","))
        for plugin in gpu_sharing.PLUGINS:
            if key == plugin.allocated:
                holdings = gpu_sharing.read_holdings(text)
                # The plugin's format is `id,vendor,memory,cores:` for each card; the vendor is omitted.
                return "".join(
                    f"{self._pseudonym('uid', card)},,{memory},{cores}:" for card, memory, cores in holdings
                )
            if key == plugin.cards_annotation:
                try:
                    cards = gpu_sharing.read_cards(plugin, text)
                except ValueError:
                    return ""
                return gpu_sharing.cards_text(
                    [card._replace(id=self._pseudonym("uid", card.id)) for card in cards]
                )
        return None

    def _annotation(self, key: str, text: Any) -> Any:
        """Return the new value of an annotation. A value that could be free text becomes empty."""
        if not isinstance(text, str):
            return text
        if (shared := self._gpu_annotation(key, text)) is not None:
            return shared
        if key == SELECTED_NODE:
            return self._pseudonym("node", text)
        if key == UNMODELLED:
            names = (re.sub("=.*", "=Other", name) for name in text.split())  # a value could be free text
            return " ".join(name for name in names if _FIELD_NAME.fullmatch(name) or key_support(name))
        if key in (
            kai_keys.PREEMPTION_DELAY,
            kai_keys.LAST_EVICTION,
        ) or gpu_sharing.KAI_CONTAINER_MEMORY.fullmatch(key):
            return text if _NUMBER_WITH_UNITS.fullmatch(text) else ""
        if key == ARGO_NODE_NAME:
            return f"step{'(0)' if ARGO_ATTEMPT.search(text) else ''}" if text else ""
        if key == DEFAULT_TOLERATIONS:
            return self._tolerations(text)
        if key in (NAMESPACE_NODE_SELECTOR, PROJECT_NODE_SELECTOR):
            return ",".join(map("=".join, self.rewritten("labels", parse_node_selector(text)).items()))
        if key in GANG_LEVELS or key in EXCLUSIVE_LEVELS:
            return self.key(text)
        if key == SLICE_LAYERS:
            return self._slice_layers(text)
        if key in (BETA_CLASS, GATED_BY) or key in GANG_NAMES:
            return self._pseudonym("name", text)
        if key in (MIRROR, RESTARTED_AT):
            return self._pseudonym("uid", text)
        if key in (IS_DEFAULT_CLASS, BETA_IS_DEFAULT_CLASS, EXTENDED_RESOURCE_CLAIM):
            return text if text == "true" else ""
        if key == SAFE_LOCAL_VOLUMES:
            return ",".join(self._pseudonym("name", name) for name in text.split(","))
        if key == DO_NOT_DISRUPT and re.fullmatch(r"([\d.]+(h|m|s|ms))+", text):
            return text
        if key == PREEMPTABLE:
            return text if text in PREEMPTABLE_VALUES else "false"
        if key in (SAFE_TO_EVICT, DO_NOT_DISRUPT, SCALE_DOWN_DISABLED, UNCONSTRAINED, kai_keys.SKIP_GROUPER):
            return text if text in ("true", "false") else ""
        if key == MIGRATED_PLUGINS:
            return ",".join(name for name in text.split(",") if name in public.PROVISIONERS)
        simulated = RUNS_FOR, QUEUE_POSITION
        if key in (REVISION, COMPLETION_INDEX, INDEX_FAILURES, DELETION_COST, *simulated, *GANG_COUNTS):
            return text if int64(text) is not None else ""
        return ""
