"""Readers of the additional files that single commands take, such as placements and templates."""
