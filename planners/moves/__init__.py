"""Plan and verify moves of running pods, and node drains, within PodDisruptionBudgets.

A *move* evicts a running pod and binds the *replacement* that its controller creates. Its steps are `Mark`
(the pod starts terminating), `Leave` (it is gone) and `Bind`. "Budget" means PodDisruptionBudget throughout.
"""
