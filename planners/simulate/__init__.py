"""Schedule a simulated cluster in rounds: with the optimum, or with a user's scheduler."""
