"""The mutable state of a round (`state.State`): the node of each pod, and totals per node and domain."""
