"""What-if changes from options and files, and the cluster that results."""
