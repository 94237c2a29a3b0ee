"""Anytime local search over placements and evictions, without a CP-SAT model.

`building` translates a problem into `items` on a `layout`, an incremental state with undo. `moves` changes it
by ejection chains, `search` accepts moves by the lexicographic cost, and `decoding` turns the result into a
plan through the framework's filters, which have the last word on every constraint.
"""
