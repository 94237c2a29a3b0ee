"""Verify certificates that relax the nodes into pools."""
