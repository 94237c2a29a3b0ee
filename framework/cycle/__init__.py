"""One scheduling cycle of one pod: filtering, scoring and preemption.

Start with `cycle` (the steps), `runtime` (the calls to plugins) and `preemption`. Most other modules are
caches or vectorised forms of these steps, which give the same results faster.
"""
