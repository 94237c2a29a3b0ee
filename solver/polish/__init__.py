"""Final passes over the best plan: undo needless evictions, then improve the placed pods' scores."""
