"""Certificates of version 3: dual values of the node relaxation, checked in exact arithmetic.

The constraints that couple nodes are moved into the objective with the certificate's multipliers
(`lagrangian`). That leaves one knapsack problem for each node (`knapsack`), and the sum of their optima gives
a bound (`verifier`). `prover` and `export` produce the certificates.

Only those two use the solver's relaxation. The other modules resemble it on purpose without sharing its
code: a certificate is evidence only if an error in the solver cannot be in the verifier too.
"""
