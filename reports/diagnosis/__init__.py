"""Terminal reports that explain why pods are pending or requeued."""
