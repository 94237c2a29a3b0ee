"""The cheapest change to a cluster after which a pod or a group is placed."""
