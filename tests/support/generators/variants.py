"""Variants of a generator: each function takes a generator of rounds and returns another."""

from dataclasses import replace
from random import Random

from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.label_selectors import LabelSelector
from support.builders.core import budget, cluster
from support.builders.devices import DRIVER
from support.generators.terminating import during_preemption, with_terminating_pods
from support.generators.whole_groups import all_whole
from support.runners.groups import RULES_OF_1_37

HOSTNAME = "kubernetes.io/hostname"


def _variant(generator, name, change):
    def generate(seed):
        return change(generator(seed), Random(seed))

    generate.__name__ = f"{generator.__name__}+{name}"
    return generate


def on_1_34(generator):
    return _variant(generator, "1.34", lambda snapshot, _: replace(snapshot, kube_version=KubeVersion.V1_34))


def on_1_38(generator):
    """Use 1.38, and add what it reads differently: empty selectors and labels, and qualified capacities."""

    def change(snapshot, rng):
        def emptied(rule, field):
            return rule.model_copy(update={field: LabelSelector()}) if rng.random() < 0.5 else rule

        def pod_with_empty_selectors(pod):
            rules = tuple(emptied(each, "label_selector") for each in pod.spec.topology_spread_constraints)
            spec = pod.spec.model_copy(update={"topology_spread_constraints": rules})
            return pod.model_copy(update={"spec": spec})

        def node_with_empty_labels(node):
            labels = {
                key: "" if key != HOSTNAME and rng.random() < 0.25 else value
                for key, value in node.metadata.labels.items()
            }
            return node.model_copy(update={"metadata": node.metadata.model_copy(update={"labels": labels})})

        def claim_with_qualified_capacities(claim):
            text = claim.model_dump_json(by_alias=True, exclude_unset=True)
            return type(claim).model_validate_json(text.replace('"requests":{"', f'"requests":{{"{DRIVER}/'))

        return replace(
            snapshot,
            kube_version=KubeVersion.V1_38,
            nodes=tuple(map(node_with_empty_labels, snapshot.nodes)),
            pods=tuple(map(pod_with_empty_selectors, snapshot.pods)),
            pod_disruption_budgets=tuple(
                each.model_copy(update={"spec": emptied(each.spec, "selector")})
                for each in snapshot.pod_disruption_budgets
            ),
            resource_claims=tuple(map(claim_with_qualified_capacities, snapshot.resource_claims)),
        )

    return _variant(generator, "1.38", change)


def group_preemption(generator):
    """Use the configuration in which greedy preempts for whole groups."""
    configuration = cluster(configuration=RULES_OF_1_37).configuration
    return _variant(
        generator, "group-preemption", lambda snapshot, _: replace(snapshot, configuration=configuration)
    )


def evicted_whole(generator):
    return _variant(generator, "evicted-whole", lambda snapshot, _: all_whole(snapshot))


def terminating(generator):
    return _variant(generator, "terminating", with_terminating_pods)


def preempting(generator):
    return _variant(generator, "preempting", during_preemption)


def weighted(generator, weight_by):
    """Weight the objective, and give each pod a random annotation `worth`."""

    def annotated(pod, rng):
        annotations = {**pod.metadata.annotations, "worth": rng.choice("0127")}
        metadata = pod.metadata.model_copy(update={"annotations": annotations})
        return pod.model_copy(update={"metadata": metadata})

    def change(snapshot, rng):
        return replace(
            snapshot, weight_by=weight_by, pods=tuple(annotated(pod, rng) for pod in snapshot.pods)
        )

    return _variant(generator, weight_by, change)


def held(generator):
    """Hold the optimum to kube-scheduler's rights."""

    def change(snapshot, _):
        return replace(snapshot, limits=replace(snapshot.limits, rights="kube-scheduler"))

    return _variant(generator, "held", change)


def protective(generator):
    """Protect some running pods, and add a PDB that may select a whole namespace."""

    def protected(pod, rng):
        marks = [
            {"annotations": {"karpenter.sh/do-not-disrupt": "true"}},
            {"annotations": {"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"}},
            {"uid": pod.metadata.uid or pod.name},
        ]
        if not pod.spec.node_name or rng.random() < 0.75:
            return pod
        mark = rng.choice(marks)
        if "annotations" in mark:
            mark["annotations"] |= pod.metadata.annotations
        return pod.model_copy(update={"metadata": pod.metadata.model_copy(update=mark)})

    def change(snapshot, rng):
        labels = rng.choice([{}, *(pod.metadata.labels for pod in snapshot.pods if pod.spec.node_name)])
        added = budget("added", dict(labels), allowed=rng.choice((0, 1, 1, 2))).build()
        return replace(
            snapshot,
            pods=tuple(protected(pod, rng) for pod in snapshot.pods),
            pod_disruption_budgets=(*snapshot.pod_disruption_budgets, added),
        )

    return _variant(generator, "protective", change)


def without_default_limits(snapshot):
    """Return a round as under `--disruption any`."""
    return replace(snapshot, limits=replace(snapshot.limits, disruption="any"))


def any_disruption(generator):
    return _variant(generator, "any", lambda snapshot, _: without_default_limits(snapshot))
