"""Find the pods of a later dump that stand for an instance's pods.

A real pod keeps its name. A pod that kubestow made up for a workload does not, because the controller chooses
the names. It is matched with a new pod of the same workload and pod set.
"""

from __future__ import annotations

import re
from collections import defaultdict, deque
from typing import TYPE_CHECKING, Final

from ...models.kubernetes import kueue_keys, volcano_keys
from ...models.kubernetes.requests import pod_requests
from ...models.lifecycle.owners import Owners, is_made_up, owner_key, workloads_in
from ..other_schedulers.kueue_flavors import HOSTNAME
from .later_owners import OwnedPods, match_owners, shape

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator, Mapping

    from ...models.kubernetes.meta import KubeObject
    from ...models.kubernetes.pod import Pod
    from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
    from ...models.name_patterns import NamePattern
    from ...models.snapshot import Snapshot

_Owner = tuple[str, str]
"""A workload's kind and key."""
_POD_SET_LABELS: Final = (*kueue_keys.POD_SET_LABELS, volcano_keys.TASK)


def later_pods(before: Snapshot, after: Snapshot) -> dict[str, Pod]:
    """Return the later pod for the key of each earlier pod that has one."""
    unmatched = {pod.key: pod for pod in after.pods}
    matched = {}
    made_up: dict[_Owner, list[Pod]] = defaultdict(list)
    for pod in before.pods:
        namesake = unmatched.get(pod.key)
        if has_made_up_name(before, pod) and (pod.metadata.controller or not namesake):
            made_up[
                owner_key(pod) if is_made_up(pod) and pod.metadata.controller else ("Pod", pod.key)
            ].append(pod)
        elif namesake and (namesake.spec.node_name or not is_made_up(namesake) or is_made_up(pod)):
            matched[pod.key] = unmatched.pop(pod.key)
    if not made_up:
        return matched
    earlier, later = _Lineage(before), _Lineage(after)
    made_up, patterns = _by_real_owner(before, made_up, earlier)
    owner_by_name = {name: owner for owner in made_up for name in earlier.other_names(owner, later)}
    if patterns:
        known = {name for pod in before.pods for name in earlier.of(pod)} | earlier.parents.keys()
        new_owners = defaultdict(list)
        for pod in unmatched.values():
            for name in set(later.of(pod)) - known:
                if name[0] != "Pod" or not pod.metadata.controller:
                    new_owners[name].append(pod)
        owner_by_name |= match_owners(patterns, earlier.described(made_up), later.described(new_owners))
    owner_by_name |= {owner: owner for owner in made_up}
    # A hand-written dump may only repeat the made-up names.
    owner_by_name |= {("Pod", pod.key): owner for owner, pods in made_up.items() for pod in pods}
    new = defaultdict(list)
    for pod in unmatched.values():
        if known_name := next((each for each in later.of(pod) if each in owner_by_name), None):
            new[owner_by_name[known_name]].append(pod)
    domains = _Domains(before)
    for owner, pods in new.items():
        matched |= _pairs(sorted(made_up[owner], key=_subgroup_order), domains.ordered(pods, made_up[owner]))
    return matched


def has_made_up_name(snapshot: Snapshot, pod: Pod) -> bool:
    """Whether a pod is pending, and will have another name in the cluster."""
    return not pod.spec.node_name and (
        (is_made_up(pod) and bool(pod.metadata.controller)) or ("Pod", pod.key) in snapshot.name_patterns
    )


def _by_real_owner(
    snapshot: Snapshot, made_up: Mapping[_Owner, list[Pod]], lineage: _Lineage
) -> tuple[dict[_Owner, list[Pod]], list[NamePattern]]:
    """Regroup the pods of the owners that kubestow has named, and return the patterns of the real names."""
    grouped, patterns = defaultdict(list), {}
    for owner, pods in made_up.items():
        if pattern := next(filter(None, map(snapshot.name_patterns.get, lineage.of(pods[0]))), None):
            patterns[pattern] = True
        grouped[(pattern.kind, pattern.key) if pattern else owner].extend(pods)
    return grouped, list(patterns)


class _Domains:
    """The topology of the instance, which a later dump of some kinds may lack."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._labels = {node.metadata.labels.get(HOSTNAME): node.metadata.labels for node in snapshot.nodes}
        self._labels |= {node.name: node.metadata.labels for node in snapshot.nodes}
        groups: list[PodGroup | CompositePodGroup] = [*snapshot.composite_pod_groups, *snapshot.pod_groups]
        self._groups = {item.key: item.spec for item in groups}

    def ordered(self, new: list[Pod], made_up: list[Pod]) -> list[Pod]:
        """Sort new pods by their domains at the levels that the made-up pods' groups name, unplaced last."""
        keys = dict.fromkeys(key for pod in made_up for key in self._levels(pod))

        def position(pod: Pod) -> tuple[bool, bool, list[str], int, str]:
            labels = self._labels.get(pod.spec.node_name or pod.spec.node_selector.get(HOSTNAME, ""))
            domain = [(labels or {}).get(key, "") for key in keys]
            return pod.is_terminal or pod.is_terminating, labels is None, domain, len(pod.name), pod.name

        return sorted(new, key=position)

    def _levels(self, pod: Pod) -> list[str]:
        keys: list[str] = []
        name = pod.spec.scheduling_group.pod_group_name if pod.spec.scheduling_group else None
        seen = set()
        while name and name not in seen and (spec := self._groups.get(f"{pod.namespace}/{name}")):
            seen.add(name)
            keys[:0] = (item.key for item in spec.scheduling_constraints.topology if item.mode == "Required")
            name = spec.parent_composite_pod_group_name
        return keys


