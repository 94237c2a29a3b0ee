"""Consolidation: add and remove nodes to minimise the cluster's price (docs/consolidate.md)."""
