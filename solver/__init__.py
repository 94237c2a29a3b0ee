"""The optimal scheduler: it searches a round tier by tier, proves bounds, and builds and replays the plan.

`api` is the entry point. docs/algorithms.md describes the methods.
"""
