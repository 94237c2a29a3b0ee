"""Planners that move running pods: drain and rebalance."""
