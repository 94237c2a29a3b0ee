"""Find and verify certificates, which prove a plan's bounds without a solver (docs/certificates.md).

A certificate gives a multiplier for each of some named *rows*: linear inequalities that every valid plan
satisfies. The verifier builds the rows from the input without using the encoders. This package has the
versions that pool nodes and branch: 1, 2, 5 and 6. `framework.certificates` has those with knapsacks.
"""
