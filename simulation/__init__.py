"""Simulate a cluster on a virtual clock, with the scheduling queue, controllers and an autoscaler.

`engine` runs a scenario. All components share a `World` (`world`), which stores the objects and notifies them
of changes (`listeners`), and schedule their work as timed callbacks (`agenda`). Times are in nanoseconds.
"""
