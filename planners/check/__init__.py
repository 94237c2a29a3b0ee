"""Checks of kubestow's results against the input alone, without any encoder.

A solver is called in one place only (`booleans`), and only to check a solver's proof.
"""
