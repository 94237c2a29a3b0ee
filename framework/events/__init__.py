"""Cluster events, which make the scheduling queue retry pods, and the store of objects that they refer to."""
