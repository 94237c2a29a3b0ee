"""Regression suites: the sources of their rounds, and the best-known values (docs/regress.md).

Beside this module is the suite of the catalogue; its best known values are written by `kubestow regress`.
"""
