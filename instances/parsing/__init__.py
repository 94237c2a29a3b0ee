"""Readers of files, YAML, JSON, CSV and MessagePack."""
