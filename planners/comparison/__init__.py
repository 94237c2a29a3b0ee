"""Comparisons of schedulers, releases and cluster changes."""
