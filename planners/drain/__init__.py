"""`drain`: empty nodes within their PodDisruptionBudgets."""
