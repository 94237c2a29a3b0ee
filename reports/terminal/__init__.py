"""Building blocks of terminal output: consoles, tables, row filters and live progress."""
