"""Data models: Kubernetes objects, quantities, selectors, snapshots and plans."""

from .deferred import defer_modules

defer_modules(__name__, "uncreatable")
