"""The node relaxation: a Dantzig-Wolfe decomposition of the array model, for bounds and starting points.

`relaxation` is the entry point (docs/algorithms.md). `program` packs the rows of `row_builder` and
`topology_rows`, `master` solves them by column generation, `plan_changes` uses the solution to improve
plans, and `integer_programs` branches. The modules share these terms:

- A *node type* is a set of interchangeable nodes.
- A *variable* counts the placed pods of equivalent classes (a *pending variable*), counts the evictions of a
  victim class, or is auxiliary.
- A *pattern* is the new pods and the evictions of one node, as pairs of a variable and a count.
- Tiers are numbered from 1, and minimise a *cost*. `given` holds the costs of the tiers above the one being
  solved, so that tier is `len(given) + 1`.

Array shapes use N for nodes, J for variables, R for rows, T for tiers and D for capacity dimensions.
"""
