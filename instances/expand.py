"""Create the missing pods of controllers, as the controller manager would.

Each scalable workload gets the pods that are missing, and a DaemonSet one for each eligible node that
has none. A pod's name is the controller's name and a counter or node, so that runs are repeatable. All
missing pods are pending at once, also those of a StatefulSet that would start them one by one.

Sources: kubernetes pkg/controller/{deployment,replicaset,statefulset,job}.
"""

from __future__ import annotations

from itertools import count, islice, repeat
from typing import TYPE_CHECKING

from ..models.errors import InputError
from ..models.input_gaps import InputGap
from ..models.kubernetes import controllers, custom_workloads
from ..models.kubernetes.features import FeatureGates
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.workload_kinds import BUILT_IN_KINDS
from ..models.lifecycle import pod_factory, revisions, scaling
from ..models.lifecycle.adoption import adopted_pods
from ..models.lifecycle.missing_claims import pods_lacking_claims
from ..models.lifecycle.owners import (
    Owners,
    keeps_revision,
    owned_by,
    owner_key,
    with_metadata,
    with_replicas,
)
from ..models.notes import first_few
from ..models.validation import object_errors
from .size_limits import MAX_PODS, desired_pods

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ..models.kubernetes.meta import KubeObject
    from ..models.snapshot import Snapshot
    from .parsing.objects import Objects

EXPAND_HINT = "use --expand (expand=True in Python) to create their pods"


def expand_controllers(
    objects: Objects, gates: FeatureGates | None = None, *, only_new: bool = False
) -> None:
    """Add to an input the pods that its controllers lack; StatefulSets, with fixed names, go first.

    `only_new` skips the workloads that an API server has stored, and those that have a pod.

    Raises
    ------
    InputError
        If they would be more than a cluster can hold.
    """
    owners = owners_among(objects)
    keys = [key for key in owners.workloads if not (only_new and key in objects.stored_workloads)]
    if not keys:
        return
    expander = Expander(owners, objects.of(Pod), objects.of(Node), gates)
    models: list[type[KubeObject]] = [*controllers.OWNER_MODELS.values(), custom_workloads.CustomWorkload]
    files = {(item.kind, item.key): file for model in models for file, item in objects.with_files(model)}
    workloads = sorted(
        (owners.workloads[key] for key in keys if not (only_new and expander.pods[key])),
        key=lambda item: (
            not isinstance(item, controllers.StatefulSet),
            isinstance(item, controllers.DaemonSet),
        ),
    )
    total, places = 0, []
    for item in workloads:
        places.append(list(islice(expander.vacancies(item), MAX_PODS + 1)))
        total += len(places[-1]) if len(places[-1]) <= MAX_PODS else max(desired_pods(item), MAX_PODS + 1)
        if total > MAX_PODS:
            field = next((path for each in owners.kinds.row_of(item).pod_sets for path in each.count), "spec")
            message = f"would bring the created pods to {total}; the limit is {MAX_PODS}"
            raise InputError(files[item.kind, item.key], f"{item.kind} {item.key}", field, message)
    for item, vacant in zip(workloads, places, strict=True):
        if vacant and not any(object_errors(item)):  # the pods of an invalid template would be rejected
            for new in expander.new_objects(item, vacant):
                objects.include(files[item.kind, item.key], new)


def owners_among(objects: Objects) -> Owners:
    """Return the look-up of an input's workloads."""
    built_in = (item for kind in BUILT_IN_KINDS for item in objects.of_kind(kind))
    return Owners((*objects.custom_resources(), *built_in))


def unexpanded_gaps(objects: Objects, existing: Iterable[Pod]) -> list[InputGap]:
    """Return a gap if scalable workloads should have pods but own none of the existing ones."""
    owners = owners_among(objects)
    without_pods = {
        key: item for key, item in owners.workloads.items() if not isinstance(item, controllers.DaemonSet)
    }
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
    cause = f"the input lacks the pods of these workloads: {first_few(names)}; {EXPAND_HINT}"
    return [InputGap("future-pods", cause)] if names else []


def missing_claim_notes(snapshot: Snapshot) -> list[str]:
    """Return a note if pending pods wait for claims that a controller would create."""
    names = [pod.key for pod in pods_lacking_claims(snapshot)]
    hint = "use --expand (expand=True in Python) to create them"
    return (
        [f"the input lacks the generated claims of these pods: {first_few(names)}; {hint}"] if names else []
    )


