"""Regression suites: the sources of their rounds, and the best-known values (docs/regress.md).

This folder also holds the suite of the bundled catalogue; its best-known values are written by `kubestow
regress`.
"""
