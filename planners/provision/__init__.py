"""Provisioning: find the cheapest new nodes on which the pending pods fit (docs/provision.md).

`answer` is the entry point, and `search` runs the methods. The modules share these terms:

- An *offer* is a kind of node that can be bought: one node group in one zone.
- A *purchase* (`Counts`) is a number of new nodes for each offer.
- The *sample* is the cluster with two new nodes of each offer. Its pod classes describe every purchase.
- A *packing* is a purchase with a node for each pod, which has not been replayed.
- An *evaluation* (`PurchaseEvaluation`) is a purchase with a replayed plan.

Array shapes use K for offers, C for pod classes, P for pending pods and D for capacity dimensions.
"""
