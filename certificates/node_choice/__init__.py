"""Certificates of version 6, for answers that choose nodes to use or buy, and pods to move."""
