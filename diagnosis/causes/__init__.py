"""The root causes of pods without a node: the one source of every command's negative answers."""
