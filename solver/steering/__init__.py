"""Plans under kube-scheduler's rights: its own cycles, steered by the search (docs/model.md, "Rights")."""
