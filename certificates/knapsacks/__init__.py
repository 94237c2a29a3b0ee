"""Certificates of versions 3, 4 and 7: dual values of the node relaxation, checked in exact arithmetic.

The constraints that couple nodes are moved into the objective with the certificate's multipliers
(`lagrangian`). That leaves one knapsack problem for each node (`knapsack`, `card_knapsack`), and the sum of
their optima gives a bound (`verifier`). `solver.proofs` produces the certificates.

These modules resemble the solver's relaxation on purpose without sharing its code: a certificate is evidence
only if an error in the solver cannot be in the verifier too.
"""
