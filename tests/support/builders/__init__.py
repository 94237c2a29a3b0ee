"""Kubernetes objects and small clusters, built by hand."""
