"""The documents that kubestow writes."""
