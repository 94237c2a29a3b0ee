"""Planning code that uses the rebuilt kube-scheduler but has no counterpart in it: moves and measures."""
