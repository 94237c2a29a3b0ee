"""The speed of `suggest` for one pod or one group of a large round."""

from time import process_time
from typing import Any

from kubestow.instances.generators import generated
from kubestow.planners.suggest.question import suggest
from kubestow.planners.suggest.suggest_options import SuggestOptions
from kubestow.solver.options import SolveOptions

from .baseline import load_from_file
from .registry import BenchSpec, Column, register
from .why import SUBJECTS, make_large_tainted_nodes, subject_manifests

MEMBERS = 16
"""The size of the gang."""

CLASSES, PODS_PER_CLASS = 10, 5
"""Unplaceable classes, and the pods of each, if the subject is all pending pods."""


def pending_manifests(subject: str) -> list[generated.Manifest]:
    """Return the subject: a pod that fits only on tainted nodes, a gang of such pods, or several classes."""
    [pod] = subject_manifests(SUBJECTS["taint"])
    if subject == "pod":
        return [pod]
    if subject == "all pending":
        return [_pod_of_class(pod, k, j) for k in range(CLASSES) for j in range(PODS_PER_CLASS)]
    group = {
        "apiVersion": "scheduling.k8s.io/v1beta1",
        "kind": "PodGroup",
        "metadata": {"name": "asked", "namespace": "default"},
        "spec": {"schedulingPolicy": {"gang": {"minCount": MEMBERS}}},
    }
    spec = {**pod["spec"], "schedulingGroup": {"podGroupName": "asked"}}
    members = [{**pod, "metadata": {"name": f"asked-{k}"}, "spec": spec} for k in range(MEMBERS)]
    return [group, *members]


def _pod_of_class(pod: generated.Manifest, k: int, replica: int) -> generated.Manifest:
    """Return a pod of class k. Each class requests one CPU more than the previous one."""
    [container] = pod["spec"]["containers"]
    requests = {**container["resources"]["requests"], "cpu": str(int(SUBJECTS["taint"].cpu) + k)}
    spec = {**pod["spec"], "containers": [{**container, "resources": {"requests": requests}}]}
    return {**pod, "metadata": {**pod["metadata"], "name": f"asked-{k}-{replica}"}, "spec": spec}


def measure(nodes: int, pods: int, subject: str) -> dict[str, Any]:
    """Suggest a fix for a pod, a gang or all unscheduled pods, in a round of 60 Deployments."""
    objects = generated.deployments(nodes, seed=1, pods_per_node=pods // nodes)
    make_large_tainted_nodes(objects)
    snapshot = load_from_file([*objects, *pending_manifests(subject)])
    request = SuggestOptions(alternatives=1)
    start = process_time()
    # "asked" is the name of the pod or gang. Without names, all pending pods are the subject.
    names = None if subject == "all pending" else ["asked"]
    document = suggest(snapshot, names, request, SolveOptions(workers=1, time_limit=600))
    seconds = process_time() - start
    answers = document.answers
    best_suggestions = [answer.suggestions[0] for answer in answers]
    # The kinds of steps in each best suggestion, without repetitions.
    step_kinds = dict.fromkeys(", ".join(step.kind for step in best.steps) for best in best_suggestions)
    return {
        "seconds": seconds,
        "running": sum(bool(pod.spec.node_name) for pod in snapshot.pods),
        "answers": len(answers),
        "steps": max(answer.menu for answer in answers),  # `menu` counts the steps to choose from
        "cheapest": " or ".join(step_kinds),
        "proven": "yes" if all(best.cheapest and best.proven for best in best_suggestions) else "no",
        "rounds": sum(answer.rounds for answer in answers),
    }


SUGGEST = register(
    BenchSpec(
        name="suggest",
        title="Suggesting a fix",
        description="""
CPU time for one suggestion with one worker, for a pod, a gang of 16, or 50 pods of 10 sizes. Only
tainted nodes are large enough.""",
        cases=(
            {"nodes": 1000, "pods": 3000, "subject": "pod"},
            {"nodes": 1000, "pods": 3000, "subject": "gang"},
            {"nodes": 1000, "pods": 3000, "subject": "all pending"},
        ),
        quick_cases=(
            {"nodes": 20, "pods": 60, "subject": "pod"},
            {"nodes": 20, "pods": 60, "subject": "all pending"},
        ),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("running pods", "{running:,}"),
            Column("pending pods", "{pods:,}"),
            Column("asked about", "{subject}"),
            Column("answers", "{answers}"),
            Column("steps", "{steps}"),
            Column("cheapest", "{cheapest}"),
            Column("proven", "{proven}"),
            Column("rounds", "{rounds}"),
            Column("CPU s", "{seconds:.2f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
