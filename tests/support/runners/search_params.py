"""Searches with other thresholds, or with only some of their methods."""

from dataclasses import replace

from kubestow.solver.search import params
from kubestow.solver.search.exact import WholeModel
from kubestow.solver.search.tier_search import RoundSearch


def set_search_parameters(monkeypatch, **changes):
    """Change the parameters of every search of a test."""
    monkeypatch.setattr(params, "DEFAULT", replace(params.DEFAULT, **changes))


def only_methods(monkeypatch, *kinds):
    """Restrict every search of a test to the methods of the given classes."""
    methods = RoundSearch.methods
    monkeypatch.setattr(
        RoundSearch, "methods", lambda self: [m for m in methods(self) if isinstance(m, kinds)]
    )


def cp_sat_not_first(monkeypatch):
    """Skip the single-worker search that otherwise proves a small model at once."""
    monkeypatch.setattr(WholeModel, "is_urgent", lambda self, tier: False)
