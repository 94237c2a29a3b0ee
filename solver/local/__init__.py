"""Local search on the array model (docs/algorithms.md).

`state` builds the arrays of the compiled kernel, `walk` is the search of one thread, and `search` holds the
best solution of all threads. `solver.kernel.search_state` defines the terms, such as *item* and *absent*.
"""
