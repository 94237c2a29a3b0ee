"""Data set B of Alibaba's Tianchi contest of 2018, as in DSSGroup-Leeds/LRA-binpacking-expe on GitHub."""

import math
from collections import Counter
from collections.abc import Collection
from pathlib import Path
from typing import Final

from .files import read_lines
from .instance import App, PackingInstance

FILES: Final = ("TClab_dataset_2D.csv", "instance_deployment.csv", "app_interference.csv")
NODE_CAPACITY: Final = (64, 128)


def read_tianchi(folder: Path, modulus: int = 1, remainders: Collection[int] = (0,)) -> PackingInstance:
    """Read the containers of the machines whose number modulo `modulus` is among `remainders`.

    The instance has the fewest nodes whose total capacity covers the requests. Containers that exceed a node
    are dropped. So are the rules "at most k > 0 of B on a node with A", which Kubernetes cannot state.
    """
    apps_file, deployment_file, interference_file = (folder / name for name in FILES)
    rows = (line.split("\t") for line in read_lines(apps_file)[1:])
    requests = {f"app_{row[0]}": (int(row[2]), int(row[3])) for row in rows}
    replicas: Counter[str] = Counter()
    for line in read_lines(deployment_file):
        container, name, machine = line.split(",")
        number = int((machine or container).split("_")[1])  # some containers have no machine yet
        fits = all(amount <= limit for amount, limit in zip(requests[name], NODE_CAPACITY, strict=True))
        if fits and number % modulus in remainders:
            replicas[name] += 1
    names = [name for name in requests if name in replicas]
    apps = {name: App(f"a{index}", requests[name], replicas[name]) for index, name in enumerate(names)}
    for line in read_lines(interference_file):
        first, second, allowed = line.split(",")
        if first not in apps or second not in apps:
            continue
        if first != second and int(allowed) == 0:
            apps[first].conflicts.append(apps[second].label)
        elif first == second and apps[first].replicas > int(allowed) + 1:
            apps[first].max_per_node = int(allowed) + 1  # the rule does not count the pod itself
    nodes = 0
    for resource, capacity in enumerate(NODE_CAPACITY):
        demand = sum(app.requests[resource] * app.replicas for app in apps.values())
        nodes = max(nodes, math.ceil(demand / capacity))
    return PackingInstance(list(apps.values()), [NODE_CAPACITY] * nodes, ("", "Gi"))
