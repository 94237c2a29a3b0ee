"""Engines that run independent pieces of work: in this process, in forked processes or on Dask."""
