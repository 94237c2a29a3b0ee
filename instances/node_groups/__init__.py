"""Read the node groups that can be bought (docs/provision.md has the formats)."""
