"""Data models: Kubernetes objects, quantities, selectors, snapshots and plans."""
