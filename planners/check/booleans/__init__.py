"""An independent CP-SAT model of a round, used to confirm that no plan places a pod.

It has a Boolean for each pair of pod and node, and a variable for each pair of claim and device. It includes
only the constraints that are simple to state this way, so it is a relaxation: if it is infeasible, no plan
places the pod. A solution counts as a plan only after it has been replayed.
"""
