"""Free nodes: the optimum lies between the result of first fit and the upper bound."""

from itertools import product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders import lifecycle, what_if
from support.builders.core import budget, cluster, node, pod
from support.builders.storage import bound

from kubestow.outcomes.free_nodes import free_nodes
from kubestow.outcomes.replay import replay_moves


def owned(builder, kind="ReplicaSet"):
    """Return a pod with a controller."""
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": "o", "uid": "u", "controller": True}
    return builder.changed(lambda doc: doc["metadata"].update(ownerReferences=[owner]))


def with_empty_dir(builder):
    """Return a pod with an emptyDir."""
    return builder.changed(lambda doc: doc["spec"].update(volumes=[{"name": "v", "emptyDir": {}}]))


def with_ephemeral_volume(builder):
    """Return a pod with a generic ephemeral volume."""
    template = {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
    volume = {"name": "v", "ephemeral": {"volumeClaimTemplate": template}}
    return builder.changed(lambda doc: doc["spec"].update(volumes=[volume]))


def mirror(builder):
    mirror_annotation = {"kubernetes.io/config.mirror": "hash"}
    return builder.changed(lambda doc: doc["metadata"].update(annotations=mirror_annotation))


A, B, C = (node(name, cpu="4") for name in "abc")


def web(name="w", cpu="1"):
    return owned(pod(name).label(app="web").req(cpu=cpu))


# The expected counts are (free now, also emptied by first fit, upper bound on those that can be emptied).
ROWS = [
    pytest.param([A, B], (2, 0, 0), id="Nodes without pods are free"),
    pytest.param(
        [A, B, owned(pod("d").req(cpu="1"), "DaemonSet").on("a"), mirror(pod("m").req(cpu="1")).on("b")],
        (2, 0, 0),
        id="DaemonSet and mirror pods leave a node free",
    ),
    pytest.param([A, B, web().on("a").terminating()], (2, 0, 0), id="Terminating pod leaves its node free"),
    pytest.param([A, B, web("v").on("a"), web("w").on("b")], (0, 1, 1), id="One node holds both pods"),
    pytest.param([A, B, web("v").on("a")], (1, 0, 0), id="Single pod still needs a node"),
    pytest.param([A, B, web("v", "3").on("a"), web("w", "3").on("b")], (0, 0, 0), id="No node holds both"),
    pytest.param([A, B, C, *(web(n, "2").on(n) for n in "abc")], (0, 1, 1), id="Three halves need two nodes"),
    pytest.param(
        [A, B, web("v").on("a"), pod("alone").req(cpu="1").on("b")],
        (0, 1, 1),
        id="Pod without controller stays and others move to its node",
    ),
    pytest.param(
        [A, B, with_empty_dir(web("v")).on("a"), with_empty_dir(web("w")).on("b")],
        (0, 0, 0),
        id="Pods with local data keep their nodes",
    ),
    pytest.param(
        [A, B, with_ephemeral_volume(web("v")).on("a"), web("w").on("b")],
        (0, 1, 1),
        id="A pod whose new volume cannot be bound stays",
    ),
    pytest.param(
        [A, B, C, *(with_ephemeral_volume(web(n, "3")).on(n) for n in "abc")],
        (0, 0, 2),
        id="Bound counts pods with ephemeral volumes by number only",
    ),
    pytest.param(
        [A, B, pod("v").req(cpu="1").on("a"), pod("alone").req(cpu="1").on("b")],
        (0, 0, 0),
        id="Two unmovable pods keep two nodes",
    ),
    pytest.param(
        [A, B, web("v").on("a"), web("w").on("b"), budget("none", app="web", allowed=0)],
        (0, 0, 1),
        id="A budget that allows no eviction keeps the nodes",
    ),
    pytest.param(
        [A, B, C, *(web(n).on(n) for n in "abc"), budget("one", app="web", allowed=1)],
        (0, 2, 2),
        id="A bound replacement restores its budget",
    ),
    pytest.param(
        [A, B, C, *(web(n).on(n) for n in "abc"), budget("two", app="web", allowed=9)],
        (0, 2, 2),
        id="Destination node is reused for next pod",
    ),
    pytest.param(
        [A, B, web("v").on("a"), web("w").on("b"), *(budget(n, app="web", allowed=9) for n in ("x", "y"))],
        (0, 0, 0),
        id="The eviction API refuses pods of two budgets",
    ),
    pytest.param(
        [A, B, web("v").on("a"), web("w").on("b"), budget("all", allowed=0)],
        (0, 0, 1),
        id="An empty selector covers the namespace",
    ),
    pytest.param(
        [
            *(A, B, C, bound("data")),
            *(web(name).claim("data").on("a") for name in "vw"),
            *(pod(f"alone-{name}").req(cpu="3").on(name) for name in "bc"),
        ],
        (0, 0, 1),
        id="Pods that share a ReadWriteOnce volume are not separated",
    ),
    pytest.param(
        [A, B.cordoned(), web("v").on("a"), web("w").on("b")], (0, 1, 1), id="A cordoned node is emptied"
    ),
    pytest.param(
        [A.cordoned(), B.cordoned(), web("v").on("a"), web("w").on("b")],
        (0, 0, 1),
        id="Placement uses filters but bound uses only resource sums",
    ),
    pytest.param(
        [A, B, web("v").anti("kubernetes.io/hostname", {"app": "web"}).on("a"), web("w").on("b")],
        (0, 0, 1),
        id="Mutually exclusive pods keep two nodes",
    ),
    pytest.param(
        [A, B, web("v").on("a"), web("w").on("b"), pod("p").req(cpu="3").priority(9).nominated("b")],
        (0, 1, 1),
        id="Capacity of nominated pod stays reserved",
    ),
]


@pytest.mark.parametrize("objects, expected", ROWS)
def test_free_emptied_and_upper_bound_counts(objects, expected):
    result = free_nodes(cluster(*objects))
    assert (result.free, result.emptied, result.at_most) == expected
    assert not replay_moves(result.cluster, result.moves, {}).error


THREE_NODES = [what_if.node(name) for name in "abc"]


def test_first_fit_stays_within_the_retries_of_a_job():
    job = lifecycle.replicas("abc", "Job", backoffLimit=1)
    assert free_nodes(lifecycle.cluster(*THREE_NODES, *job)).emptied == 1


def test_upper_bound_allows_for_smaller_replacements():
    """The running pods request 3 CPUs each, but their replacements only the template's 1 CPU."""
    replica_set, *_ = lifecycle.replicas("abc", cpu="1")
    _, *pods = lifecycle.replicas("abc", cpu="3")
    result = free_nodes(lifecycle.cluster(*THREE_NODES, replica_set, *pods))
    assert (result.emptied, result.at_most) == (1, 2)


def test_free_nodes_respects_pod_limit():
    objects = [A, B, C, *(web(n).on(n) for n in "abc")]
    assert [free_nodes(cluster(*objects), maximum).emptied for maximum in (0, 1, 2)] == [0, 1, 2]


@st.composite
def rounds(draw):
    """Draw up to four nodes, up to four pods on them, and the evictions that a PDB allows.

    A node is (CPUs, cordoned) and a pod is (CPUs, node index, kind).
    """
    nodes = [(draw(st.integers(1, 4)), draw(st.booleans())) for _ in range(draw(st.integers(1, 4)))]
    pods = []
    free = [size for size, _ in nodes]
    for _ in range(draw(st.integers(0, 4))):
        size, n = draw(st.integers(1, 3)), draw(st.integers(0, len(nodes) - 1))
        if size <= free[n]:
            free[n] -= size
            pods.append((size, n, draw(st.sampled_from(("moves", "moves", "guarded", "stays", "daemon")))))
    return nodes, pods, draw(st.integers(0, 2))


def max_emptied(nodes, pods, allowed):
    """Return the maximum number of additional free nodes, by exhaustive search."""

    def free(placement):
        occupied = {n for (_, _, kind), n in zip(pods, placement, strict=True) if kind != "daemon"}
        return len(nodes) - len(occupied)

    maximum = start = free([n for _, n, _ in pods])
    for placement in product(range(len(nodes)), repeat=len(pods)):
        moved = [(size, n, kind) for (size, old, kind), n in zip(pods, placement, strict=True) if n != old]
        loads = [0] * len(nodes)
        for (size, _, _), n in zip(pods, placement, strict=True):
            loads[n] += size
        possible = (
            all(kind in ("moves", "guarded") for _, _, kind in moved)
            and (allowed or all(kind != "guarded" for _, _, kind in moved))
            and all(not nodes[n][1] for _, n, _ in moved)
            and all(load <= size for load, (size, _) in zip(loads, nodes, strict=True))
        )
        if possible:
            maximum = max(maximum, free(placement))
    return maximum - start


@pytest.mark.slow
@settings(max_examples=40)
@given(rounds())
def test_optimum_lies_between_first_fit_and_upper_bound(drawn):
    nodes, pods, allowed = drawn
    objects = [budget("b", app="guarded", allowed=allowed)]
    for n, (size, cordoned) in enumerate(nodes):
        builder = node(f"n{n}", cpu=str(size))
        objects.append(builder.cordoned() if cordoned else builder)
    for k, (size, n, kind) in enumerate(pods):
        builder = pod(f"p{k}").label(app=kind).req(cpu=str(size)).on(f"n{n}")
        controller = {"stays": None, "daemon": "DaemonSet"}.get(kind, "ReplicaSet")
        objects.append(owned(builder, controller) if controller else builder)
    result = free_nodes(cluster(*objects))
    assert result.emptied <= max_emptied(nodes, pods, allowed) <= result.at_most
    assert not replay_moves(result.cluster, result.moves, {}).error
