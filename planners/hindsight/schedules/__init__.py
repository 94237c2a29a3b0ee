"""Schedule jobs whose arrivals and run times are known, for the least total wait (docs/algorithms.md)."""
