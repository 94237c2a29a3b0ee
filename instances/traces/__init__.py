"""Public trace formats: openb and SimKube."""
