"""`what-if`: solve a round after each of some changes."""
