"""Evaluate, replay and serialise plans. This package imports neither OR-Tools nor the encoders."""
