"""Clusters with movable pods, and a short notation for move steps."""

from kubestow.framework.build import build_cluster
from kubestow.models.moves import MoveOptions, MoveStep
from kubestow.outcomes.moves.moving import move_cluster_from
from support.builders.core import cluster


def move_cluster_of(*objects, among=lambda pod, node: True, **options):
    """Index a cluster together with the replacements of its movable pods."""
    return move_cluster_from(build_cluster(cluster(*objects)), MoveOptions(**options), among)


def parse_steps(text):
    """Parse steps such as `mark v, leave v, bind v' n, cordon n`.

    Pods are in the default namespace, and `v'` is the replacement of pod `v`.
    """

    def key(name):
        return "default/" + name.replace("'", "-moved")

    parsed = []
    for tokens in (part.split() for part in text.split(",")):
        match tokens:
            case ["bind", pod, node]:
                parsed.append(MoveStep(bind=key(pod), node=node))
            case ["cordon" | "uncordon" as verb, node]:
                parsed.append(MoveStep(**{verb: node}))
            case [verb, pod]:
                parsed.append(MoveStep(**{verb: key(pod)}))
    return parsed


def targets(move_cluster, **nodes):
    """Map pod indices to target node indices; `targets(move_cluster, v="b")` moves pod `v` to node `b`."""
    index = move_cluster.cluster.node_index
    return {move_cluster.cluster.pod_index[f"default/{name}"]: index[node] for name, node in nodes.items()}
