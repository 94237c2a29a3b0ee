"""Local search for the cheapest set of nodes, shared by rebalancing, provisioning and consolidation."""
