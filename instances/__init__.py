"""Input: build snapshots from manifests, live clusters, traces, scenarios and generators."""
