"""One module per command; `cli.py` assembles them."""
