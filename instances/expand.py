"""Create the missing pods of controllers, as the controller manager would (`--expand`).

Each scalable workload gets the pods that are missing, and a DaemonSet one for each eligible node that
has none. A pod's name is the controller's name and a counter or node, so that runs are repeatable. All
missing pods are pending at once, also those of a StatefulSet that would start them one by one.

Sources: kubernetes pkg/controller/{deployment,replicaset,statefulset,job}.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import count, islice, zip_longest
from typing import TYPE_CHECKING

from ..models.errors import InputError
from ..models.kubernetes.controllers import (
    DaemonSet,
    Deployment,
    Job,
    ReplicaSet,
    ReplicaSetSpec,
    StatefulSet,
)
from ..models.kubernetes.custom_workloads import CustomWorkload
from ..models.kubernetes.features import FeatureGates
from ..models.kubernetes.label_index import LabelIndex
from ..models.kubernetes.label_selectors import LabelSelector
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.workload_kinds import BUILT_IN_KINDS
from ..models.lifecycle.missing_claims import pods_lacking_claims
from ..models.lifecycle.owners import (
    OWNER_MODELS,
    Owners,
    PodOwner,
    keeps_revision,
    owned_by,
    owner_key,
    with_metadata,
    with_replicas,
)
from ..models.lifecycle.pod_factory import from_template
from ..models.lifecycle.revisions import (
    missing_replica_sets,
    revision_number,
    template_below_partition,
    up_to_date_pods,
)
from ..models.lifecycle.scaling import Vacancies, template_for
from ..models.snapshot import Snapshot
from ..models.validation import object_errors
from .parsing.objects import Objects, first_few
from .size_limits import MAX_PODS, desired_pods

if TYPE_CHECKING:
    from ..models.kubernetes.meta import KubeObject

EXPAND_HINT = "use --expand (expand=True in Python) to create their pods"


def expand_controllers(objects: Objects, gates: FeatureGates | None = None) -> None:
    """Add to an input the pods that its controllers lack; StatefulSets, with fixed names, go first.

    Raises
    ------
    InputError
        If they would be more than a cluster can hold.
    """
    owners = owners_among(objects)
    expander = Expander(owners, objects.of(Pod), objects.of(Node), gates)
    models: list[type[KubeObject]] = [*OWNER_MODELS.values(), CustomWorkload]
    files = {(item.kind, item.key): file for model in models for file, item in objects.with_files(model)}
    workloads = sorted(
        owners.workloads.values(),
        key=lambda item: (not isinstance(item, StatefulSet), isinstance(item, DaemonSet)),
    )
    total, places = 0, []
    for item in workloads:
        places.append(list(islice(expander.vacancies(item), MAX_PODS + 1)))
        total += len(places[-1]) if len(places[-1]) <= MAX_PODS else max(desired_pods(item), MAX_PODS + 1)
        if total > MAX_PODS:
            field = next((path for each in owners.kinds.row_of(item).pod_sets for path in each.count), "spec")
            message = f"would bring --expand to {total} pods; the limit is {MAX_PODS}"
            raise InputError(files[item.kind, item.key], f"{item.kind} {item.key}", field, message)
    for item, vacant in zip(workloads, places, strict=True):
        if vacant and not any(object_errors(item)):  # the pods of an invalid template would be rejected
            for new in expander.new_objects(item, vacant):
                objects.include(files[item.kind, item.key], new)


def owners_among(objects: Objects) -> Owners:
    """Return the look-up of an input's workloads."""
    built_in = (item for kind in BUILT_IN_KINDS for item in objects.of(OWNER_MODELS[kind]))
    return Owners((*objects.custom_resources(), *built_in))


def unexpanded_notes(objects: Objects, existing: Iterable[Pod]) -> list[str]:
    """Return a note if scalable workloads should have pods but own none of the existing ones."""
    owners = owners_among(objects)
    without_pods = {key: item for key, item in owners.workloads.items() if not isinstance(item, DaemonSet)}
    for pod in {pod.metadata.replica_key: pod for pod in existing}.values() if without_pods else ():
        if (owner := owners.of(pod)) and without_pods.pop((owner.kind, owner.key), None):
            without_pods.pop(owner_key(owner), None)
    if not without_pods:
        return []
    expander = Expander(owners, objects.of(Pod))
    names = [
        " ".join(key)
        for key, item in without_pods.items()
        if next(expander.vacancies(item), None) is not None
    ]
    return (
        [f"the input lacks the pods of these workloads: {first_few(names)}; {EXPAND_HINT}"] if names else []
    )


def missing_claim_notes(snapshot: Snapshot) -> list[str]:
    """Return a note if pending pods wait for claims that a controller would create."""
    names = [pod.key for pod in pods_lacking_claims(snapshot)]
    hint = "use --expand (expand=True in Python) to create them"
    return (
        [f"the input lacks the generated claims of these pods: {first_few(names)}; {hint}"] if names else []
    )


