"""The scheduler `hindsight`, which knows all arrivals and run times of a scenario (docs/simulate.md)."""
