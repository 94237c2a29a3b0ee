"""Production-shaped clusters: `layout` decides what runs where, `manifests` writes the objects."""
