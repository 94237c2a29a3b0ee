"""Render results as terminal reports, files and figures."""
