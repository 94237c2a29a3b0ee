"""The Python API: `import kubestow as ks` (docs/python.md).

`kubestow.__getattr__` imports each name on first use.
"""
