"""Capacity planners: provisioning, consolidation and fit."""
