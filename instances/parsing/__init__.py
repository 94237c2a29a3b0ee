"""Readers of files, YAML, JSON, CSV and MessagePack."""

from ...models.deferred import defer_modules

defer_modules(__name__, "device_objects")
