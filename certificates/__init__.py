"""Verify the bounds of a plan with exact arithmetic, without the search that found them."""
