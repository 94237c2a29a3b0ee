"""Test whether a plan and its bounds also hold for Kueue or KAI, which decide one job at a time."""

from ...models.deferred import defer_modules

defer_modules(__name__, "conditions")
