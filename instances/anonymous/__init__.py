"""Snapshots that may be shared: other names for everything, and the same round.

The objects are traversed twice: first to collect every name (`words`), then to write the new ones. `roles`
classifies each string of an object; a string without a role is omitted.
"""