class _Lineage:
    """The workloads above the pods of a snapshot."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot, self._owners = snapshot, Owners(snapshot)
        items: list[KubeObject] = [*workloads_in(snapshot), *snapshot.custom_resources]
        self.parents = {(item.kind, item.key): owner_key(item) for item in items}
        self._labels = {(item.kind, item.key): item.metadata.labels for item in items}

    def described(self, pods: Mapping[_Owner, list[Pod]]) -> dict[_Owner, OwnedPods]:
        """Add each owner's labels to its pods."""
        return {owner: OwnedPods(self._labels.get(owner, {}), each) for owner, each in pods.items()}

    def other_names(self, owner: _Owner, later: _Lineage) -> Iterator[_Owner]:
        """Yield the workload for which an owner of made-up pods stands, such as a Kueue Workload's job."""
        kind, key = owner
        if kind == "Workload" or owner not in later.parents:
            if any(parent := self.parents.get(owner, ("", ""))):
                yield parent
            elif kind == "ReplicaSet":
                yield "Deployment", key.rpartition("-")[0]

    def of(self, pod: Pod) -> Iterator[_Owner]:
        """Yield a pod's workloads, the most specific first, and then the pod."""
        if (job := self._snapshot.managed_jobs.get(pod.key)) and job.system == "Kueue":
            yield "Workload", job.key
        owner, seen = owner_key(pod), set()
        while any(owner) and owner not in seen:
            yield owner
            seen.add(owner)
            owner = self.parents.get(owner, ("", ""))
        # A dump of pods alone shows the owners further up only in labels and names.
        if unit := self._owners.kinds.workload_unit_of(pod):
            yield unit[0].kind, unit[1]
        if deployment := self._owners.kinds.revision_owner(pod):
            yield deployment
        kind, key = owner_key(pod)
        if kind == "Job" and (kind, key) not in self.parents and (run := re.fullmatch(r"(.+)-\d{8,}", key)):
            yield "CronJob", run[1]
        yield "Pod", pod.key


def _pairs(made_up: list[Pod], new: list[Pod]) -> dict[str, Pod]:
    """Pair the pods of one workload, the most similar first.

    `made_up` is sorted by subgroup and `new` by domain, so that the pods of one slice stay together.
    """
    labels = _distinguishing_labels(made_up, new)
    pod_set_labels = [key for key in labels if key in _POD_SET_LABELS]
    selector_keys = {key for pod in made_up for key in pod.spec.node_selector}

    def values(pod: Pod, keys: list[str]) -> Hashable:
        return tuple(map(pod.metadata.labels.get, keys)), _daemon_node(pod)

    similarities: tuple[Callable[[Pod], Hashable], ...] = (
        lambda pod: (values(pod, labels), shape(pod, selector_keys)),
        lambda pod: (values(pod, labels), frozenset(pod_requests(pod).items())),
        lambda pod: values(pod, labels),
        lambda pod: (values(pod, pod_set_labels), frozenset(pod_requests(pod).items())),
        lambda pod: values(pod, pod_set_labels),
    )
    pairs: dict[str, Pod] = {}
    # The dump's own made-up pods are only those that the controller has yet to create.
    for is_real in (True, False):
        rest = [pod for pod in new if is_real == bool(pod.spec.node_name or not is_made_up(pod))]
        for similarity in similarities:
            candidates: dict[Hashable, deque[Pod]] = defaultdict(deque)
            for pod in rest:
                candidates[similarity(pod)].append(pod)
            for pod in made_up if rest else ():
                if pod.key not in pairs and (equal := candidates[similarity(pod)]):
                    pairs[pod.key] = equal.popleft()
            used = {pod.key for pod in pairs.values()}
            rest = [pod for pod in rest if pod.key not in used]
    return pairs


def _distinguishing_labels(made_up: list[Pod], new: list[Pod]) -> list[str]:
    """Return the labels that tell made-up pods apart, without those whose real values differ, like uids."""
    real = {pair for pod in new for pair in pod.metadata.labels.items()}
    keys = {key for pod in made_up for key, _ in real.intersection(pod.metadata.labels.items())}
    return [key for key in sorted(keys) if len({pod.metadata.labels.get(key) for pod in made_up}) > 1]


def _daemon_node(pod: Pod) -> str:
    """Return the node for which a DaemonSet has created a pod; empty for any other pod."""
    if owner_key(pod)[0] != "DaemonSet":
        return ""
    required = pod.spec.required_node_affinity
    fields = (
        field for term in (required.node_selector_terms if required else ()) for field in term.match_fields
    )
    return pod.spec.node_name or next((name for field in fields for name in field.values), "")


def _subgroup_order(pod: Pod) -> list[tuple[int, str]]:
    group = pod.spec.scheduling_group
    return [(len(part), part) for part in f"{group.pod_group_name if group else ''}-{pod.name}".split("-")]
