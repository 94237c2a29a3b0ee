"""Engines that run independent tasks: in this process, in forked processes or on Dask."""
