"""Terminal reports of changes to a cluster: drains, moves, new nodes and added pods."""
