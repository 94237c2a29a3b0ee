"""Column generation: the restricted master, loop and CP-SAT pricer that all formulations share."""
