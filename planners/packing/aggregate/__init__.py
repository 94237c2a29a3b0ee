"""The aggregate relaxation: a small integer program that bounds the price of the nodes in use.

It is quick on rounds that are too large for the node relaxation. `relaxation` builds and solves it from
`variables` and the rows of `coverage` and `pools`. Array shapes use N for nodes, C for pod classes, V for
victim classes and D for dimensions.
"""
