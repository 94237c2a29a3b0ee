"""Compare the optimal plan with greedy's, or with another scheduler's."""
