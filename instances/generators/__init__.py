"""Seeded generators of rounds, one per family: equal seeds and parameters give equal manifests."""
