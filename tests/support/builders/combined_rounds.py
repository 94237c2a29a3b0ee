"""Combine independent rounds in one cluster, each with its own nodes, namespaces and pool."""

import yaml

from support.builders.core import FIELDS, cluster, manifest

POOL = "example.com/pool"
NAME_FIELDS = ("namespace", "nodeName", "nominatedNodeName", "kubernetes.io/hostname", "pool")
"""Fields and labels whose values get a suffix for each round."""
PER_ROUND_KINDS = ("Node", "Namespace", "ResourceSlice")
"""Cluster-scoped kinds that are copied for each round; the others are shared."""
KINDS = {model.model_fields["kind"].default: model for model in FIELDS}


def side_by_side(*snapshots, name="side by side"):
    """Combine rounds so that each pending pod fits only the nodes of its own round."""
    objects, common = [], {}
    for number, snapshot in enumerate(snapshots):
        suffix = f"-{number}"
        for document in yaml.load_all(manifest(snapshot), Loader=yaml.CSafeLoader):
            kind = KINDS[document["kind"]]
            renamed = _renamed(document, suffix)
            if kind.namespaced:
                renamed["metadata"].setdefault("namespace", "default" + suffix)
            elif document["kind"] in PER_ROUND_KINDS:
                renamed["metadata"]["name"] += suffix
            else:
                common[document["kind"], document["metadata"]["name"]] = kind.model_validate(document)
                continue
            if document["kind"] == "Node":
                renamed["metadata"].setdefault("labels", {})[POOL] = suffix[1:]
            if document["kind"] == "Pod":
                renamed["spec"].setdefault("nodeSelector", {})[POOL] = suffix[1:]
            if document["kind"] == "ResourceSlice":
                renamed["spec"]["pool"]["name"] += suffix
            objects.append(kind.model_validate(renamed))
    return cluster(*objects, *common.values(), name=name)


def _renamed(value, suffix):
    if isinstance(value, list):
        return [_renamed(item, suffix) for item in value]
    if not isinstance(value, dict):
        return value
    fields = {}
    for key, item in value.items():
        if key in NAME_FIELDS and isinstance(item, str):
            fields[key] = item + suffix
        elif key == "namespaces" and isinstance(item, list):
            fields[key] = [space + suffix for space in item]
        elif key == "values" and value.get("key") in ("kubernetes.io/hostname", "metadata.name"):
            fields[key] = [name + suffix for name in item]
        else:
            fields[key] = _renamed(item, suffix)
    return fields
