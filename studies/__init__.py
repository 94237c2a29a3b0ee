"""Resumable studies: a file defines the runs, and a folder stores their results."""
