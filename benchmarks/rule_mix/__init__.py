"""One contested round with each rule switched on, alone and in combinations (`benchmarks rules`)."""
