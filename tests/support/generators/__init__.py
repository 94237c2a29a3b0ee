"""Seeded generators of random rounds."""
