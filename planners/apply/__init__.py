"""Translate results into API requests and kubectl scripts, for `kubestow apply-plan` (docs/apply.md).

A plan of `solve` becomes a list of API requests (`reading`, `requests`, `script`). A *move answer*, the
result of a drain, rebalance or consolidation, becomes a list of script operations (`move_reading`,
`operations`, `move_script`). *Steering* makes kube-scheduler bind a recreated pod to its planned node, with
scheduling gates or cordons.
"""
