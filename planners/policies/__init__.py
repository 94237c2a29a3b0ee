"""The view on which Python schedulers work, and the built-in queueing policies that use it."""
