"""Column generation over node types for pods that share devices."""
