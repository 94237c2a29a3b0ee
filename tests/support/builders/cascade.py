"""A round whose only victim, once recreated, preempts another pod."""

from .core import cluster, node, pod

CASCADE = cluster(
    node("a", cpu="4"),
    node("b", cpu="2"),
    pod("cache").req(cpu="2").priority(50).owned("ReplicaSet/cache").on("a"),
    pod("batch").req(cpu="2").on("b"),
    pod("urgent").req(cpu="4").priority(100),
)
