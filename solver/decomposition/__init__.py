"""Solve the independent components of a round separately."""
