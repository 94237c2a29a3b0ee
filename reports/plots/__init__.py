"""Figures in SVG, PNG or PDF."""
