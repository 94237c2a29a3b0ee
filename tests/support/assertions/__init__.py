"""Assertions about plans and traces that several test files share."""
