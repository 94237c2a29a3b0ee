"""Final passes over the best plan: reprieve needless victims, then respect soft constraints."""
