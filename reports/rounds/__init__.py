"""Terminal reports of scheduling rounds: plans, comparisons, traces and checks."""
