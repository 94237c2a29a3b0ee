"""Snapshots of a live cluster, using only paginated list requests through `kubectl proxy`."""
