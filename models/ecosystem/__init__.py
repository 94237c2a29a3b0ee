"""Which rules of other projects kubestow models, and which pods the other rules affect."""

from ..deferred import defer_modules

defer_modules(__name__, "references")
