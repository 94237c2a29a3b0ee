"""Queueing hints (KEP-4247): which cluster events may make a rejected pod schedulable.

Each plugin has a module here that registers its events, with hint functions that decide for one pod and one
event whether the queue should retry the pod.
"""
