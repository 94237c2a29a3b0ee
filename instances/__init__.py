"""Input: build snapshots from manifests, live clusters, traces, scenarios and generators."""

from ..models.deferred import defer_modules

defer_modules(__name__, "dump")
