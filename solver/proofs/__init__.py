"""Submit the bounds of the node relaxation to the independent verifier (docs/proof.md)."""
