"""Verify saved results against their input, for `kubestow check`, without using any encoder.

Each check yields `Finding`s: claims of the document that hold, fail or were not checked. `documents` selects
the check for a document. Only `booleans/` calls a solver, to confirm a proof that the main solver gave.
"""
