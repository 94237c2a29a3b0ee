"""Notes about an input: the kinds that it lacks, and the features that are not modelled."""
