"""Complete runs of the scheduler port: the greedy baseline, a trace of one pass, and explanations of pods."""
