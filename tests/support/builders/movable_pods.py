"""Clusters with movable pods, and a short notation for move steps."""

from kubestow.models.moves import MoveOptions, MoveStep
from kubestow.planners.disruption.moves.moving import moving
from support.builders.core import cluster


def moving_of(*objects, among=lambda pod, node: True, **options):
    """Index a cluster together with the replacements of its movable pods."""
    return moving(cluster(*objects), MoveOptions(**options), among)


def steps(text):
    """Read `mark v, leave v, bind v' n, cordon n`: pods are of the default namespace, v' replaces v."""

    def key(name):
        return f"default/{name.replace(chr(39), '-moved')}"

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


def targets(moving, **nodes):
    """Name running pods with their targets: `targets(moving, v="b")`."""
    index = moving.cluster.node_index
    return {moving.cluster.pod_index[f"default/{name}"]: index[node] for name, node in nodes.items()}
