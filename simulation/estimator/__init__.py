"""The Cluster Autoscaler's estimate of new nodes, for the simulated autoscaler and for `provision`.

`binpacking` fills the nodes, and `tally` applies the rules between pods. Both work on a cluster that has a
*template* node for each node group. They copy templates instead of adding nodes to the cluster, because the
filters would need a new index for each added node.

`c` is a class of equivalent pending pods, `i` is a pod, and `n` is a node of the cluster.
"""
