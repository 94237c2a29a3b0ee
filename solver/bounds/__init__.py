"""The type of all bounds, and bounds from linear relaxations that are safe against rounding."""
