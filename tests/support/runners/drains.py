"""Plan a drain of a snapshot."""

from kubestow.planners.drain.drain import plan_drain
from kubestow.reports.diagnosis.wording import worded


def drain(*arguments, **options):
    """Return the answer of `plan_drain`, with the messages of its causes."""
    return worded(plan_drain(*arguments, **options))
