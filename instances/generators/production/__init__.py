"""Production-shaped clusters: `layout` places the workloads, `manifests` writes the objects."""
