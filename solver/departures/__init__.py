"""Column generation over victim sets: eviction bounds and plans for nodes that hold few pods."""
