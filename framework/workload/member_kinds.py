"""Divide a group's pods (its *members*) into *kinds*, which every filter treats equally.

A Spark job, for example, has two: its driver and its workers. Kinds are formed only if placing a member
affects the others on its own node alone, and can only take capacity from them. `member_counts` needs that.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Final, NamedTuple

from ..cycle.runtime import framework_for
from ..definitions import names
from ..definitions.default_plugins import FILTER, PRE_FILTER, PRE_SCORE, SCORE
from ..dra.extended import device_backed_resources
from ..dra.index import device_index
from ..dra.pod_claims import UnusableClaimError
from ..index.caches import Dependency, cached
from ..index.ports import conflict
from ..index.quota_charges import is_charged
from ..index.signature import signature
from ..plugins.base import Scope
from ..plugins.node_resources_fit import resource_demand
from ..rules.affinity_groups import matching_carriers
from ..rules.spread import hard_constraints
from ..volumes.pod_volumes import uses_of
from .placement import PodGroupInfo
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

_MAX_KINDS: Final = 64
"""Counting compares all pairs of kinds, so a group with more is placed member by member."""


class Kind(NamedTuple):
    """Equivalent members in the order in which they are tried, and the `resource_demand` of each."""

    pods: list[int]
    demand: tuple[int, ...]
    has_claims: bool


def kinds_of(variant: WorkloadCycleVariant, state: State, info: PodGroupInfo) -> list[Kind] | None:
    """Return the kinds of the members that are to be placed; None if they must be tried one by one."""
    cluster = variant.cluster
    if variant.states or not _claims_are_free(cluster, state, info):
        return None
    has_terms = any(cluster.pods[pods[0]].terms.required_anti_affinity for pods in info.pod_sets)
    by_key: dict[Hashable, Kind] = {}
    kind_of: dict[int, Kind] = {}
    claim_specs = set()
    for pods in info.pod_sets:
        i = pods[0]
        pod_key, demand = _equivalence_key(cluster, i), resource_demand(cluster, i)
        if pod_key is None or demand is None or (custom := _custom_filters_key(state, i)) is None:
            return None
        # Labels matter only if an anti-affinity can match them.
        labels_matter = has_terms or matching_carriers(cluster, "required_anti_affinity", i)
        key = pod_key, custom, cluster.pods[i].count_class if labels_matter else None
        kind_of |= dict.fromkeys(pods, by_key.setdefault(key, Kind([], demand, bool(pod_key[1]))))
        claim_specs.add(pod_key[1])
    # Beside other claims, the allocator chooses other devices, so that even more claims may fit.
    if len(claim_specs - {()}) > 1 or len(by_key) > _MAX_KINDS:
        return None
    for i in info.pods:
        kind_of[i].pods.append(i)
    samples = [kind.pods[0] for kind in by_key.values()]
    # The nomination of a pod in flight takes a pod slot only from pods of priority 0 or less.
    harmless = state.nominations.in_flight if all(cluster.pods[i].priority > 0 for i in samples) else ()
    keys = {key for i in samples for j in samples for key in _repelling_keys(cluster, i, j)}
    can_count = (
        all(i in harmless or i not in state.nominated for i in info.pods)
        and all(cluster.domains(key).size == cluster.n_nodes for key in keys)
        and all(cannot_end_in_error(variant, state, i) and not hard_constraints(cluster, i) for i in samples)
    )
    return list(by_key.values()) if can_count else None


def is_excluded_by(cluster: Cluster, i: int, j: int) -> bool:
    """Whether a host port or an anti-affinity keeps pod i away from pod j, once that is on a node."""
    ports = cluster.pods[i].ports
    if ports and conflict(ports, cluster.pods[j].ports) and cluster.profile(i).filters(names.NODE_PORTS):
        return True
    return bool(_repelling_keys(cluster, i, j))


def _repelling_keys(cluster: Cluster, i: int, j: int) -> list[str]:
    """Return the topology keys of the anti-affinity terms, of either pod, that keep pod i away from pod j."""
    incoming, existing = cluster.pods[i], cluster.pods[j]
    own, others = incoming.terms.required_anti_affinity, existing.terms.required_anti_affinity
    if not (own or others) or not cluster.profile(i).filters(names.INTER_POD_AFFINITY):
        return []
    terms = [term for term in own if term.matches_existing_pod(existing.namespace, existing.labels)]
    terms += [
        t for t in others if t.matches_incoming_pod(incoming.namespace, incoming.labels, cluster.namespaces)
    ]
    return [term.topology_key for term in terms]


def cannot_end_in_error(variant: WorkloadCycleVariant, trial: State, i: int) -> bool:
    """Whether no cycle of pod i can end in an error in any state, apart from devices and users' filters.

    The other sources of errors are a preferred node affinity that does not parse, a plugin whose PreFilter or
    PreScore is disabled although it needs that state, a user's PreScore, and Reserve or PreBind.
    """
    framework, affinity = framework_for(variant.cluster, i), variant.cluster.pods[i].pod.spec.affinity
    preferred = affinity.node_affinity.preferred if affinity and affinity.node_affinity else ()
    return (
        not any(term.preference.compiled.unparsable for term in preferred)
        and not framework.profile.missing_state(FILTER, PRE_FILTER)
        and not framework.profile.missing_state(SCORE, PRE_SCORE)
        and not framework.has_custom_pre_score
        and framework.binding_error(trial, i) is None
    )


def _custom_filters_key(state: State, i: int) -> bytes | None:
    """Return a key for the verdicts of users' filters on pod i; None if they may depend on other pods."""
    framework = framework_for(state.cluster, i)
    for plugin in framework.custom_filters:
        if plugin.scope is not Scope.NODE and not (
            plugin.is_state_independent(i) and plugin.pre_filter(state, i) is None
        ):
            return None
    return framework.statically_passing(i).tobytes() if framework.custom_filters else b""


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].cls)
def _equivalence_key(cluster: Cluster, i: int) -> tuple[Hashable, tuple[int, ...]] | None:
    """Return keys for a member's spec and claims; None if it interacts with others beyond its node."""
    pod_info = cluster.pods[i]
    index = device_index(cluster)
    if pod_info.terms.required_affinity or is_charged(cluster, i):
        return None
    if pod_info.usage != pod_info.request:  # the count divides the free capacity by a single amount
        return None
    if i in uses_of(cluster).pods or device_backed_resources(cluster, i):
        return None
    specs: tuple[int, ...] = ()
    if index is not None:
        try:
            claims = index.claims_of(i)
        except UnusableClaimError:
            return None
        if any(claim.group for claim in claims):  # the members share a claim of their group
            return None
        specs = tuple(index.spec(claim.key).number for claim in claims)
    return (signature(pod_info, volumes=(), claims=()), pod_info.ports, pod_info.terms), specs


def _claims_are_free(cluster: Cluster, state: State, info: PodGroupInfo) -> bool:
    """Whether every member has only unshared, unallocated claims."""
    index = device_index(cluster)
    if index is None or state.claims is None:
        return True
    try:
        keys = [claim.key for i in info.pods for claim in index.claims_of(i)]
    except UnusableClaimError:
        return False
    allocated, reserved = state.claims.allocations, state.claims.reserved
    return len(set(keys)) == len(keys) and not any(key in allocated or key in reserved for key in keys)
