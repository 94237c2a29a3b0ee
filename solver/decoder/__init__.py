"""Decode a solution of the model into an order of steps that passes kube-scheduler's filters."""
