"""Writers of JSON and YAML files: results, manifests, snapshots and suites."""
