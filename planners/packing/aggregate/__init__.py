"""The aggregate relaxation of a choice of nodes, for rounds beyond the reach of the node relaxation."""
