"""The commands of the command line, one per module, and their shared options. `cli.py` assembles them.

A command validates its options, calls the function of `api` with the same name, and prints the result. Shared
options reach it as `**cli_options`, by click's parameter names. Modules of the API are imported inside the
commands, so that `--help` and shell completion start quickly.
"""
