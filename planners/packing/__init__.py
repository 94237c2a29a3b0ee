"""The choice of the cheapest nodes, shared by rebalancing, provisioning and consolidation.

`aggregate` gives a quick first bound. `node_exchange` proposes nodes to close and to open. `priced_model`
and `priced_search` let the solver's node relaxation bound and search the choice (docs/algorithms.md).
"""
