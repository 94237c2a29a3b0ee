"""Find the pods that users' plugins and tiers can tell apart, although no built-in plugin can."""
