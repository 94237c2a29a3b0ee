"""Read the changes of `kubestow what-if` from options and files, and apply them to a snapshot."""
