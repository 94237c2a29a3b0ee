"""Sources of snapshots: manifests and the bundled catalogue."""
