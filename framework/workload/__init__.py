"""The workload cycle: the pods of a group are placed as one, in one placement.

There are three `WorkloadCycleVariant`s: KEP-5732's first proposal (`proposal`), `v1_36` and `v1_37`. `cycle`
runs the one that a profile selects (`variant_selection`), and their plugins implement `interfaces`.
docs/reference/groups.md compares them.

Sources: KEP-4671, KEP-5732, KEP-5710; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""
