"""Rebalancing: move running pods to reach a goal with the fewest moves (docs/rebalance.md).

A *move* evicts a running pod and binds its *replacement*, the pending pod that its
controller creates. A plan's `moves` list its single steps: `Mark` makes a pod terminating, `Leave` removes
it, and `Bind` binds a pod. `api` is the entry point, and `search` runs the methods.
"""
