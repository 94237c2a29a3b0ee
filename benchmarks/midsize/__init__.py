"""Test bounds on rounds of 10 to 60 nodes, which are too large for exhaustive search.

`rounds` generates them, `examination` looks for false bounds, and `mutants` breaks the relaxation on purpose.
"""
