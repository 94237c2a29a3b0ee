"""Find and verify certificates, which prove a plan's bounds without a solver (docs/certificates.md).

A certificate gives a multiplier for each of some named *rows*: linear inequalities that every valid plan
satisfies. The verifier builds the rows from the input without using the encoders. `by_node/` implements
version 3; the other modules implement versions 1 and 2, or are shared.
"""
