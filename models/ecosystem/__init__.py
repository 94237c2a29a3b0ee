"""Which rules of other projects kubestow models, and which pods the other rules affect."""
