"""Consolidation: add and remove nodes to minimise the cluster's price (docs/provision.md).

It combines `provision`, which chooses the new nodes (the *purchase*), with `rebalance`, which moves pods so
that existing nodes become empty. `answer` is the entry point.
"""
