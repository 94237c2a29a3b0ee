"""The workload cycle, which schedules all pods of a group together.

A cycle divides the cluster into *placements*, which are candidate sets of nodes such as the racks of a
topology constraint. It tries the group's pods (its *members*) in each placement, and binds them in the best
one that fits enough of them.

The algorithm has three variants (`WorkloadCycleVariant`): KEP-5732 as first proposed (`proposal`), `v1_36`
and `v1_37`. `cycle` runs the one that a profile selects (`variant_selection`), and `interfaces` defines their
plugins. docs/reference/groups.md compares them.

Sources: KEP-4671, KEP-5732, KEP-5710; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""
