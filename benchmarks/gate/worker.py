"""Run one operation with the `kubestow` on the path: a JSON request on stdin, a JSON result on stdout."""

import json
import os
import sys
from collections.abc import Mapping
from contextlib import nullcontext
from time import process_time
from typing import Any

import kubestow as ks
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.runtime.work import metering


def _nodes_of_apps(cluster: Any, placed: Mapping[int, int], _: object) -> int:
    """Count the pairs of an app and a node that gets one of its pods."""
    return len({(cluster.pods[pod].pod.metadata.labels.get("app"), node) for pod, node in placed.items()})


def main() -> None:
    request = json.load(sys.stdin)
    if request["setting"] == "uncompiled":
        os.environ["NUMBA_DISABLE_JIT"] = "1"
    has_tier = request["setting"] == "custom-tier"
    operation = request["operation"]
    cluster = ks.load(request["instance"], kube_version=request["kube_version"])
    options = request["options"]
    if disruption := options.pop("disruption", None):
        options["limits"] = EvictionLimits(disruption=disruption)
    start = process_time()
    # The planners have no `work_limit`. Under a meter, their time limit counts work units.
    with (
        nullcontext() if operation == "solve" else metering(),
        ks.tier("nodesOfApps", "min", _nodes_of_apps) if has_tier else nullcontext(),
    ):
        result: Any = getattr(ks, operation)(cluster, **options)
    cpu_seconds = process_time() - start
    if operation == "solve":
        tiers = result.plan.tiers
    elif operation == "provision":
        tiers = result.answer.tiers
    else:
        tiers = result.answer.optimal.tiers
    rows = [(tier.name, tier.sense, tier.value, tier.bound) for tier in tiers]
    json.dump({"tiers": rows, "cpu_seconds": cpu_seconds, "package": ks.__file__}, sys.stdout)


if __name__ == "__main__":
    main()
