"""The only callers of CP-SAT and the LP solvers: limits, interrupts, statuses and bounds."""
