"""Find running pods that break their own hard rules, which kube-scheduler checks only before binding."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from ...framework.build import build_cluster
from ...framework.definitions import names
from ...framework.state.state import State
from ...models.kubernetes.pod import PodStatus
from ...models.lifecycle.daemons import belongs_to_node
from ...models.lifecycle.owners import Owners, renamed_pod, with_spec
from ...models.pending import BrokenRule
from .pod_filters import filters_of

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.pod import Pod
    from ...runtime.deadline import Deadline

_PLUGINS: Final = (names.NODE_AFFINITY, names.POD_TOPOLOGY_SPREAD, names.INTER_POD_AFFINITY)
_MAX_PODS: Final = 2_000


def broken_rules(before: Cluster, deadline: Deadline) -> tuple[BrokenRule, ...]:
    """Take each pod with such rules off its node in turn, and filter that node for a copy of the pod."""
    running = (before.pods[v] for v in before.bound)
    candidates = (each.pod for each in running if each.scheduler in before.profiles and _has_rules(each.pod))
    if deadline.remaining <= 0 or not (pods := list(islice(candidates, _MAX_PODS))):
        return ()
    copies, owners = list(map(_pending_copy, pods)), Owners(before.snapshot)
    cluster = build_cluster(replace(before.snapshot, pods=(*before.snapshot.pods, *copies)), like=before)
    state, texts = State.initial(cluster), dict[tuple[str, str], dict[str, str]]()
    for pod, copy in zip(pods, copies, strict=True):
        if deadline.expired:
            break
        info = cluster.pods[cluster.pod_index[pod.key]]
        state.remove(info.index, devices=False)
        if filters := filters_of(state, cluster.pod_index[copy.key]):
            for plugin in (each for each in filters.data if each.name in _PLUGINS):
                for shortfall in filters.rejection(plugin, info.initial_node)[1][:1]:
                    workload = owners.workload_name(pod) or f"Pod {pod.key}"
                    texts.setdefault((workload, plugin.name), {})[pod.key] = shortfall.text
        state.place(info.index, info.initial_node)
    return tuple(
        BrokenRule(workload=workload, plugin=plugin, pods=tuple(by_pod), text=next(iter(by_pod.values())))
        for (workload, plugin), by_pod in sorted(texts.items(), key=lambda item: -len(item[1]))
    )


def _has_rules(pod: Pod) -> bool:
    rules = pod.spec.node_selector or pod.spec.affinity or pod.spec.topology_spread_constraints
    return bool(rules) and not (pod.is_terminating or belongs_to_node(pod))


def _pending_copy(pod: Pod) -> Pod:
    """Return a pod without its node, claims and group, or a spread that may have fallen back."""
    spread = tuple(each for each in pod.spec.topology_spread_constraints if not each.fallback_criteria)
    unset = dict.fromkeys(("node_name", "scheduling_group", "workload_ref", "queueing"))
    copy = with_spec(pod, volumes=(), resource_claims=(), topology_spread_constraints=spread, **unset)
    return renamed_pod(copy, f"{pod.name}~copy").model_copy(update={"status": PodStatus()})
