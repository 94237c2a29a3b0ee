"""Study statistics, one per module, each with its definition and source."""
