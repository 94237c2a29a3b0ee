"""The harm of a plan that no tier counts. Every command that shows preemptions takes it from `notes`."""
