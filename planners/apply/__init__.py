"""A plan as an ordered list of API requests, written as documents or a script."""
