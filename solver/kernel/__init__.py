"""The compiled inner loop of local search: placement in arrays, and guided repair of overloaded nodes."""
