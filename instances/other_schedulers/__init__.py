"""Translate the gangs and queues of other systems into pod groups and quotas (docs/gangs.md).

There is one *adapter* for each of Kueue, Volcano, KAI, coscheduling, Jobs, operators and shared GPUs. All of
them edit one `translation.Translation`, and `translate` runs them in order.
"""

from ...models.deferred import defer_modules

defer_modules(__name__, "translate")
