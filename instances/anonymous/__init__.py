"""Snapshots that are safe to share: the same round, with every name replaced.

The objects are traversed twice: first to collect every name (`pseudonyms`), then to rewrite them. `roles`
classifies each string of an object; a string without a role is omitted.
"""
