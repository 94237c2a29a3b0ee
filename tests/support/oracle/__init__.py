"""Independent references: exhaustive searches, and plan values computed from their definitions."""
