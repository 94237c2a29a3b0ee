"""Kubernetes API objects and the values that they contain."""
