"""Find the best changes to a cluster after which a pending pod or pod group is placed.

The pod or group is the *subject*. A *step* is one elementary change with a cost, such as adding a toleration,
and the *menu* lists all available steps. A *trial* applies a set of steps and solves the changed round; the
set *helps* if a best plan then places the subject. Start reading at `question`.
"""
