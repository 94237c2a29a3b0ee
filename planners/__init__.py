"""Applications of the solver: each planner answers one kind of question about a cluster."""
