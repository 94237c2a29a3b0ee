"""Which evictions kube-scheduler could make, given the pods that a plan places (docs/model.md, "Rights")."""
