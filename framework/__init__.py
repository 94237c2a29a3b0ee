"""A port of kube-scheduler's framework. It provides the greedy baseline and the rules that plans must obey.

`build.build_cluster` indexes a snapshot as a `Cluster` (`index`), and a `State` (`state`) records where its
pods are. `cycle` schedules one pod with the `plugins`, `workload` schedules a pod group, and `runs` schedules
all pending pods. docs/architecture.md describes the other subpackages.

The package uses this notation:

- `i` and `j` are pod indices and `n` is a node index, all in input order;
- in array shapes, N counts the nodes, P the pods, R the resources and K a subset of the nodes;
- a *class* is a set of pods that every plugin treats alike, such as the replicas of a Deployment (`build`);
- a *verdict* is a small integer that a filter returns for a node: 0 passes, and any other value is a reason;
- a *fork* is a copy of a filter's data for one node, to which pods can be added without changing the state;
- a *budget* is a PodDisruptionBudget (PDB);
- a pod's *guard* is the lowest preemptor priority that may violate the pod's PDBs (KEP-4664).
"""
