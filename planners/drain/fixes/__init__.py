"""Find the changes after which a blocked drain is possible (docs/drain.md).

`proposals` and `stuck` propose changes, `attempt` plans the whole drain after one, and `search` chains them.
"""
