"""The immutable index of a snapshot (`cluster.Cluster`): numbered nodes and pods, and their parsed rules."""
