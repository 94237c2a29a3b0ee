"""Checks of kubestow's results against the input alone, without any encoder.

A solver is asked in one place only (`booleans`), and only for a proof that is the solver's own.
"""
