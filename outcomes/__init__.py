"""The outcome of a round, whichever scheduler made it: its objective, its document and its replay."""
