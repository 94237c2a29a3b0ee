"""Adapters that translate the gangs of other systems into pod groups (docs/gangs.md)."""
