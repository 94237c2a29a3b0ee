"""An independent model of a round, with a Boolean for each pod and node, and each claim and device.

It has only the rows that are simple to state this way, so it is a relaxation: if it has no solution, no plan
places the pod. A solution counts as a plan only once the framework has replayed it.
"""
