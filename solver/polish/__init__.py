"""Final passes over the best plan: undo needless evictions, improve scores, and fill free capacity."""
