"""The inner loops of the scheduling cycle, which `solver.kernel.compiler` compiles for large rounds.

Each loop gives the same result as the array operations of the plugins, which serve small rounds, any round
without compiled code, and every replay. The loops allocate no memory, and also run as plain Python. `active`
holds the compiled versions.
"""
