"""Compare a suite's results with best-known values (docs/regress.md)."""
