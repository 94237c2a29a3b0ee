"""Run batches of rounds, store their results, and compute statistics (docs/studies.md).

A study file lists instances, schedulers, seeds and *variants*, which are named sets of scheduling settings. A
*run* solves one combination of them. Each finished run is saved in the study's folder, so that an interrupted
study can be resumed. `regress/` compares results with recorded ones.
"""
