"""Inputs other than manifests: scenarios, changes, node groups, studies and suites."""