class Expander:
    """Creates all the missing pods of workloads at once."""

    def __init__(
        self,
        owners: Owners,
        pods: Collection[Pod],
        nodes: Collection[Node] = (),
        gates: FeatureGates | None = None,
    ) -> None:
        self._owners, self._nodes = owners, nodes
        self._pod_keys = {pod.key for pod in pods}
        self._vacancies = Vacancies(owners, self._pod_keys, gates or FeatureGates())
        self._replica_sets: dict[tuple[str, str], list[ReplicaSet]] = defaultdict(list)
        for item in owners.workloads.values():
            if isinstance(item, ReplicaSet) and owners.of(item):
                self._replica_sets[owner_key(item)].append(item)
        self._pods: dict[tuple[str, str], list[Pod]] = defaultdict(list)
        self._orphans = []
        for pod in pods:
            if owner := owners.of(pod):
                self._pods[owner.kind, owner.key].append(pod)
            elif pod.metadata.controller is None:
                self._orphans.append(pod)
        self._orphan_index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in self._orphans])

    def vacancies(self, item: PodOwner) -> Iterator[str]:
        """Yield the place of each missing pod. Those of its newest ReplicaSet count as a Deployment's."""
        pods, sets = self._pods[item.kind, item.key], self._replica_sets[item.kind, item.key]
        if isinstance(item, StatefulSet | Job):
            return self._vacancies.of(item, pods)
        if isinstance(item, DaemonSet):
            nodes = (node for node in self._nodes if f"{item.key}-{node.name}" not in self._pod_keys)
            return self._vacancies.of(item, pods, nodes)
        if self._owners.of(item):
            is_outdated = item in self._rolling_sets(owner_key(item))[:-1]
            return self._vacancies.of(item, pods) if is_outdated else iter(())
        pods = [
            *pods,
            *self._adopted(item),
            *(pod for each in sets for pod in self._pods[each.kind, each.key]),
        ]
        if not (rolling := self._rolling_sets((item.kind, item.key))):
            return self._vacancies.of(item, pods)
        # In a rollout, each ReplicaSet gets all its replicas, even beyond the Deployment's count.
        *outdated, newest = rolling
        n_outdated = sum(1 for each in outdated for _ in islice(self.vacancies(each), MAX_PODS))
        of_newest = self._vacancies.of(newest, self._pods[newest.kind, newest.key])
        return ("" for _ in zip_longest(islice(self._vacancies.of(item, pods), n_outdated, None), of_newest))

    def _rolling_sets(self, key: tuple[str, str]) -> list[ReplicaSet]:
        """Return a workload's ReplicaSets, the newest last, if several have replicas; else none."""
        sets = self._replica_sets[key]
        is_rolling = sum(each.spec.replicas > 0 for each in sets) > 1
        return sorted(reversed(sets), key=revision_number) if is_rolling else []

    def _adopted(self, item: PodOwner) -> list[Pod]:
        """Return the pods without a controller that a workload would adopt."""
        selector = item.spec.selector
        if isinstance(selector, Mapping):
            selector = LabelSelector(match_labels=selector or template_for(item, "").metadata.labels)
        matches = self._orphan_index.select((item.namespace,), selector.compiled) if selector else ()
        return [self._orphans[k] for k in matches]

    def new_objects(
        self, item: PodOwner, places: Collection[str], *, is_edited: bool = False
    ) -> Iterator[Pod | ReplicaSet]:
        """Yield a pod for each place. A Deployment's go to its newest ReplicaSet, yielded first if new.

        `is_edited` says that the workload's template is newer than all its pods.
        """
        owner, template = item, None
        if places and isinstance(item, Deployment) and self._owners.kinds.row_of(item).revision_label:
            sets = self._replica_sets[item.kind, item.key]
            if item.spec.paused:  # it scales only those in use
                sets = [each for each in sets if each.spec.replicas] or sets
            if not (sets or is_edited):  # the ReplicaSet of its up-to-date pods may be missing from the input
                pods = list(filter(self._owners.holds_place, self._pods[item.kind, item.key]))
                current = up_to_date_pods(self._owners, item.spec.template, pods)
                restored = missing_replica_sets(self._owners, item, current)
                sets = [with_replicas(each, each.spec.replicas + len(places)) for each in restored]
            owner = newest = max(sets, key=revision_number) if sets else _first_replica_set(item)
            if (newest.kind, newest.key) not in self._owners.workloads:
                owner = with_metadata(newest, creation_timestamp=item.metadata.creation_timestamp)
                yield owner
            # A paused Deployment does not roll out its template, so its ReplicaSet keeps the earlier one.
            template = (newest if item.spec.paused else item).spec.template
            # Only the ReplicaSet's template has pod-template-hash, which its selector requires.
            template = with_metadata(
                template, labels=newest.spec.template.metadata.labels | template.metadata.labels
            )
        numbers = map(str, count())
        top_owner = (isinstance(item, ReplicaSet) and self._owners.of(item)) or item
        if isinstance(item, StatefulSet):
            old_template = template_below_partition(self._owners, item, self._pods[item.kind, item.key])
        for place in places:
            if isinstance(item, StatefulSet):
                template = old_template if keeps_revision(item, int(place)) else None
            suffix = place
            while not suffix or f"{top_owner.key}-{suffix}" in self._pod_keys:
                suffix = next(numbers)
            self._pod_keys.add(f"{top_owner.key}-{suffix}")
            yield from_template(owner, template_for(item, place, template), f"{top_owner.name}-{suffix}")


def _first_replica_set(deployment: Deployment) -> ReplicaSet:
    spec = deployment.spec
    return ReplicaSet(
        metadata=owned_by(deployment, deployment.name, spec.template.metadata.labels, "ReplicaSet"),
        spec=ReplicaSetSpec(replicas=spec.replicas, selector=spec.selector, template=spec.template),
    )
