"""Helpers that run one part of kubestow and return its result in a short form."""
