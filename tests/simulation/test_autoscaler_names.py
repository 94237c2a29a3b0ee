"""The autoscaler's nodes do not replace nodes that the cluster already has."""

import json

import pytest
from support.builders.core import node, pod
from support.runners.simulation import Run, scenario


@pytest.mark.parametrize("min_size", [0, 2])
def test_new_nodes_skip_the_names_of_existing_nodes(tmp_path, min_size):
    group = {
        "name": "pool",
        "template": {"allocatable": {"cpu": "1", "pods": "9"}},
        "min": min_size,
        "max": 2,
    }
    nodes = [{"apiVersion": "v1", "kind": "Node", **node(name, cpu="1").doc} for name in ("pool-0", "pool-2")]
    pods = [{"apiVersion": "v1", "kind": "Pod", **pod(f"p{k}").req(cpu="1").doc} for k in range(4)]
    document = {
        "duration": "10m",
        "cluster": {"objects": [*nodes, *pods]},
        "autoscaler": {"groups": [group]},
    }
    run = Run(scenario(tmp_path, json.dumps(document)))
    assert sorted(event["node"] for event in run.of("PodBound")) == ["pool-0", "pool-1", "pool-2", "pool-3"]