class Expander:
    """Creates all the missing pods of workloads at once. `pods` has those that each owns or adopts."""

    def __init__(
        self,
        owners: Owners,
        pods: Collection[Pod],
        nodes: Collection[Node] = (),
        gates: FeatureGates | None = None,
    ) -> None:
        self._owners, self._nodes = owners, nodes
        self._pod_keys = {pod.key for pod in pods}
        self._vacancies = scaling.Vacancies(owners, self._pod_keys, gates or FeatureGates())
        self._replica_sets = owners.dependents(
            item for item in owners.workloads.values() if isinstance(item, controllers.ReplicaSet)
        )
        adopted = adopted_pods(owners, pods)
        self.pods = owners.dependents(adopted.get(pod.key, pod) for pod in pods)

    def replica_sets(self, item: controllers.Deployment) -> list[controllers.ReplicaSet]:
        """Return a Deployment's ReplicaSets, including those that only its pods name."""
        key = item.kind, item.key
        return [*self._replica_sets[key], *revisions.missing_replica_sets(self._owners, item, self.pods[key])]

    def vacancies(self, item: controllers.PodOwner) -> Iterator[tuple[controllers.PodOwner, str]]:
        """Yield the owner and place of each missing pod. Those of its ReplicaSets count as a Deployment's."""
        if isinstance(item, controllers.ReplicaSet) and self._owners.of(item):
            return
        nodes = (node for node in self._nodes if f"{item.key}-{node.name}" not in self._pod_keys)
        places = self._vacancies.of(item, self.pods[item.kind, item.key], nodes)
        if isinstance(item, controllers.Deployment) and self._owners.revision_label(item):
            yield from zip(self._replica_sets_to_fill(item, places), repeat(""))
        else:
            yield from zip(repeat(item), places)

    def _replica_sets_to_fill(
        self, item: controllers.Deployment, places: Iterator[str]
    ) -> Iterator[controllers.ReplicaSet]:
        """Yield the ReplicaSet of each missing pod: each refills itself, and the newest gets the rest."""
        sets = self.replica_sets(item)
        # In a rollout, each ReplicaSet gets all its replicas, even beyond the Deployment's count.
        is_rolling = sum(each.spec.replicas > 0 for each in sets) > 1
        for each in self._replica_sets[item.kind, item.key]:
            for _ in self._vacancies.of(each, self.pods[each.kind, each.key]):
                if next(places, None) is None and not is_rolling:
                    break
                yield each
        if n_left := sum(1 for _ in islice(places, MAX_PODS + 1)):
            label = self._owners.revision_label(item)
            newest = revisions.newest_replica_set(item, label, sets) if sets else _first_replica_set(item)
            if (newest.kind, newest.key) not in self._owners.workloads:
                newest = with_metadata(newest, creation_timestamp=item.metadata.creation_timestamp)
            yield from repeat(
                with_replicas(newest, min(newest.spec.replicas + n_left, item.spec.replicas)), n_left
            )

    def new_objects(
        self, item: controllers.PodOwner, vacancies: Collection[tuple[controllers.PodOwner, str]]
    ) -> Iterator[Pod | controllers.ReplicaSet]:
        """Yield a pod for each of a workload's vacancies, after any ReplicaSet that the input lacks."""
        for key, owner in {(owner.kind, owner.key): owner for owner, _ in vacancies}.items():
            if isinstance(owner, controllers.ReplicaSet) and key not in self._owners.workloads:
                yield owner
        numbers = map(str, count())
        if isinstance(item, controllers.StatefulSet):
            old_template = revisions.template_below_partition(
                self._owners, item, self.pods[item.kind, item.key]
            )
        for owner, place in vacancies:
            is_held = isinstance(item, controllers.StatefulSet) and keeps_revision(item, int(place))
            suffix = place
            while not suffix or f"{item.key}-{suffix}" in self._pod_keys:
                suffix = next(numbers)
            self._pod_keys.add(f"{item.key}-{suffix}")
            template = scaling.template_for(owner, place, old_template if is_held else None)
            yield pod_factory.from_template(owner, template, f"{item.name}-{suffix}")


def _first_replica_set(deployment: controllers.Deployment) -> controllers.ReplicaSet:
    spec = deployment.spec
    return controllers.ReplicaSet(
        metadata=owned_by(deployment, deployment.name, spec.template.metadata.labels, "ReplicaSet"),
        spec=controllers.ReplicaSetSpec(
            replicas=spec.replicas, selector=spec.selector, template=spec.template
        ),
    )
