"""Measures of a final state, shared with the solver."""
