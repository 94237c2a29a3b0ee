"""The search of one round: methods that take turns on the open tiers (docs/algorithms.md).

`tier_search` is the entry point. `scheduler` runs the methods, which share a `state` and its `incumbent`.
Tiers are numbered from 0 here, and from 1 in the array model. A tier's *cost* is its value, negated if it is
maximised. The tier is *closed* once the best plan attains its bound, and *open* until then.
"""
