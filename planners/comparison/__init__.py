"""Compare the optimum with kube-scheduler and other schedulers, across releases, changes and time."""
