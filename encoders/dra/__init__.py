"""Preprocessing of devices and claims: device kinds, and the candidates of each claim."""
