"""The inner loops of local search and of the node relaxation, which Numba compiles into two *kernels*.

`search` is the entry point of local search, and `search_state` defines its arrays and terms. `relaxation` and
`master_state` do the same for the node relaxation. `compiler` loads both kernels, and the loops of
`framework.loops`. The loops allocate no memory, and also run as plain Python.
"""
