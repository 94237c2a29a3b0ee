"""Shared definitions: names, statuses, resources, domains and messages."""
