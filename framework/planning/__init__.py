"""Planning code that builds on the scheduler port but has no counterpart in kube-scheduler.

`moves` holds the rules for moving running pods, and `measures` evaluates the final state of a plan.
"""
