"""Check the bounds of a search independently, and withdraw those that fail (docs/proof.md)."""
