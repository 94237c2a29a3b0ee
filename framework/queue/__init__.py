"""kube-scheduler's scheduling queue: which pods are tried next, which back off, and which wait for events."""
